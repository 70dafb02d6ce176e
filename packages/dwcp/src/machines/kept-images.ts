import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { mkdir, readdir, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { isSystemError, KeyedSerialQueue, replaceFile } from '@dwcp/base'
import { type Clock, DwcpError, type IncomingObject, type MessageTransport, type NodeId, type WorkloadImage } from '@dwcp/interface'
import type { ImageAccess } from '../extensions/image-types.js'
import type { FleetCalls } from '../fleet/fleet-calls.js'
import type { HeldImages } from '../kinds/held-images.js'
import { withDigest } from '../kinds/image.js'
import { MAX_DISK_IMAGE_BYTES, writePieces } from '../kinds/image-file.js'
import { MACHINE_KIND } from '../kinds/kind-names.js'
import type { Kinds } from '../kinds/kinds.js'
import { sendStream } from '../send-stream.js'
import { splitHead, withHead } from '../stream-head.js'

interface KeptParts {
  readonly directory: string
  readonly uploads: HeldImages
  readonly modules: HeldImages
  readonly transport: MessageTransport
  readonly calls: FleetCalls
  readonly kinds: Kinds
  readonly clock: Clock
}

type Take = (pieces: AsyncIterable<Uint8Array>) => Promise<void>

const CHANNEL = 'kept-images'
const DIGEST = /^[0-9a-f]{64}$/
const PIECE_BYTES = 1 << 20

/** Keeps images as files, and passes them between nodes as streams. A file has its name only once all of it is verified and synced. */
export class KeptImages implements ImageAccess, Disposable {
  readonly #parts: KeptParts
  readonly #receiver: Disposable
  readonly #turns = new KeyedSerialQueue<string>()
  /** The images that are being fetched, each with the node that was asked, and with what takes its bytes. */
  readonly #awaited = new Map<string, { readonly from: NodeId; readonly take: Take }>()
  readonly #readers = new Set<{ readonly digest: string }>()
  /** Settles when what a crash has left of a file is removed. */
  readonly #cleared: Promise<unknown>

  constructor(parts: KeptParts) {
    this.#parts = parts
    this.#receiver = parts.transport.receiveObject(CHANNEL, ({ nodeId }, object) => this.#receive(nodeId, object))
    this.#cleared = this.#names()
      .then((names) => Promise.all(names.filter((name) => !DIGEST.test(name)).map((name) => rm(join(parts.directory, name)))))
      // Best effort: the next start tries again.
      .catch(() => undefined)
  }

  async list(): Promise<ReadonlyMap<string, number>> {
    const kept = new Map<string, number>()
    for (const digest of (await this.#names()).filter((name) => DIGEST.test(name)).sort()) {
      const status = await this.#statOf(digest)
      if (status !== undefined) kept.set(digest, status.mtimeMs)
    }
    return kept
  }

  keep(digest: string): Promise<boolean> {
    const { clock, uploads } = this.#parts
    return this.#turns.run(digest, async () => {
      if ((await this.#statOf(digest)) === undefined) {
        if (!uploads.has(digest)) return false
        await uploads.read(digest, (image) => this.#write(digest, image.stream()))
      }
      await utimes(this.#pathOf(digest), new Date(clock.nowMs()), new Date(clock.nowMs()))
      return true
    })
  }

  fetch(digest: string, from: NodeId, signal: AbortSignal): Promise<void> {
    return this.#turns.run(digest, async () => {
      if ((await this.#statOf(digest)) === undefined) await this.#ask(digest, from, (pieces) => this.#write(digest, pieces), signal)
    })
  }

  /** Gets a whole upload of another node, and holds it as if it had been uploaded here. */
  fetchUpload(held: HeldImages, digest: string, from: NodeId, signal: AbortSignal): Promise<void> {
    return this.#turns.run(digest, async () => {
      if (!held.has(digest)) await this.#ask(digest, from, (pieces) => held.receive(verified(pieces, digest), signal), signal)
    })
  }

  /** Answers a node that fetches. */
  send(digest: string, to: NodeId, signal: AbortSignal): Promise<void> {
    const holder = [this.#parts.uploads, this.#parts.modules].find((held) => held.has(digest)) ?? this
    return holder.read(digest, (image) => {
      const source = { lengthBytes: digest.length + image.lengthBytes, stream: withHead(Buffer.from(digest), image.stream()) }
      return sendStream(this.#parts, { to, channel: CHANNEL, signal }, source)
    })
  }

  async read<Result>(digest: string, use: (image: WorkloadImage) => Promise<Result>): Promise<Result> {
    const reader = { digest }
    this.#readers.add(reader)
    try {
      const { size } = (await this.#statOf(digest)) ?? {}
      if (size === undefined) throw new DwcpError('ERR_CORE_NO_IMAGE', `${this.#parts.transport.self} does not have the image ${digest}`)
      return await use(withDigest({ lengthBytes: size, stream: () => this.#piecesOf(digest) }, digest))
    } finally {
      this.#readers.delete(reader)
    }
  }

  remove(digest: string): Promise<void> {
    return this.#turns.run(digest, async () => {
      if (![...this.#readers].some((reader) => reader.digest === digest)) await rm(this.#pathOf(digest), { force: true })
    })
  }

  /** With an `id`, this node must also allow the image's calls. */
  async check(options: Readonly<Record<string, unknown>>, id = ''): Promise<void> {
    await this.#parts.kinds.find(MACHINE_KIND)?.inspect?.({ ...options, id, isImage: options['inline'] === undefined })
  }

  [Symbol.dispose](): void {
    this.#receiver[Symbol.dispose]()
  }

  async #ask(digest: string, from: NodeId, take: Take, signal: AbortSignal): Promise<void> {
    this.#awaited.set(digest, { from, take })
    await this.#parts.calls.call(from, { kind: 'image', digest }, signal).finally(() => this.#awaited.delete(digest))
  }

  async #receive(from: NodeId, { stream }: IncomingObject): Promise<void> {
    const { head, rest } = await splitHead(stream, 64)
    const digest = head.toString('latin1')
    const awaited = this.#awaited.get(digest)
    if (awaited?.from !== from) throw new DwcpError('ERR_CORE_DENIED', `${this.#parts.transport.self} has not asked for this image`)
    await awaited.take(rest)
  }

  async #write(digest: string, pieces: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#cleared
    await mkdir(this.#parts.directory, { recursive: true, mode: 0o700 })
    await replaceFile(this.#pathOf(digest), async (file) => {
      await writePieces(file, verified(pieces, digest), this.#parts.directory)
    })
  }

  /** A file that no longer has its digest is deleted, so that another copy takes its place. */
  async *#piecesOf(digest: string): AsyncGenerator<Uint8Array, void, undefined> {
    const path = this.#pathOf(digest)
    yield* verified(createReadStream(path, { highWaterMark: PIECE_BYTES }), digest, () => rm(path, { force: true }))
  }

  #pathOf(digest: string): string {
    if (!DIGEST.test(digest)) throw new RangeError('the digest of an image must be a SHA-256 in 64 small hexadecimal digits')
    return join(this.#parts.directory, digest)
  }

  #statOf(digest: string): Promise<{ readonly size: number; readonly mtimeMs: number } | undefined> {
    return stat(this.#pathOf(digest)).catch(unlessMissing)
  }

  async #names(): Promise<readonly string[]> {
    return (await readdir(this.#parts.directory).catch(unlessMissing)) ?? []
  }
}

const unlessMissing = (error: unknown): Promise<undefined> =>
  isSystemError(error, 'ENOENT') ? Promise.resolve(undefined) : Promise.reject(error)

/** The pieces of an image, of which the last is followed by an error unless all have the digest. */
async function* verified(
  pieces: AsyncIterable<Uint8Array>,
  digest: string,
  onDamage?: () => Promise<void>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const hash = createHash('sha256')
  let lengthBytes = 0
  for await (const piece of pieces) {
    lengthBytes += piece.length
    if (lengthBytes > MAX_DISK_IMAGE_BYTES) break
    hash.update(piece)
    yield piece
  }
  if (hash.digest('hex') === digest) return
  await onDamage?.()
  throw new DwcpError('ERR_CORE_NO_IMAGE', `a copy of the image ${digest} is damaged`, { retryable: true })
}
