import type { NodeLoad } from './node-load.js'
import type { Action, ObservedWorkload, WorkloadState } from './plan-types.js'

export const STATE_DURING: Readonly<Record<Action['action'], WorkloadState>> = {
  start: 'starting',
  upgrade: 'upgrading',
  revive: 'degraded',
  move: 'moving',
  end: 'ending',
  halt: 'halted',
  'give up': 'failed',
  finish: 'finished',
  replace: 'waiting',
}

/** Why a start or an upgrade is put off while the fleet has no room for more orders. */
export const AWAITS_TURN = 'it waits for its turn'

export const IN_DOUBT =
  'its spec was deleted before the store was restored or compacted, maybe for an earlier workload: dwcp delete ends this one, and dwcp apply keeps it'

/** Names the condition that an owner reports, with its reason. */
export const conditionText = ({ condition, reason }: NonNullable<ObservedWorkload['report']>): string =>
  reason === undefined ? condition : `${condition}: ${reason}`

/** Says what a workload waits for whose node is away. */
export function whyWait({ keepers = [], node }: ObservedWorkload, nodes: ReadonlyMap<string, NodeLoad>): string {
  const keeper = keepers.find((id) => nodes.get(id)?.node.state === 'alive')
  const voters = [...nodes.values()].filter((one) => one.node.isVoter)
  const hasMajority = 2 * voters.filter((one) => one.node.state !== 'gone').length > voters.length
  if (keeper !== undefined && !hasMajority)
    return `it is down until the group has a majority, without which it cannot fail over to ${keeper}`
  if (keeper !== undefined) return `it fails over to its replica on ${keeper} unless that node answers soon`
  return `the workload may still run there: start ${node} again, or bury it if it is dead (dwcp cluster bury ${node})`
}
