// `npm run test:machines` runs 200 of these rounds. DWCP_MACHINE_FAULTS sets their number, and DWCP_SEED draws the same ones again.
import { randomBytes } from 'node:crypto'
import { open, readdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { canRunGuest, type Moment, type StandbyMoment, startTwoNodes, type TwoNodes } from './two-nodes.ts'

const ROUNDS = Number(process.env['DWCP_MACHINE_FAULTS'] ?? 0)
const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const ROUND_LIMIT_MS = 180_000
const LONGEST_CUT_MS = 1_000
/** How long after each moment a fault may come, which is about how long it takes until the next one. */
const SPREAD_MS: Readonly<Record<Moment, number>> = {
  preparing: 200,
  copying: 500,
  stopped: 50,
  arrived: 0,
  transferring: 10,
  starting: 10,
}
const { preparing: _preparing, copying: _copying, ...OF_PAUSE } = SPREAD_MS
/** The same for a move that is prepared, which every other one is. A standby rests for a second between its rounds. */
const PREPARED_SPREAD_MS: Readonly<Partial<Record<Moment | StandbyMoment, number>>> = {
  warming: 500,
  standby: 2_000,
  ordered: 100,
  ...OF_PAUSE,
}
/** The link class of a restarted node. `datacenter` sends through a pipe, and `internet` through the session, at more processor time. */
const MODES = ['datacenter', 'datacenter', 'datacenter', 'internet'] as const

const FAULTS: Readonly<Record<string, (nodes: TwoNodes, share: number) => Promise<unknown>>> = {
  'kill the source': ({ owner }) => owner.kill(),
  'kill the target': ({ other }) => other.kill(),
  'kill both': ({ owner, other }) => Promise.all([owner.kill(), other.kill()]),
  async "rot the target's baseline and hints"({ other }, share) {
    const stock = join(dirname(other.folder), '.stock')
    for (const name of await readdir(stock).catch(() => [])) {
      await using file = await open(join(stock, name), 'r+').catch(() => undefined)
      const size = (await file?.stat())?.size ?? 0
      await file?.write(randomBytes(Math.floor(size / 4)), 0, undefined, Math.floor(share * size * 0.75))
    }
  },
  cancel: ({ owner }) => owner.call('cancel'),
  async cut({ owner, other }, share) {
    for (const node of [owner, other]) node.cut()
    await delay(share * LONGEST_CUT_MS)
    for (const node of [owner, other]) node.cut(false)
  },
}

test.skipIf(ROUNDS === 0 || !canRunGuest)(
  'random kills, cuts and cancels leave exactly one guest, which has lost nothing',
  { timeout: (ROUNDS + 1) * ROUND_LIMIT_MS },
  async () => {
    const random = new SeededRandom(SEED).stream('machine faults')
    const pick = <Item>(items: readonly Item[]): Item => random.pick(items) as Item
    await using nodes = await startTwoNodes()
    let caused = 0
    let moved = 0
    for (let round = 1; round <= ROUNDS; round++) {
      const [name, fault] = pick(Object.entries(FAULTS))
      const isPrepared = round % 2 === 0
      const [at, spreadMs] = pick(Object.entries(isPrepared ? PREPARED_SPREAD_MS : SPREAD_MS)) as [Moment, number]
      const afterMs = Math.round(random.unit() * spreadMs)
      const share = random.unit()
      const mode = pick(MODES)
      const { owner } = nodes
      const beganMs = performance.now()
      process.stdout.write(`seed ${SEED}, round ${round}: ${name} ${afterMs} ms after "${at}"${isPrepared ? ' of a prepared move' : ''}`)
      const cause = async (): Promise<void> => {
        if (afterMs > 0) await delay(afterMs)
        caused++
        await fault(nodes, share)
        // A source that has offered the machine waits for its target, so this cannot wait for the end of the migration.
        await nodes.restart({ mode })
      }
      const outcome = await nodes.move({ at, cause }, isPrepared).then(
        ({ lanes, prepared }) => `${prepared ? 'adopted' : 'done'} through ${lanes === undefined ? 'the session' : 'a pipe'}`,
        (error: Error) => error.message,
      )
      await nodes.expectOneGuest()
      if (nodes.owner !== owner) moved++
      const seconds = ((performance.now() - beganMs) / 1000).toFixed(1)
      process.stdout.write(`; ${nodes.owner === owner ? 'stayed' : 'moved'} after ${seconds} s: ${outcome.slice(0, 100)}\n`)
      expect(caused, 'the migration has ended before its fault').toBe(round)
    }
    process.stdout.write(`${caused} faults, ${moved} moves, memory and disk equal at ${nodes.comparisons} arrivals\n`)
  },
)
