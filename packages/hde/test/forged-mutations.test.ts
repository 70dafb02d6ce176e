import { seededIntegers } from '@dwcp/base'
import type * as HashModule from '@dwcp/native-rdma/hash'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type * as FrameModule from '../src/state/frame.ts'
import { attack, type Tally, type Target } from './mutations/attack.ts'
import { kernels } from './mutations/kernels.ts'
import { BACKENDS, type Modules, modulesOn } from './mutations/modules.ts'
import { documentSets, pageSets } from './mutations/object-sets.ts'
import { givenDictionaries, objects } from './mutations/objects.ts'
import { pageFrames } from './mutations/page-frames.ts'
import { changeBatches, columns } from './mutations/records.ts'
import { forgedStoreFiles } from './mutations/store-files.ts'
import { deltaStreams, documentBatches, v1Deltas } from './mutations/streams.ts'

// Modules that an earlier test file has loaded in this process would not be mocked.
vi.hoisted(() => void vi.resetModules())

// An attacker can forge XXH3-128. So all checks are the same sixteen bytes in this file, and mutants reach the code behind them.
vi.mock('@dwcp/native-rdma/hash', async (original) => {
  const real = await original<typeof HashModule>()
  const forged = (): Uint8Array => new Uint8Array(16)
  return {
    ...real,
    loadHash: async (): Promise<object> => ({
      ...(await real.loadHash()),
      xxh3_128: forged,
      xxh3_128Async: async () => forged(),
      stream: () => ({ update: () => undefined, digest: forged }),
    }),
  }
})

// The addon itself verifies the checks of pages, so these are not passed to it.
vi.mock('../src/state/frame.ts', async (original) => {
  const frame = await original<typeof FrameModule>()
  const openFrame = (...args: Parameters<typeof frame.openFrame>): object => ({ ...frame.openFrame(...args), check: undefined })
  return { ...frame, openFrame }
})

/** The number of mutants, over all decoders and backends. */
const WANTED = Number(process.env['DWCP_MUTATIONS'] ?? 3_000)
const SEED = Number(process.env['DWCP_SEED'] ?? Date.now() % 2 ** 31)
/** Of some kinds only one mutant in fifty is decoded, so a round may have none, and another one follows. */
const MOST_ROUNDS = 20

const MAKERS = [
  pageFrames,
  deltaStreams,
  documentBatches,
  columns,
  changeBatches,
  givenDictionaries,
  objects,
  pageSets,
  documentSets,
  forgedStoreFiles,
  v1Deltas,
] as const

let makes: Modules
beforeAll(async () => {
  makes = await modulesOn('native')
})
afterAll(() => void vi.unstubAllEnvs().resetModules())

describe.each(BACKENDS)('by %s decoders', (backend) => {
  test('mutants with forged digests are refused or decoded, soon and within their limits', { timeout: 60_000 + WANTED }, async () => {
    const reads = await modulesOn(backend)
    const framed = await Promise.all(MAKERS.map((make) => make(makes, reads)))
    const targets: readonly Target[] = [...framed, ...(await kernels(makes, reads))]
    const count = WANTED / BACKENDS.length / targets.length
    for (const target of targets) {
      const roll = seededIntegers(SEED)
      const round = (): Promise<Tally> =>
        attack(target, count, roll, true).catch((cause: unknown) => {
          throw new Error(`DWCP_SEED=${SEED}`, { cause })
        })
      let tally = await round()
      for (let rounds = 1; tally.decoded === 0 && rounds < MOST_ROUNDS; rounds += 1) tally = await round()
      if (WANTED > 1_000_000) process.stderr.write(`${backend}, forged ${target.name}: ${JSON.stringify(tally)}\n`)
      expect(tally.decoded, target.name).toBeGreaterThan(0)
      expect(tally.refused, target.name).toBeGreaterThan(count / 10)
    }
  })
})
