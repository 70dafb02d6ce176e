import { IS_WHOLE } from '@dwcp/sim'
import { afterAll, beforeAll, test } from 'vitest'
import { bundleMember } from './fleet.ts'
import { SECONDS, torment } from './torment.ts'

const IDS = ['m0', 'm1', 'm2', 'm3', 'm4']

let bundle: Awaited<ReturnType<typeof bundleMember>> | undefined
beforeAll(async () => {
  bundle = await bundleMember()
}, 60_000)
afterAll(() => bundle?.[Symbol.asyncDispose]())

test.runIf(IS_WHOLE).for([3, 5])(
  '%i processes that are killed and paused, and whose disks are full, at random keep one store',
  { timeout: SECONDS * 1000 + 120_000 },
  (count) => torment(bundle?.program ?? '', IDS.slice(0, count)),
)
