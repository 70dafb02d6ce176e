import { unlessAborted } from '@dwcp/base'
import type { MessageTransport, NodeId, WorkloadId } from '@dwcp/interface'
import { encode } from '@msgpack/msgpack'
import * as v from 'valibot'
import { RETRY_MS } from '../limits.js'
import { messageParser, Name } from '../links/message-parser.js'

/** Asks other nodes whether they still keep the paused copy of a workload that they gave to this node, and could take it back. */
export interface PausedCopies extends Disposable {
  /** Asks `node` until it answers. Rejects with `signal.reason`. */
  isKept(node: NodeId, workload: WorkloadId, signal: AbortSignal): Promise<boolean>
}

const CHANNEL = 'kept-copy'

type Message =
  | { readonly kind: 'ask'; readonly workload: WorkloadId }
  | { readonly kind: 'answer'; readonly workload: WorkloadId; readonly kept: boolean }

const parse = messageParser<Message>(
  v.variant('kind', [
    v.strictObject({ kind: v.literal('ask'), workload: Name }),
    v.strictObject({ kind: v.literal('answer'), workload: Name, kept: v.boolean() }),
  ]),
)

/** @param hasCopy - Whether this node still has the paused copy of a workload that migrates to another node. */
export function openPausedCopies(
  transport: Pick<MessageTransport, 'send' | 'receive'>,
  hasCopy: (workload: WorkloadId) => boolean,
): PausedCopies {
  const waiting = new Map<string, (kept: boolean) => void>()
  const send = (to: NodeId, message: Message): boolean => transport.send(to, CHANNEL, encode(message), { class: 'consensus' })
  const receiver = transport.receive(CHANNEL, ({ nodeId }, payload) => {
    const message = parse(payload)
    if (message?.kind === 'ask') send(nodeId, { kind: 'answer', workload: message.workload, kept: hasCopy(message.workload) })
    if (message?.kind === 'answer') waiting.get(`${nodeId} ${message.workload}`)?.(message.kept)
  })
  return {
    async isKept(node, workload, signal) {
      const key = `${node} ${workload}`
      const answer = new Promise<boolean>((resolve) => waiting.set(key, resolve))
      const ask = (): boolean => send(node, { kind: 'ask', workload })
      const timer = setInterval(ask, RETRY_MS).unref()
      try {
        signal.throwIfAborted()
        ask()
        return await unlessAborted(signal, answer)
      } finally {
        waiting.delete(key)
        clearInterval(timer)
      }
    },
    [Symbol.dispose]: () => receiver[Symbol.dispose](),
  }
}
