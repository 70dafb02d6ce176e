import { join } from 'node:path'
import { expect } from 'vitest'

/** Compares bytes at once. Vitest would compare them one by one, which takes a second for a few hundred thousand. */
function areBytesEqual(one: unknown, other: unknown): boolean | undefined {
  return one instanceof Uint8Array && other instanceof Uint8Array ? Buffer.compare(one, other) === 0 : undefined
}

expect.addEqualityTesters([areBytesEqual])

/** The packages that mostly run in threads. For the others it would only cost time, since their tests run them in this process too. */
const RUN_IN_THREADS = /\/packages\/(itp|pba)\//
const RUN_IN_PROCESSES = /\/packages\/cli\//

/** Where the threads and processes that tests start write what ran in them; set by scripts/test.mjs. */
const coverageDirectory = process.env['DWCP_COVERAGE_DIRECTORY']
const { testPath = '' } = expect.getState()
if (coverageDirectory !== undefined && RUN_IN_THREADS.test(testPath)) process.env['NODE_V8_COVERAGE'] = coverageDirectory
if (coverageDirectory !== undefined && RUN_IN_PROCESSES.test(testPath)) {
  process.env['NODE_OPTIONS'] = `--require ${JSON.stringify(join(import.meta.dirname, 'scripts', 'record-coverage.cjs'))}`
}
