import { statSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { afterAll, afterEach, beforeEach, expect } from 'vitest'

/** Compares bytes at once. Vitest would compare them one by one, which takes a second for a few hundred thousand. */
function areBytesEqual(one: unknown, other: unknown): boolean | undefined {
  return one instanceof Uint8Array && other instanceof Uint8Array ? Buffer.compare(one, other) === 0 : undefined
}

expect.addEqualityTesters([areBytesEqual])

// By itself, fast-check would draw from the clock, and the same commit could pass once and then fail.
fc.configureGlobal({ seed: Number(process.env['DWCP_SEED'] ?? 1) })

// If the last file that Node 20 to 24 has looked at is a socket, it resolves modules without following links, and so misses their
// dependencies. Tests share a process, and many end by removing a socket.
const forgetLastSocket = (): void => void statSync(import.meta.dirname)
forgetLastSocket()
beforeEach(forgetLastSocket)

// The code that breaks an invariant may catch the error, and a test would then pass.
const broken: Error[] = []
const noteBroken = (warning: Error): void => void (warning.name === 'DwcpInvariantError' && broken.push(warning))
process.on('warning', noteBroken)
afterEach(() => {
  const [first] = broken.splice(0)
  if (first !== undefined) throw first
})
afterAll(() => void process.off('warning', noteBroken))

/** Only the command is tested mostly in processes. For the other packages, recording there would only cost time. */
const RUN_IN_PROCESSES = /\/packages\/cli\//

/** Where the processes that tests start write what ran in them; set by scripts/test.mjs. */
const coverageDirectory = process.env['DWCP_COVERAGE_DIRECTORY']
const { testPath = '' } = expect.getState()
if (coverageDirectory !== undefined && RUN_IN_PROCESSES.test(testPath)) {
  process.env['NODE_OPTIONS'] = `--require ${JSON.stringify(join(import.meta.dirname, 'scripts', 'record-coverage.cjs'))}`
}
