// The replies of the target's driver to the source's export. They travel in a transport object of their own:
// docs/internals/wire/migration.md.

import { AsyncQueue, LinkedAbort, onAbort, untilAborted } from '@dwcp/base'
import { frameHeader, readFrames } from '@dwcp/base/moves'
import {
  type Clock,
  DwcpError,
  type ExportTarget,
  type IncomingObject,
  type MessageTransport,
  type NodeId,
  type Workload,
  type WorkloadTarget,
} from '@dwcp/interface'
import { streamHeader } from './migration-messages.js'

interface ReplyContext {
  readonly transport: MessageTransport
  readonly clock: Clock
  readonly limits: { readonly queueBytes: number; readonly stallTimeoutMs: number }
  readonly rateOf: (peer: NodeId) => number | undefined
}

export const REPLY_CHANNEL = 'migration/replies'
/** The extension by which a target says that it can reply. */
export const REPLY_EXTENSION = 'replies'
const MAX_HEADER_BYTES = 256

/**
 * Sends the replies of a target until they end. Most migrations have none, and then nothing is sent.
 *
 * `onFailure` is called if the target can give no further replies, since the source would only wait for them.
 */
export async function sendReplies(
  { transport }: ReplyContext,
  { from, migration, target }: { readonly from: NodeId; readonly migration: string; readonly target: WorkloadTarget | undefined },
  {
    onFailure,
    onReply,
    signal,
  }: { readonly onFailure: (error: unknown) => void; readonly onReply: () => void; readonly signal: AbortSignal },
): Promise<void> {
  if (target?.replies === undefined) return
  const replies = untilAborted(target.replies, signal)[Symbol.asyncIterator]()
  const take = (): Promise<IteratorResult<Uint8Array>> =>
    replies.next().catch((error: unknown) => {
      if (!signal.aborted) onFailure(error)
      throw error
    })
  const first = await take()
  async function* frames(): AsyncGenerator<Uint8Array> {
    const header = streamHeader(migration)
    yield* [frameHeader(header), header]
    for (let next = first; !next.done; next = await take()) {
      onReply()
      yield Buffer.concat([frameHeader(next.value), next.value])
    }
  }
  if (!first.done) await transport.sendObject(from, REPLY_CHANNEL, { stream: frames() }, { class: 'migration', signal })
}

/** The replies for which the exports of this node wait. */
export class AwaitedReplies {
  readonly #queues = new Map<string, AsyncQueue<Uint8Array>>()

  /** Returns the handle through which an export reads the replies of its target, until `signal` aborts. */
  targetFor(
    { clock, limits, rateOf }: ReplyContext,
    asked: { readonly to: NodeId; readonly migration: string; readonly workload: Workload; readonly extensions: readonly string[] },
    signal: AbortSignal,
  ): ExportTarget | undefined {
    const { extensions, migration, to, workload } = asked
    if (!extensions.includes(REPLY_EXTENSION)) return undefined
    const key = JSON.stringify([to, migration])
    const queue = new AsyncQueue<Uint8Array>({ max: limits.queueBytes, sizeOf: (reply) => reply.length })
    const replies = queue[Symbol.asyncIterator]()
    const limitMs = limits.stallTimeoutMs * (workload.timing?.patience ?? 1)
    const stalled = (): DwcpError =>
      new DwcpError('ERR_MIGRATION_STALLED', `${to} has not said for ${limitMs} ms what it has of ${workload.id}`, { retryable: true })
    this.#queues.set(key, queue)
    onAbort(signal, () => {
      this.#queues.delete(key)
      queue.fail(signal.reason)
    })
    return {
      node: to,
      get bytesPerSecond() {
        return rateOf(to)
      },
      async reply() {
        using late = new LinkedAbort().abortAfter(clock, limitMs, stalled)
        using _failing = onAbort(late.signal, () => queue.fail(late.signal.reason))
        const next = await replies.next()
        if (next.done) throw new DwcpError('ERR_MIGRATION_PROTOCOL', `${to} has ended its replies early`)
        return next.value
      },
    }
  }

  async receive(from: NodeId, { stream }: IncomingObject, maxFrameBytes: number): Promise<void> {
    const frames = readFrames(stream, maxFrameBytes, MAX_HEADER_BYTES)
    const header = await frames.next()
    const queue = header.done ? undefined : this.#queues.get(JSON.stringify([from, new TextDecoder().decode(header.value)]))
    if (queue === undefined) throw new DwcpError('ERR_MIGRATION_CANCELLED', 'no migration waits for these replies')
    try {
      for await (const reply of frames) {
        queue.push(reply)
        await queue.waitForRoom()
      }
      queue.end()
    } catch (error) {
      queue.fail(error)
      throw error
    }
  }
}
