import { hash } from 'node:crypto'
import { ByteWriter, LinkedAbort, unlessAborted } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import type { WantedSnapshot } from '../../pbft/catch-up.js'
import type { Digest } from '../../pbft/data/message.js'
import type { StoredState } from '../../wal/wal.js'
import { FrameReader, frame, inPieces } from '../../wire/frames.js'
import { readDigest, writeDigest } from '../../wire/pbft-codec.js'
import { malformed, wireReader } from '../../wire/wire-reader.js'
import { MessageBatcher } from '../messages/message-batcher.js'
import type { PbftHost } from './pbft-host.js'

const PIECE_BYTES = 524_288
const HASH_BYTES = 32
/** How many timeouts a source may take for one piece. */
const PATIENCE = 3

/** The digests of a state's pieces. Members offer a snapshot under the digest of this list. */
export interface Manifest {
  readonly hashes: Uint8Array
  readonly digest: Digest
}

const manifests = new WeakMap<StoredState, Manifest>()

export async function manifestOf(state: StoredState): Promise<Manifest> {
  const known = manifests.get(state)
  if (known) return known
  const all: Uint8Array[] = []
  for await (const piece of piecesOf(state)) all.push(hash('sha256', piece, 'buffer'))
  const hashes = Buffer.concat(all)
  const manifest = { hashes, digest: hash('sha256', hashes, 'hex') }
  manifests.set(state, manifest)
  return manifest
}

const piecesOf = (state: StoredState): AsyncIterable<Uint8Array> => inPieces(state.read(), Buffer.allocUnsafe(PIECE_BYTES))

/** Fetches a snapshot from members that may lie, and serves this member's own. No piece is stored before it is verified. */
export class StateTransfer implements Disposable {
  readonly #host: PbftHost
  readonly #batcher: MessageBatcher
  readonly #address: string
  readonly #receiving: readonly Disposable[]
  readonly #leaving = new AbortController()
  /** The transfer to each member. Its next question replaces it. */
  readonly #serving = new Map<NodeId, AbortController>()
  #awaited:
    | { readonly from: NodeId; readonly frames: PromiseWithResolvers<FrameReader>; readonly done: PromiseWithResolvers<void> }
    | undefined
  #attempts = 0

  constructor(host: PbftHost) {
    const { name, signatures, transport } = host
    this.#host = host
    this.#batcher = MessageBatcher.of(transport)
    this.#address = `${name} state`
    this.#receiving = [
      this.#batcher.receive(this.#address, ({ nodeId }, bytes) => {
        if (signatures.configuration.members.includes(nodeId) && bytes.length === HASH_BYTES + 4) this.#serve(nodeId, bytes)
      }),
      transport.receiveObject(`acp.${this.#address}`, async ({ nodeId }, { stream }) => {
        const awaited = this.#awaited
        if (awaited?.from !== nodeId) throw malformed('nobody has asked for this state')
        this.#awaited = undefined
        awaited.frames.resolve(new FrameReader(stream))
        await awaited.done.promise
      }),
    ]
  }

  /** Stores the snapshot. After a source has failed or lied, the next one goes on at the same piece. */
  async fetch(wanted: WantedSnapshot): Promise<StoredState> {
    return this.#host.snapshots.store(this.#verifiedPieces(wanted))
  }

  [Symbol.dispose](): void {
    this.#leaving.abort()
    for (const one of this.#receiving) one[Symbol.dispose]()
  }

  async *#verifiedPieces({ digest, sources }: WantedSnapshot): AsyncGenerator<Uint8Array, void, undefined> {
    let next = 0
    for (let failures = 0; failures < sources.length && !this.#leaving.signal.aborted; failures += 1) {
      this.#attempts += 1
      const from = sources[this.#attempts % sources.length] ?? ''
      const awaited = { from, frames: Promise.withResolvers<FrameReader>(), done: Promise.withResolvers<void>() }
      this.#awaited = awaited
      this.#batcher.send(from, this.#address, writeDigest(new ByteWriter(), digest).u32(next).finish())
      try {
        const frames = await this.#inTime(awaited.frames.promise)
        const hashes = Buffer.from(await this.#inTime(frames.next()))
        if (hash('sha256', hashes, 'hex') !== digest) throw malformed('the list of pieces is not that of the state')
        for (; next * HASH_BYTES < hashes.length; next += 1) {
          const piece = await this.#inTime(frames.next())
          if (!hash('sha256', piece, 'buffer').equals(hashes.subarray(next * HASH_BYTES, (next + 1) * HASH_BYTES)))
            throw malformed(`piece ${next} is not that of the state`)
          failures = 0
          yield piece
        }
        return
      } catch (error) {
        this.#host.logger.warn({ from, error: String(error) }, 'a member has not given the state; another one is asked')
      } finally {
        this.#awaited = undefined
        awaited.done.resolve()
      }
    }
    throw new Error('no member has given the state')
  }

  async #inTime<Value>(promise: Promise<Value>): Promise<Value> {
    const { clock, retryMs } = this.#host
    using late = new LinkedAbort(this.#leaving.signal).abortAfter(clock, PATIENCE * retryMs, () => new Error('it does not answer'))
    return await unlessAborted(late.signal, promise)
  }

  #serve(to: NodeId, question: Uint8Array): void {
    const from = wireReader(question)
    const digest = readDigest(from)
    const first = from.u32()
    const { stored } = this.#host.snapshots
    const manifest = stored && manifests.get(stored.state)
    if (!stored || manifest?.digest !== digest) return
    this.#serving.get(to)?.abort()
    const ending = new LinkedAbort(this.#leaving.signal)
    this.#serving.set(to, ending)
    async function* stream(state: StoredState, hashes: Uint8Array): AsyncGenerator<Uint8Array, void, undefined> {
      yield* frame(hashes)
      let at = 0
      for await (const piece of piecesOf(state)) if (at++ >= first) yield* frame(Buffer.from(piece))
    }
    const object = { stream: stream(stored.state, manifest.hashes) }
    const sent = this.#host.transport.sendObject(to, `acp.${this.#address}`, object, { class: 'sync', signal: ending.signal })
    this.#host.snapshots.lend(
      stored,
      sent.finally(() => ending[Symbol.dispose]()),
    )
  }
}
