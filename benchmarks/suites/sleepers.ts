import type { Suite } from '../harness/suite.js'
import { exportCases } from './sleepers/export-cases.js'
import { httpCase } from './sleepers/http-case.js'
import { manyCase } from './sleepers/many-case.js'

export const suite: Suite = {
  name: 'sleepers',
  purpose: 'Objects that have heaps of their own and sleep on the disk, beside the durable objects of workerd and beside a shared heap.',
  tools: [],
  cases: async () => [httpCase, manyCase, ...exportCases],
}
