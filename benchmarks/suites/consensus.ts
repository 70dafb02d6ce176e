import type { Case, Suite, SuiteContext } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import { coreCase } from './consensus/core-case.js'
import { failoverCase } from './consensus/failover-case.js'
import { groupsCase } from './consensus/groups-case.js'
import { loadCase } from './consensus/load-case.js'
import { restartCase } from './consensus/restart-case.js'
import { wanCase } from './consensus/wan-case.js'

export const suite: Suite = {
  name: 'consensus',
  purpose:
    'A replicated key-value store on three processes of one machine, each with its log on the same disk, and its clients in a fourth: @dwcp/acp beside etcd and hashicorp/raft.',
  tools: ['etcd', 'go'],
  cases: async (context) => [
    loadCase('put', 1),
    loadCase('put', 64),
    loadCase('put', 256),
    loadCase('get', 64),
    loadCase('put', 64, 100),
    failoverCase,
    ...(context.short ? [] : [restartCase(1)]),
    restartCase(128),
    coreCase(1),
    coreCase(64),
    groupsCase,
    ...(await wanCases(context)),
  ],
}

async function wanCases(context: SuiteContext): Promise<readonly Case[]> {
  const obstacle = await labObstacle()
  if (obstacle === undefined) return [wanCase]
  context.note(`without the WAN lab: ${obstacle.message}`)
  return []
}
