import type { Suite } from '../harness/suite.js'
import { failoverCase } from './consensus/failover-case.js'
import { loadCase } from './consensus/load-case.js'
import { restartCase } from './consensus/restart-case.js'

export const suite: Suite = {
  name: 'consensus',
  purpose:
    'A replicated key-value store on three processes of one machine, each with its log on the same disk, and its clients in a fourth: @dwcp/acp beside etcd and hashicorp/raft.',
  tools: ['etcd', 'go'],
  cases: async (context) => [
    loadCase('put', 1),
    loadCase('put', 64),
    loadCase('get', 64),
    loadCase('put', 64, 100),
    failoverCase,
    ...(context.short ? [] : [restartCase(1)]),
    restartCase(128),
  ],
}
