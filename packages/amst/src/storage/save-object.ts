import type { FileHandle } from 'node:fs/promises'
import { asError, codeOf, onAbort } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { releaseBody } from '@dwcp/native-rdma/internal/stream'
import { checkOptions, checkSink } from '../check-options.js'
import { amstError } from '../errors.js'
import type { Arrival, ArrivedBlock, SavedObject, SaveOptions } from './incoming-transfer.js'
import { type JournalRecord, WHOLE } from './journal-file.js'
import type { ReceivedBlocks } from './received-blocks.js'
import { OpenFile, openSink, PartialFile, partialPath, type Sink } from './sinks.js'
import type { TransferJournal } from './transfer-journal.js'

/** Saves an object to a sink and completes it. Only one chunk is held at a time. */
export async function saveTransfer(arrival: Arrival, sink: Sink, options: SaveOptions): Promise<SavedObject> {
  checkOptions(options)
  checkSink(sink, options.mode)
  const { transfer, openFrame, blocks } = arrival
  const { journal, onProgress, signal, mode = 0o600 } = options
  using _abort = onAbort(signal, () => transfer.reject(signal?.reason))
  try {
    signal?.throwIfAborted()
    if (journal) {
      if (typeof sink !== 'string' && !('datasync' in sink))
        throw new TypeError('a journal can be used only for objects that are saved to a path or an open file')
      if (openFrame.key !== '' && blocks) return await resume(arrival, blocks, { target: sink, mode, journal, onProgress })
    }
    const saved = await saveAnew(arrival, sink, mode, onProgress)
    // The object is stored, but the sender has been told of the abort.
    signal?.throwIfAborted()
    transfer.complete()
    return saved
  } catch (error) {
    transfer.reject(error)
    throw signal?.aborted ? signal.reason : error
  }
}

async function saveAnew(arrival: Arrival, sink: Sink, mode: number, onProgress: SaveOptions['onProgress']): Promise<SavedObject> {
  const target = await wrapSinkError(arrival, () => openSink(sink, mode))
  try {
    let lengthBytes = 0
    const arriving = target.takesBlocks && arrival.blocks ? arrival.readBlocks(undefined) : inOrder(arrival.transfer.stream)
    for await (const { offset, bytes } of arriving) {
      await wrapSinkError(arrival, () => target.write(offset, bytes))
      lengthBytes += bytes.byteLength
      onProgress?.(lengthBytes)
      // A Node stream may keep what it was given.
      if (target.takesBlocks) releaseBody(bytes)
    }
    await wrapSinkError(arrival, () => target.commit())
    return { lengthBytes, keptBytes: 0, isRepeat: false }
  } catch (error) {
    // The caller gets the first error, not one from cleaning up.
    await target.abandon(asError(error)).catch(() => undefined)
    throw error
  }
}

interface Resumable {
  readonly target: string | FileHandle
  readonly mode: number
  readonly journal: TransferJournal
  readonly onProgress: SaveOptions['onProgress']
}

/** The journal's paths for a file that the application has opened: there is nothing to rename or delete. */
const IN_PLACE = { path: '', draft: '' } as const

/**
 * Continues an object where the journal says that it stopped. The sender is told at once which blocks the journal lists. While the others
 * arrive, this end checks that the listed ones are really there.
 */
