import { hash } from 'node:crypto'
import { join } from 'node:path'
import type { Group } from '@dwcp/acp'
import { openState, type State, type StateOptions, type SystemState } from '@dwcp/ass'
import { isDistinctFileName } from '@dwcp/base'
import type { EvidenceSink, MessageTransport, NodeId } from '@dwcp/interface'
import { membersOf } from '../certificates/group-members.js'

export interface NodeStateOptions
  extends Pick<StateOptions, 'roster' | 'signer' | 'limits' | 'region' | 'isUnreachable' | 'sharesWith' | 'clock' | 'logger'> {
  readonly dataDirectory: string
  readonly fleet: string
  /** The cluster that this node recovers from, whose values it takes along. */
  readonly formerFleet?: string | undefined
  readonly transport: MessageTransport
  readonly group?: Group | undefined
  readonly isV1: () => boolean
  readonly reputation: EvidenceSink & { suspect(node: NodeId): void }
}

export interface NodeState extends AsyncDisposable {
  /** The application's part, through which it can neither close the state nor write the node's own entries. */
  readonly state: State
  readonly system: SystemState
}

/** Opens the node's copy of the fleet's state, which is in `state` of the data directory. */
export async function openNodeState(options: NodeStateOptions): Promise<NodeState> {
  const { dataDirectory, fleet, formerFleet, group, isV1, reputation } = options
  const opened = await openState({
    ...options,
    directory: directoryOf(dataDirectory, fleet),
    formerDirectory: formerFleet && directoryOf(dataDirectory, formerFleet),
    group: group && { log: group, members: () => membersOf(group) },
    pushesEverything: isV1,
    // The proof itself travels and is stored as a record of the state.
    onExcluded: (accused) => reputation.report({ accused, kind: 'state-equivocation', items: [] }),
    onSuspicion: (peer) => reputation.suspect(peer),
  })
  const { system, close, [Symbol.asyncDispose]: _dispose, ...state } = opened
  // A node closes on a full disk too. Applications learn from `flush` whether their writes are stored.
  const report = (error: unknown): void => options.logger?.error({ fleet, error }, 'the last writes of the state are lost')
  return { state, system, [Symbol.asyncDispose]: () => close().catch(report) }
}

/** Each fleet has a directory of its own, because records are signed for one fleet and the nodes of another would refuse them. */
const directoryOf = (dataDirectory: string, fleet: string): string =>
  join(dataDirectory, 'state', /^\w[\w.-]{0,62}$/.test(fleet) && isDistinctFileName(fleet) ? fleet : hash('sha256', fleet))
