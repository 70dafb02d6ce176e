import { messageOf, withoutUndefined } from '@dwcp/base'
import { type Address, type Grant, isDwcpError, type MessageTransport, type NodeId, type Ownership, type WorkloadId } from '@dwcp/interface'
import type { WasmWorkload } from '@dwcp/migration'
import {
  encodeMessage,
  type Fate,
  MAX_STANDBYS,
  parseQuestion,
  type StandbyReply,
  WORKLOAD_CHANNEL,
  type WorkloadReply,
  type WorkloadRequestMessage,
} from './request-messages.js'

export interface WorkloadLocation {
  readonly owner: NodeId
  readonly epoch: number
  readonly address?: Address
}

/** Answers the requests of clients to the workloads of this node. */
export interface RequestServer extends Disposable {
  /** Tells the clients that wait for `workload` where it is now. */
  notifyMoved(workload: WorkloadId): void
}

/** The most clients that are told of a move. Others learn of it when they ask again. */
const MAX_WAITING = 4096

export function openRequestServer(parts: {
  readonly transport: MessageTransport
  readonly find: (workload: WorkloadId) => Pick<WasmWorkload, 'request'> | undefined
  readonly location: (workload: WorkloadId) => WorkloadLocation | undefined
  /** Asks the fleet for a workload of which this node has no record. The epoch is 0 while it is arriving. Never rejects. */
  readonly search: (workload: WorkloadId) => Promise<WorkloadLocation | undefined>
  /** Settles when an incoming workload runs here, or will not. Undefined if none is on its way. */
  readonly incoming: (workload: WorkloadId) => Promise<void> | undefined
  /** The node to which a workload is migrating. */
  readonly migratingTo: (workload: WorkloadId) => NodeId | undefined
  readonly address: (node: NodeId) => Address | undefined
  /** The nodes that may take a workload over or know who has, best first. Undefined unless it is a durable workload of this node. */
  readonly standbys: (workload: WorkloadId) => readonly NodeId[] | undefined
  readonly ownership: Pick<Ownership, 'current'> & { known(workload: WorkloadId): Grant | undefined }
  /** Whether a group decides about ownership. */
  readonly isAgreed: boolean
}): RequestServer {
  const { transport, find, location, search, incoming, migratingTo, address, standbys, ownership, isAgreed } = parts
  let held = 0
  const waiting = new Map<WorkloadId, Set<NodeId>>()
  /** The latest clients of durable workloads. They hear of a move even if they are idle, since this node may be gone when they ask. */
  const followers = new Map<string, { readonly client: NodeId; readonly workload: WorkloadId }>()
  const reply = (to: NodeId, message: WorkloadReply | StandbyReply): boolean =>
    transport.send(to, WORKLOAD_CHANNEL, encodeMessage(message), { class: 'sync' })

  const answer = async (client: NodeId, ask: WorkloadRequestMessage): Promise<void> => {
    const { workload, sequence, payload } = ask
    const local = find(workload)
    if (local === undefined) {
      const arriving = incoming(workload)
      // The state of the workload is on its way, with its last answer to this client. The request is handled as soon as the workload
      // runs.
      if (arriving !== undefined && held < MAX_WAITING) {
        held++
        await arriving.finally(() => held--)
        return answer(client, ask)
      }
      const there = location(workload)
      reply(client, there === undefined ? { kind: 'unknown', workload, sequence } : { kind: 'moved', workload, ...there })
      // After `unknown` a client accepts any epoch. It may remember a higher one from an earlier workload of this name.
      const found = there === undefined ? await search(workload) : undefined
      // A node to which the workload is only on its way may never get it, and would then say that there is none.
      if (found !== undefined && found.epoch > 0) reply(client, { kind: 'moved', workload, ...found })
      return
    }
    try {
      reply(client, { kind: 'answer', workload, sequence, payload: await local.request({ client, sequence, payload }) })
    } catch (error) {
      const hasMoved = isDwcpError(error, 'ERR_WORKLOAD_MOVED')
      if (hasMoved && find(workload) !== local) return answer(client, ask)
      if (hasMoved || isDwcpError(error, 'ERR_WORKLOAD_STOPPED')) {
        const clients = waiting.get(workload) ?? new Set()
        waiting.set(workload, clients)
        if (clients.size < MAX_WAITING) clients.add(client)
        const next = migratingTo(workload)
        reply(client, {
          kind: 'wait',
          workload,
          sequence,
          ...withoutUndefined({ toward: next, address: next === undefined ? undefined : address(next) }),
        })
        return
      }
      const code = isDwcpError(error) ? error.code : 'ERR_WORKLOAD_FAILED'
      reply(client, { kind: 'refused', workload, sequence, code, message: messageOf(error).slice(0, 4096) })
    }
  }

  /** What is known of a workload that nobody runs. Undefined while it may still run somewhere, or run again. */
  const fateOf = async (workload: WorkloadId): Promise<Fate | undefined> => {
    const isOver = (grant: Grant | undefined): boolean => grant === undefined || grant.ended !== undefined
    if ((await search(workload)) !== undefined) return undefined
    if (find(workload) !== undefined || incoming(workload) !== undefined || !isOver(ownership.known(workload))) return undefined
    // A member may not yet know all that its group has agreed on.
    const grant = await ownership.current(workload)
    if (grant === undefined) return { state: 'unknown', isAgreed }
    if (grant.ended === undefined) return undefined
    return { state: grant.ended.startsWith('lost: ') ? 'lost' : 'ended', reason: grant.ended.slice(0, 4096), isAgreed }
  }

  const tellStandbys = (client: NodeId, workload: WorkloadId, names: readonly NodeId[]): void => {
    const nodes = [...new Set(names)].flatMap((name) => {
      const known = address(name)
      return known === undefined || name === transport.self ? [] : [{ name, address: { host: known.host, port: known.port } }]
    })
    reply(client, { kind: 'standbys', workload, nodes: nodes.slice(0, MAX_STANDBYS) })
  }

  const follow = async (client: NodeId, workload: WorkloadId): Promise<void> => {
    const arriving = standbys(workload) === undefined ? incoming(workload) : undefined
    // Requests keep most of the room.
    if (arriving !== undefined && held < MAX_WAITING / 4) {
      held++
      await arriving.finally(() => held--)
    }
    const names = standbys(workload)
    if (names === undefined) return
    tellStandbys(client, workload, names)
    const key = JSON.stringify([client, workload])
    followers.delete(key)
    followers.set(key, { client, workload })
    const [oldest = ''] = followers.keys()
    if (followers.size > MAX_WAITING) followers.delete(oldest)
  }

  const receiver = transport.receive(WORKLOAD_CHANNEL, (from, bytes) => {
    const question = parseQuestion(bytes)
    if (question?.kind === 'ask') void answer(from.nodeId, question)
    if (question?.kind === 'standbys') void follow(from.nodeId, question.workload)
    if (question?.kind !== 'fate') return
    const { workload, sequence, round } = question
    fateOf(workload).then(
      (fate) => fate && reply(from.nodeId, { kind: 'fate', workload, sequence, round, ...fate }),
      // The group cannot be reached now. The client goes on asking.
      () => undefined,
    )
  })
  return {
    notifyMoved(workload) {
      const there = location(workload)
      for (const client of waiting.get(workload) ?? []) {
        if (there !== undefined) reply(client, { kind: 'moved', workload, ...there })
      }
      waiting.delete(workload)
      for (const [key, follower] of followers) {
        if (there === undefined || follower.workload !== workload) continue
        tellStandbys(follower.client, workload, [there.owner])
        followers.delete(key)
      }
    },
    [Symbol.dispose]: () => receiver[Symbol.dispose](),
  }
}
