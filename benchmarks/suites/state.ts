import type { Suite } from '../harness/suite.js'
import { replicaCases } from './state/replica-cases.js'
import { syncCases } from './state/sync-cases.js'

export const suite: Suite = {
  name: 'state',
  purpose: 'What eventual state costs in bytes, time and memory, and how fast a write reaches a whole fleet.',
  tools: [],
  cases: async () => [...syncCases, ...replicaCases()],
}
