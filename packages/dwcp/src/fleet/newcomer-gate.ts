import { SharedAbort, sleepUntilAborted } from '@dwcp/base'
import type { Clock, MessageTransport, NodeId } from '@dwcp/interface'

const LOOK_MS = 20

/**
 * Keeps gossip from hearing a newcomer while its trust store is being brought up to date. It would fetch the members' claims again and
 * again, could verify none, and would refuse their calls. Of the messages that come meanwhile, the last is delivered afterwards.
 */
export function gateNewcomers(
  transport: MessageTransport,
  { clock, mustWait }: { readonly clock: Clock; readonly mustWait: (peer: NodeId) => boolean },
): Pick<MessageTransport, 'self' | 'send' | 'receive' | 'peers'> {
  return {
    self: transport.self,
    send: (...message) => transport.send(...message),
    peers: (options) => transport.peers(options),
    receive(channel, handler) {
      const over = new SharedAbort()
      const held = new Map<NodeId, () => void>()
      const deliverLater = async (peer: NodeId): Promise<void> => {
        while (mustWait(peer) && !over.signal.aborted) await sleepUntilAborted(clock, LOOK_MS, over.signal)
        if (!over.signal.aborted) held.get(peer)?.()
        held.delete(peer)
      }
      const receiver = transport.receive(channel, (from, payload, ...rest) => {
        if (!mustWait(from.nodeId)) return handler(from, payload, ...rest)
        const isFirst = !held.has(from.nodeId)
        const copy = Uint8Array.from(payload)
        held.set(from.nodeId, () => handler(from, copy, ...rest))
        if (isFirst) void deliverLater(from.nodeId)
      })
      return {
        [Symbol.dispose]() {
          over.abort()
          receiver[Symbol.dispose]()
        },
      }
    },
  }
}
