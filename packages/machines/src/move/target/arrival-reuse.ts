import { AsyncQueue } from '@dwcp/base'
import type { PageSink } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import type { ReferredPages } from '@dwcp/native-rdma/internal/pipe'
import { PAGE_BYTES } from '../../qemu/stream/stream-format.js'
import type { StreamWriter } from '../../qemu/stream/stream-writer.js'
import { writeHints } from '../reuse/hints.js'
import type { Message, MessageOf } from '../reuse/messages.js'
import type { PageSourceFile } from '../reuse/page-source-file.js'
import { placeMemory } from '../reuse/place-memory.js'
import { invalid } from '../reuse/protocol.js'
import { takeReferences, tellMissed } from '../reuse/refer-memory.js'
import { encodeFillReply, encodePlaceReply } from '../reuse/replies.js'
import { WantedPages } from '../reuse/wanted-pages.js'
import type { DiskImport } from './disk-import.js'

interface ReuseParts {
  readonly disks: DiskImport
  readonly memoryBytes: number
  /** Puts all that has been written to the disks into their files, and lists those. */
  readonly diskFiles: () => Promise<readonly string[]>
  /** Does the same as `diskFiles`, and lists all files in which pages may lie. */
  readonly sourceFiles: () => Promise<readonly PageSourceFile[]>
  readonly writer: () => StreamWriter
  readonly signal: AbortSignal
}

/** Acts on the messages by which a running machine leaves out what this node has, and replies to them. */
export class ArrivalReuse {
  readonly replies: AsyncQueue<Uint8Array> = new AsyncQueue({ max: 1 << 20, sizeOf: (reply) => reply.length })
  readonly #hints: MessageOf<'hints'>[] = []
  #hintedBytes = 0
  /** Resolves to the digest of the replies with names. It is present until the source has confirmed that. */
  #placing: Promise<Uint8Array> | undefined
  #referred: ReferredPages | undefined

  /** Throws unless each page that this node has taken from its files is known to be the source's, or has been replaced. */
  requireSettled(): void {
    if (this.#placing !== undefined) throw invalid('its source has not confirmed the pages that this node has placed')
    const missing = this.#referred?.missingPages ?? 0
    if (missing > 0) throw invalid(`its source has not sent ${missing} pages that this node has missed on its disks`)
  }

  /** Returns where a pipe writes the memory, given QEMU's sink. */
  sinkFor(qemu: PageSink): PageSink {
    return this.#referred?.resolving(qemu) ?? qemu
  }

  /** Call this when no further chunk is taken. It resolves when no page is being placed. */
  async close(): Promise<void> {
    this.#referred?.[Symbol.dispose]()
    await this.#placing?.catch(() => undefined)
  }

  async take(message: Message, parts: ReuseParts): Promise<void> {
    switch (message.type) {
      case 'fill':
        this.replies.push(encodeFillReply(await parts.disks.fill(message)))
        return this.replies.waitForRoom()
      case 'zeros':
        return parts.disks.clear(message)
      case 'hints':
        this.#hintedBytes += message.pageSteps.length * PAGE_BYTES
        if (this.#hintedBytes > parts.memoryBytes) throw invalid('it has more hints than pages')
        this.#hints.push(message)
        return
      case 'place':
        return this.#place(message, parts)
      case 'placed':
        if (this.#placing === undefined || Buffer.compare(await this.#placing, message.digest) !== 0)
          throw invalid('its source has heard of other pages than this node has placed')
        this.#placing = undefined
        return
      case 'refer':
        if (this.#referred) throw invalid('its references begin twice')
        this.#referred = await takeReferences(message, await parts.diskFiles(), parts.memoryBytes)
        return
      case 'missed':
        if (!this.#referred) throw invalid('its references end before they have begun')
        // The source sends pages before it has read all replies, so this must not wait for the queue.
        for (const reply of tellMissed(this.#referred)) this.replies.push(reply)
        return this.replies.end()
      default:
        throw invalid(`a running machine has no message "${message.type}" here`)
    }
  }

  async #place({ bytesPerSecond, key }: MessageOf<'place'>, parts: ReuseParts): Promise<void> {
    const wanted = new WantedPages(this.#hints.splice(0))
    const beside = parts.writer().besideStream()
    const { firstPage = 0, pages = Number.POSITIVE_INFINITY } = beside?.block ?? {}
    if (this.#placing || (wanted.pages[0] ?? firstPage) < firstPage || (wanted.pages.at(-1) ?? 0) >= firstPage + pages)
      throw invalid('its hints do not fit its memory')
    const place = async (): Promise<Uint8Array> => {
      const [sourceFiles, hash] = await Promise.all([parts.sourceFiles(), loadHash(), writeHints()])
      const sink = beside?.sink ?? (await parts.writer().sink())
      const digest = hash.stream()
      for await (const reply of placeMemory({ wanted, sourceFiles, sink, key, bytesPerSecond, signal: parts.signal })) {
        // This node takes no page meanwhile, so the source should send none before the end.
        if (beside === undefined && reply.type === 'begun') continue
        const bytes = encodePlaceReply(reply)
        digest.update(bytes)
        this.replies.push(bytes)
        // A source that has begun early reads no reply while its pages wait here. The replies are smaller than `wanted`.
        if (beside !== undefined) await this.replies.waitForRoom()
      }
      this.replies.push(encodePlaceReply({ type: 'end' }))
      this.replies.end()
      return digest.digest()
    }
    this.#placing = place()
    // The source sends no page that may still be placed, so the two never meet. But they cannot share QEMU's stream.
    if (beside === undefined) await this.#placing
    else this.#placing.catch((error: unknown) => this.replies.fail(error))
  }
}
