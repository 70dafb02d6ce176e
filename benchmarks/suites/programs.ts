import type { Suite } from '../harness/suite.js'
import { applyCase } from './programs/apply-case.js'
import { computeCase, objectsCase, workloadCase } from './programs/heap-cases.js'
import { httpCase } from './programs/put-cases.js'

export const suite: Suite = {
  name: 'programs',
  purpose: 'Durable classes beside a durable object of workerd, the program kv and V8: puts of 100 bytes, memory and computing.',
  tools: [],
  cases: async () => [
    httpCase('HTTP, 32 clients', 32),
    httpCase('HTTP, one client', 1),
    workloadCase,
    computeCase('sorting and JSON', 'sort', 50_000),
    computeCase('arithmetic', 'mix', 3_000_000),
    objectsCase,
    applyCase,
  ],
}
