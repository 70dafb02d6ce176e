// The simulator of whole nodes runs only durable workloads of a group. These storms move other workloads by the journals alone.
import { expect, test } from 'vitest'
import { openStormLab, type StormLab } from './storm-lab.ts'

const STORMS = Number(process.env['DWCP_STORMS'] ?? 40)
const FIRST = Number(process.env['DWCP_SEED'] ?? 0)
const ACTIONS = 100
const NODES = ['a', 'b', 'c', 'd']
/** How long it may take after the storm until everything has come to rest. */
const REST_MS = 240_000

/** Creates a seeded random generator (mulberry32). */
function seeded(seed: number): (below: number) => number {
  let state = seed >>> 0
  return (below) => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * below)
  }
}

/** Runs everything that needs no time, and then goes on to the next timer, until `untilMs`. */
async function pass(lab: StormLab, untilMs: number, isDone: () => boolean = () => false): Promise<void> {
  // Objects need turns of the event loop, but no time. They may still be on their way when no timer is left.
  for (let idle = 0; idle < 8; idle++) {
    for (let turn = 0; turn < 6; turn++) await new Promise<void>((resolve) => setImmediate(resolve))
    lab.check()
    if (isDone()) return
    if (lab.clock.next(untilMs)) idle = -1
  }
  lab.clock.goTo(untilMs)
}

async function storm(lab: StormLab, random: (below: number) => number): Promise<void> {
  const nodes = NODES.slice(0, 3 + random(2))
  for (const id of nodes) lab.start(id)
  const names: string[] = []
  const pick = <T>(from: readonly T[]): T | undefined => from[random(from.length)]
  const create = (): void => {
    const life = pick([...lab.lives.values()])
    if (life === undefined) return
    const name = `w${names.length}`
    names.push(name)
    lab.run(life, name)
  }
  create()
  Object.assign(lab.network.weather, {
    lossRatio: random(3) * 0.1,
    duplicateRatio: random(3) * 0.2,
    delayMs: [0, 20, 300, 1500][random(4)],
    breakRatio: random(3) * 0.15,
  })
  lab.dieAtWriteRatio = random(3) * 0.01
  const cutsRatio = random(3)
  const killsRatio = random(4)
  for (let action = 0; action < ACTIONS; action++) {
    const life = pick([...lab.lives.values()].filter((each) => each.workloads.size > 0))
    const workload = pick([...(life?.workloads.values() ?? [])])
    const x = pick(nodes) ?? 'a'
    const y = pick(nodes) ?? 'b'
    const dice = random(40)
    if (workload !== undefined) lab.step(workload, random(30))
    if (dice < 20 && life !== undefined && workload !== undefined && life.migrator.phase(workload.id) === undefined && x !== life.id) {
      const abort = new AbortController()
      if (random(4) === 0) lab.clock.after(random(800), () => abort.abort(new Error('aborted by the storm')))
      lab.migrate(life, workload, x, abort.signal)
    } else if (dice < 20 + cutsRatio && x !== y) {
      lab.trace.push(`       cut ${x} ${y}`)
      lab.network.cut(x, y)
    } else if (dice < 31 && x !== y) lab.network.heal(x, y)
    else if (dice < 32 && random(4) < killsRatio) lab.kill(x)
    else if (!lab.lives.has(x)) lab.start(x)
    else if ([...lab.lives.values()].every((each) => each.workloads.size === 0)) create()
    await pass(lab, lab.clock.nowMs() + random([10, 50, 300, 3000][random(4)] ?? 0))
  }
  lab.trace.push('       the storm is over')
  Object.assign(lab.network.weather, { lossRatio: 0, duplicateRatio: 0, delayMs: 0, breakRatio: 0 })
  lab.dieAtWriteRatio = 0
  for (const x of nodes) for (const y of nodes) if (x < y) lab.network.heal(x, y)
  for (const id of nodes) if (!lab.lives.has(id)) lab.start(id)
  const isIdle = (): boolean => lab.pending.size === 0 && [...lab.lives.values()].every((life) => life.migrator.arriving().length === 0)
  await pass(lab, lab.clock.nowMs() + REST_MS, isIdle)
  await rest(lab, names)
}

async function rest(lab: StormLab, names: readonly string[]): Promise<void> {
  expect(lab.pending.size, 'migrations that never settle').toBe(0)
  for (const life of lab.lives.values()) expect(life.migrator.arriving(), `arriving on ${life.id}`).toEqual([])
  for (const name of names) {
    const running = lab.running(name)
    if (running.length === 0) expect(lab.mayBeLost.has(name), `${name} runs nowhere, though no owner was killed`).toBe(true)
    lab.checkChain(name)
    for (const life of lab.lives.values()) {
      const current = life.ownership.current(name)
      let grant: Awaited<typeof current>
      const known = current.then((value) => (grant = value))
      await pass(lab, lab.clock.nowMs() + 2_000)
      await known
      expect(grant?.owner === life.id && grant.active && grant.ended === undefined, `${life.id} says it owns ${name}`).toBe(
        running.includes(life.id),
      )
    }
  }
}

test(
  'in any storm a workload runs in at most one place, and afterwards where the journals say',
  async () => {
    let moves = 0
    for (let seed = FIRST; seed < FIRST + STORMS; seed++) {
      const random = seeded(seed)
      const lab = openStormLab(random)
      try {
        await storm(lab, random)
      } catch (cause) {
        throw new Error(`DWCP_SEED=${seed}: ${cause instanceof Error ? cause.message : String(cause)}\n${lab.trace.join('\n')}`, { cause })
      } finally {
        for (const id of [...lab.lives.keys()]) lab.kill(id)
      }
      moves += lab.trace.filter((line) => line.endsWith(': moved')).length
    }
    // A storm in which nothing ever arrives would prove nothing.
    expect(moves).toBeGreaterThan(STORMS)
  },
  60_000 + STORMS * 600,
)
