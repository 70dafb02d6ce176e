import { shareOf } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { buildSimulation } from './build.ts'
import { PLANTED_BUGS } from './planted-bugs.ts'
import type { Course } from './timeline.ts'

const FROM = Number(process.env['DWCP_SEED'] ?? 1)
const IS_WHOLE = process.env['DWCP_WHOLE'] === '1'
const SWITCHES_PER_LIFE = 20
const HOUR_MS = 3_600_000
let built: ReturnType<typeof buildSimulation> | undefined

test.each([
  { kind: 'driver', switches: Number(process.env['DWCP_DRIVER_SWITCHES'] ?? 40) },
  { kind: 'cores', switches: Number(process.env['DWCP_CORE_SWITCHES'] ?? 60) },
] as const)(
  'no command is lost, doubled or reordered in $switches switches with faults: $kind',
  async ({ kind, switches }) => {
    built ??= buildSimulation()
    const simulate = await built
    const sum: Course = {}
    for (let seed = FROM; seed < FROM + switches / SWITCHES_PER_LIFE; seed += 1) {
      for (const [what, count] of Object.entries(await simulate(kind, seed))) sum[what] = (sum[what] ?? 0) + count
      // A life never lets the event loop run.
      await new Promise(setImmediate)
    }
    if (switches > 1000) console.log(kind, sum)
    // Otherwise nothing was tested.
    for (const what of ['switches to pbft', 'switches to raft']) expect(sum[what]).toBeGreaterThanOrEqual(switches / 2)
    expect(sum['commands']).toBeGreaterThan(switches)
    expect(sum['crashes at a write']).toBeGreaterThan(switches / 20)
  },
  24 * HOUR_MS,
)

const bugs = PLANTED_BUGS.filter(({ isSlow }) => IS_WHOLE || !isSlow)

test.each(shareOf('bugs of the switch', bugs, 1))(
  'the simulation finds a planted bug: $bug',
  async ({ finding, kind, ...mutation }) => {
    const simulate = await buildSimulation(mutation)
    let found = ''
    for (let seed = 1; seed <= 200 && !finding.test(found); seed += 1)
      found = await simulate(kind, seed).then(
        () => '',
        ({ message }: Error) => message.split('\n')[0] ?? '',
      )
    if (IS_WHOLE) console.log(`${mutation.bug}: ${found}`)
    expect(found).toMatch(finding)
  },
  HOUR_MS,
)