async function resume(arrival: Arrival, blocks: ReceivedBlocks, { target, mode, journal, onProgress }: Resumable): Promise<SavedObject> {
  const { hash, openFrame, peer, transfer } = arrival
  const { blockBytes, key, lengthBytes = 0 } = openFrame
  const isPath = typeof target === 'string'
  const place = isPath ? { path: target, draft: partialPath(target) } : IN_PLACE
  const head = { peer, key, lengthBytes, blockBytes, ...place }
  const entry = await wrapSinkError(arrival, () => journal.enter(head, (reason) => transfer.reject(reason)))
  const open = (): Promise<OpenFile> =>
    wrapSinkError(arrival, () => (isPath ? PartialFile.open(entry.head.draft, target, mode) : OpenFile.readable(target)))
  // A completed file may have been moved away since, so its path is not checked. An open file can be.
  const whole = isPath ? entry.whole : undefined
  let partial: OpenFile | undefined
  let verifying: Promise<void> | undefined
  let isStopped = false
  try {
    if (!whole) {
      for (const [block, digest] of entry.blocks) if (block < blocks.count) blocks.addFromJournal(block, digest)
      const file = await open()
      partial = file
      verifying = verifyJournal(arrival, blocks, file, () => isStopped).catch((error: unknown) => transfer.reject(error))
    }
    let arrivedBytes = 0
    for await (const { block, offset, bytes, digest } of arrival.readBlocks(whole)) {
      // An object was completed under this key before, and the sender now has another one.
      if (!partial) await wrapSinkError(arrival, () => entry.restart())
      partial ??= await open()
      const file = partial
      await wrapSinkError(arrival, () => file.write(offset, bytes))
      entry.add({ block, digest })
      arrivedBytes += bytes.byteLength
      onProgress?.(arrivedBytes)
      releaseBody(bytes)
    }
    if (!partial) {
      transfer.complete()
      return { lengthBytes, keptBytes: lengthBytes, isRepeat: true }
    }
    await verifying
    const ready = partial
    const digest = blocks.digest(hash)
    await wrapSinkError(arrival, () => ready.commit(() => entry.becomesWhole(digest)))
    await wrapSinkError(arrival, () => entry.shorten(isPath ? [{ block: WHOLE, digest }] : recordsOf(blocks, digest)))
    // The object is stored. If the sender does not get this confirmation, it sends the object again and gets it then.
    arrival.completeIfOpen()
    return { lengthBytes, keptBytes: lengthBytes - arrivedBytes, isRepeat: isSame(entry.whole, digest) }
  } catch (error) {
    if (isDwcpError(error, 'ERR_AMST_CORRUPT')) await entry.discard().catch(() => undefined)
    throw error
  } finally {
    isStopped = true
    await verifying
    await partial?.close().catch(() => undefined)
    await journal.leave(entry).catch(() => undefined)
  }
}

/** Compares the blocks that the journal lists with what is in the file. */
async function verifyJournal(
  { hash, openFrame, settleClaim }: Arrival,
  blocks: ReceivedBlocks,
  partial: OpenFile,
  isStopped: () => boolean,
): Promise<void> {
  const { blockBytes, lengthBytes = 0 } = openFrame
  const buffer = Buffer.allocUnsafeSlow(Math.min(blockBytes, lengthBytes))
  for (let block = 0; block < blocks.count && !isStopped(); block += 1) {
    if (!blocks.isClaimed(block)) continue
    const offset = block * blockBytes
    const due = buffer.subarray(0, Math.min(blockBytes, lengthBytes - offset))
    const isThere = (await partial.read(offset, due)) === due.byteLength
    settleClaim(block, isThere && Buffer.compare(hash.xxh3_128(due), blocks.digestOf(block)) === 0)
  }
}

/** The journal records of an open file, which are compared with its content the next time. */
function* recordsOf(blocks: ReceivedBlocks, digest: Uint8Array): Generator<JournalRecord> {
  for (let block = 0; block < blocks.count; block += 1) yield { block, digest: blocks.digestOf(block) }
  yield { block: WHOLE, digest }
}

const isSame = (known: Uint8Array | undefined, digest: Uint8Array): boolean => known !== undefined && Buffer.compare(known, digest) === 0

async function* inOrder(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Pick<ArrivedBlock, 'offset' | 'bytes'>, void, undefined> {
  let end = 0
  for await (const bytes of stream) {
    const offset = end
    // Computed first, because the reader may release the bytes.
    end += bytes.byteLength
    yield { offset, bytes }
  }
}

/**
 * Runs a step of a sink. If it throws, the sender is told only the error's code, because its message may contain a path of this machine.
 */
async function wrapSinkError<T>({ transfer }: Arrival, step: () => Promise<T> | T): Promise<T> {
  try {
    return await step()
  } catch (cause) {
    const error = amstError('ERR_AMST_SINK', `the receiver could not store the object (${codeOf(cause)})`, { cause })
    // Rejected here, because leaving the reader would reject it with a less helpful reason.
    transfer.reject(error)
    throw error
  }
}
