import type { AmstTransport, Session } from '@dwcp/amst'
import { asError } from '@dwcp/base'
import type { Clock, NodeId, Principal, WorkloadId } from '@dwcp/interface'
import { refuseObjects } from '../links/refuse-objects.js'
import { CALLS_CHANNEL, readCalls } from './batch-messages.js'
import { Caller, type CallerLink } from './caller.js'
import { RequestHandler, type RequestHandlerParts } from './request-handler.js'
import { parseQuestion, WORKLOAD_CHANNEL } from './request-messages.js'
import { Whereabouts, type WhereaboutsParts } from './whereabouts.js'

/** Answers the requests of clients to the workloads of this node. */
export interface RequestServer extends Disposable {
  /** Serves a client that has a session of its own. */
  serve(session: Session): void
  /** Serves the client of this node itself. @returns what takes its messages. */
  serveOwn(link: CallerLink): (channel: string, message: Uint8Array) => void
  /** Tells the clients that wait for `workload` where it is now. */
  notifyMoved(workload: WorkloadId): void
  /** Tells the clients where other nodes listen, if that has changed. */
  notifyContacts(): void
}

interface RequestServerParts extends RequestHandlerParts, Omit<WhereaboutsParts, 'find'> {
  readonly transport: AmstTransport
  readonly clock: Clock
  /** The mark that goes out with the answers of a durable workload, and what takes it when a client shows it again. */
  readonly markOf: (workload: WorkloadId) => string | undefined
  readonly showMark: (workload: WorkloadId, mark: string) => void
  /** Called when a client asks where a workload is, as it does while a call has no answer. */
  readonly onSought?: (workload: WorkloadId) => void
  /** Gets what peers reply to this node's own requests, since they share a channel with the questions. */
  readonly onReply: (from: NodeId, message: Uint8Array) => void
}

export function openRequestServer(parts: RequestServerParts): RequestServer {
  const { transport, clock, markOf, onReply } = parts
  const whereabouts = new Whereabouts(transport.self, parts)
  const handler = new RequestHandler(parts, whereabouts)
  const closing = new AbortController()
  /** The other nodes that ask as clients. */
  const peers = new Map<NodeId, Caller>()

  /** @throws RangeError */
  const takeCalls = (caller: Caller, bytes: Uint8Array): void => {
    const message = caller.stream.receive(bytes)
    if (message === undefined || closing.signal.aborted) return
    const batch = readCalls(message)
    if (batch.mark !== undefined && handler.refusalOf(caller) === undefined) parts.showMark(batch.workload, batch.mark)
    handler.take(caller, batch)
  }

  /** @returns false if the message is no question. */
  const takeQuestion = (caller: Caller, bytes: Uint8Array): boolean => {
    const question = parseQuestion(bytes)
    if (question === undefined || closing.signal.aborted) return false
    if (question.kind === 'contacts') {
      if (handler.refusalOf(caller) === undefined) whereabouts.followContacts(caller)
      return true
    }
    const { kind, workload } = question
    if (handler.refusalOf(caller) !== undefined) return true
    if (kind === 'locate') parts.onSought?.(workload)
    if (kind === 'standbys') void whereabouts.follow(caller, workload)
    else if (kind === 'locate') void whereabouts.locate(caller, workload, 0)
    else
      whereabouts.fateOf(workload).then(
        (fate) => fate && caller.reply({ ...question, ...fate }),
        // The group cannot be reached now. The client goes on asking.
        () => undefined,
      )
    return true
  }

  const callerFor = (peer: Principal): Caller => {
    const { nodeId } = peer
    const known = peers.get(nodeId)
    // Each session has a principal of its own.
    if (known?.peer === peer) return known
    const send = (channel: string, message: Uint8Array): boolean => transport.send(nodeId, channel, message, { class: 'sync' })
    const caller = new Caller({ peer, send, isOpen: () => transport.carrier(nodeId) !== undefined }, clock, markOf)
    peers.set(nodeId, caller)
    return caller
  }

  const watchPeers = async (): Promise<void> => {
    for await (const { kind, peer } of transport.peers({ signal: closing.signal }))
      if (kind !== 'path' && transport.carrier(peer.nodeId) === undefined) peers.delete(peer.nodeId)
  }
  void watchPeers()

  const receivers = [
    transport.receive(CALLS_CHANNEL, (from, bytes) => takeCalls(callerFor(from), bytes)),
    transport.receive(WORKLOAD_CHANNEL, (from, bytes) => {
      if (!takeQuestion(callerFor(from), bytes)) onReply(from.nodeId, bytes)
    }),
  ]
  return {
    serve(session) {
      const { peer } = session
      let isOpen = true
      const caller = new Caller({ peer, send: (channel, message) => session.notify(channel, message), isOpen: () => isOpen }, clock, markOf)
      session.handle(WORKLOAD_CHANNEL, async (bytes) => void takeQuestion(caller, bytes))
      session.handle(CALLS_CHANNEL, async (bytes) => {
        try {
          takeCalls(caller, bytes)
        } catch (error) {
          session.destroy(asError(error))
        }
        return undefined
      })
      void refuseObjects(session)
      void session.closed.then(() => {
        isOpen = false
        return whereabouts.forget(caller)
      })
    },
    serveOwn(link) {
      const caller = new Caller({ ...link, isOwn: true }, clock, markOf)
      return (channel, bytes) => (channel === CALLS_CHANNEL ? takeCalls(caller, bytes) : void takeQuestion(caller, bytes))
    },
    notifyContacts: () => whereabouts.notifyContacts(),
    notifyMoved: (workload) => whereabouts.notifyMoved(workload),
    [Symbol.dispose]() {
      closing.abort()
      for (const receiver of receivers) receiver[Symbol.dispose]()
    },
  }
}
