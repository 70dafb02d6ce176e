import { randomUUID } from 'node:crypto'
import { LinkedAbort, onAbort } from '@dwcp/base'
import {
  type ArchiveOptions,
  type ArchiveSink,
  type Clock,
  DwcpError,
  type Logger,
  type MessageTransport,
  type NodeId,
  type StoredBytes,
  type WorkloadId,
} from '@dwcp/interface'
import { sendStream } from '../send-stream.js'
import { splitHead, withHead } from '../stream-head.js'
import type { FleetCalls } from './fleet-calls.js'
import type { ArchiveRequest } from './fleet-messages.js'

/** Takes the bytes of a checkpoint. Each piece is valid until the next one is asked for. `interrupted` tells a sink on this node to give way. */
type CheckpointSink = (bytes: StoredBytes, interrupted?: AbortSignal) => Promise<void>

interface FetchOptions {
  readonly signal?: AbortSignal | undefined
  readonly archive?: ArchiveRequest
  /** Whether the sink takes bytes that offer nothing but `writeTo`. */
  readonly isForFile?: boolean | undefined
}

interface CheckpointOrder {
  readonly workload: WorkloadId
  readonly ticket: string
  /** Offers lanes of this name. It takes the place of the ticket if they are used. */
  readonly lanes?: string | undefined
  readonly archive?: ArchiveRequest | undefined
}

interface CheckpointParts {
  readonly transport: MessageTransport
  readonly calls: FleetCalls
  readonly durable: { copy(workload: WorkloadId, sink: CheckpointSink, signal?: AbortSignal): Promise<boolean> }
  readonly disks: { archive(workload: WorkloadId, sink: ArchiveSink, options: ArchiveOptions & ArchiveRequest): Promise<void> }
  /** Whether the link to a peer is fast enough for a pipe. */
  readonly usesPipe: (peer: NodeId) => boolean
  readonly clock: Clock
  readonly logger: Logger
}

const CHANNEL = 'checkpoints'
const TICKET_BYTES = 36
const ONLY_FOR_FILES: StoredBytes = {
  [Symbol.asyncIterator]() {
    throw new TypeError('these bytes come through a pipe, so use writeTo')
  },
}

/** Brings the checkpoint of a durable workload from its owner to the node that writes a backup. Its stream begins with that node's ticket. */
export class Checkpoints implements Disposable {
  readonly #parts: CheckpointParts
  readonly #receiver: Disposable
  readonly #awaited = new Map<string, CheckpointSink>()

  constructor(parts: CheckpointParts) {
    this.#parts = parts
    this.#receiver = parts.transport.receiveObject(CHANNEL, async (from, { stream }) => {
      const { head, rest } = await splitHead(stream, TICKET_BYTES)
      const key = `${head.toString('latin1')} ${from.nodeId}`
      const sink = this.#awaited.get(key)
      if (sink === undefined) throw new DwcpError('ERR_CORE_DENIED', `${parts.transport.self} has not asked for this checkpoint`)
      this.#awaited.delete(key)
      await sink(rest)
    })
  }

  /** @returns false if the program has finished, so that there is nothing to copy. */
  async fetch(owner: NodeId, workload: WorkloadId, sink: CheckpointSink, { archive, isForFile, signal }: FetchOptions): Promise<boolean> {
    const { calls, transport } = this.#parts
    if (owner === transport.self) return this.#copy(workload, sink, signal, archive)
    const ticket = randomUUID()
    const name = randomUUID()
    const piped = isForFile ? await import('@dwcp/migration/internal/durable') : undefined
    const write =
      piped &&
      (archive
        ? (await import('@dwcp/machines/internal')).writeReceivedArchive
        : (await import('@dwcp/wasm/internal/durable')).writeReceivedCheckpoint)
    const lanes = piped?.hasFileHashes() ? new piped.CopyLanes(transport, owner, name) : undefined
    let taking: Promise<void> | undefined
    this.#awaited.set(`${ticket} ${owner}`, (bytes) => (taking = sink(bytes)))
    if (lanes !== undefined && write !== undefined)
      this.#awaited.set(
        `${name} ${owner}`,
        (bytes) => (taking = sink({ ...ONLY_FOR_FILES, writeTo: (path) => write(path, bytes, lanes.receive) })),
      )
    try {
      await calls.call(owner, { kind: 'checkpoint', workload, ticket, ...(archive && { archive }), ...(lanes && { lanes: name }) }, signal)
      return taking !== undefined
    } finally {
      for (const key of [ticket, name]) this.#awaited.delete(`${key} ${owner}`)
      lanes?.[Symbol.dispose]()
      // The sink must be done before its caller tries again, and its own error says more than the owner's.
      await taking
    }
  }

  async send(to: NodeId, { archive, lanes, ticket, workload }: CheckpointOrder, signal: AbortSignal): Promise<void> {
    using ending = new LinkedAbort(signal)
    const sink = async (bytes: StoredBytes, interrupted?: AbortSignal): Promise<void> => {
      using _listener = onAbort(interrupted, () => ending.abort(interrupted?.reason))
      const { sendThrough } = bytes
      const opening = lanes && sendThrough && ({ name: lanes, class: 'migration', workload, level: 'warn' } as const)
      using pipe = opening ? await (await import('@dwcp/migration/internal/durable')).openPeerPipe(this.#parts, to, opening) : undefined
      using _stop = onAbort(ending.signal, () => pipe?.[Symbol.dispose]())
      const stream = pipe && lanes && sendThrough ? withHead(Buffer.from(lanes), sendThrough(pipe)) : withHead(Buffer.from(ticket), bytes)
      await sendStream(this.#parts, { to, channel: CHANNEL, isBulk: archive?.file !== undefined, signal: ending.signal }, { stream })
    }
    await this.#copy(workload, sink, ending.signal, archive)
  }

  async #copy(
    workload: WorkloadId,
    sink: CheckpointSink,
    signal: AbortSignal | undefined,
    archive: ArchiveRequest | undefined,
  ): Promise<boolean> {
    if (archive === undefined) return this.#parts.durable.copy(workload, sink, signal)
    await this.#parts.disks.archive(workload, sink, { ...archive, signal: signal ?? new AbortController().signal })
    return true
  }

  [Symbol.dispose](): void {
    this.#receiver[Symbol.dispose]()
  }
}
