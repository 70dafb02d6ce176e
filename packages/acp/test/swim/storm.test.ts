// Members that share too few cores. A late answer makes an accusation and a refutation, whose signatures make more answers late.
import { disposable, OwnTime } from '@dwcp/base'
import { SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { NO_BYTES } from '../../src/swim/messages.js'
import { Swim } from '../../src/swim/swim.js'
import { SWIM_DEFAULTS } from '../../src/swim/tuning.js'
import { SimulatedFleet } from './simulated-fleet.js'

/** A model of 500 members on two cores, with a fifth of the members. Each has five times the load, so the cores are as busy. */
const MEMBERS = 100
const PROCESSES = 10
const CORES = 2
const COST_MS = { choresPerSecond: 7.5, message: 0.75, rumour: 7.5, session: 20 }
const SESSION_IDLE_MS = 40_000
const STEP_MS = 5

interface Process {
  /** Each returns the processor time that it has taken. */
  readonly jobs: (() => number)[]
  owedMs: number
  isStalled: boolean
}

class CrowdedFleet {
  readonly processes: Process[] = Array.from({ length: PROCESSES }, () => ({ jobs: [], owedMs: 0, isStalled: false }))
  tally = { suspicions: 0, deaths: 0, busyMs: 0 }
  #nowMs = 0
  readonly #due = new Map<number, (() => void)[]>()
  readonly #members = new Map<string, { readonly swim: Swim; readonly process: Process }>()
  readonly #usedAtMs = new Map<string, number>()

  constructor(seed: number) {
    const random = new SeededRandom(seed)
    for (let index = 0; index < MEMBERS; index++) this.#add(`n${index}`, this.processes[index % PROCESSES] as Process, random)
    const rumours = [...this.#members.values()].map(({ swim }) => swim.claim)
    for (const [id, { swim }] of this.#members) {
      swim.receive(id, { kind: 'rumours', rumours })
      swim.drain()
      for (const peer of swim.neighbours) this.#sessionCostMs(id, peer)
    }
  }

  run(forMs: number): CrowdedFleet['tally'] {
    this.tally = { suspicions: 0, deaths: 0, busyMs: 0 }
    for (const endMs = this.#nowMs + forMs; this.#nowMs < endMs;) {
      this.#nowMs += STEP_MS
      for (const fire of this.#due.get(this.#nowMs) ?? []) fire()
      this.#due.delete(this.#nowMs)
      const busy = this.processes.filter(({ isStalled, jobs, owedMs }) => !isStalled && (owedMs > 0 || jobs.length > 0))
      for (const process of busy) {
        process.owedMs -= STEP_MS * Math.min(1, CORES / busy.length)
        while (process.owedMs < 0 && process.jobs.length > 0) {
          const costMs = process.jobs.shift()?.() ?? 0
          process.owedMs += costMs
          this.tally.busyMs += costMs
        }
        process.owedMs = Math.max(0, process.owedMs)
      }
    }
    return this.tally
  }

  #add(id: string, process: Process, random: SeededRandom): void {
    const after = (delayMs: number, run: () => void): Disposable => {
      const atMs = this.#nowMs + STEP_MS * Math.ceil(delayMs / STEP_MS)
      this.#due.set(atMs, [...(this.#due.get(atMs) ?? []), () => process.jobs.push(() => this.#step(id, run))])
      return disposable(() => undefined)
    }
    const time = new OwnTime({ nowMs: () => this.#nowMs, monotonicMs: () => this.#nowMs, after })
    const profile = { address: '', region: '', metadata: NO_BYTES }
    const swim = new Swim(id, { profile, incarnation: 1, seed: random.uint32(), tuning: SWIM_DEFAULTS, time })
    const tick = (): void => {
      time.after(100, tick)
      process.jobs.push(() => COST_MS.choresPerSecond / 10)
      swim.tick()
    }
    time.after(1 + random.below(1000), tick)
    this.#members.set(id, { swim, process })
  }

  /** @returns what it costs to send the messages that follow. */
  #step(id: string, work: (swim: Swim) => void): number {
    const { swim } = this.#members.get(id) as { swim: Swim }
    swim.advance()
    work(swim)
    let costMs = 0
    for (const output of swim.drain()) {
      if (output.kind === 'member' && output.state === 'suspect') this.tally.suspicions++
      if (output.kind === 'member' && output.state === 'gone') this.tally.deaths++
      if (output.kind !== 'send') continue
      const eachMs = COST_MS.message + this.#sessionCostMs(id, output.to)
      costMs += eachMs
      this.#members.get(output.to)?.process.jobs.push(() => {
        let verified = 0
        const sendingMs = this.#step(output.to, (peer) => {
          const message = peer.admit(id, output.message)
          if (message?.kind === 'rumours') verified = message.rumours.length
          if (message) peer.receive(id, message)
        })
        return eachMs + verified * COST_MS.rumour + sendingMs
      })
    }
    return costMs
  }

  #sessionCostMs(one: string, other: string): number {
    const pair = one < other ? `${one} ${other}` : `${other} ${one}`
    const isOpen = this.#nowMs - (this.#usedAtMs.get(pair) ?? -Infinity) <= SESSION_IDLE_MS
    this.#usedAtMs.set(pair, this.#nowMs)
    return isOpen ? 0 : COST_MS.session
  }
}

test('members whose cores are half busy become calm again after one of their processes has stalled for 2 s', () => {
  const fleet = new CrowdedFleet(1)
  const atRest = fleet.run(10_000)
  expect([atRest.suspicions, Math.round(atRest.busyMs / 10_000)]).toEqual([0, CORES / 2])
  const [process] = fleet.processes as [Process]
  process.isStalled = true
  fleet.run(2000)
  process.isStalled = false
  const aftermath = fleet.run(40_000)
  const later = fleet.run(10_000)
  // Each member hears of about one accusation. If starved members judged, it would be nine, and some would end in a death.
  expect(aftermath.suspicions).toBeGreaterThan(0)
  expect(aftermath.suspicions).toBeLessThan(2 * MEMBERS)
  expect([aftermath.deaths, later.suspicions, later.deaths]).toEqual([0, 0, 0])
  expect(later.busyMs).toBeLessThan(1.2 * atRest.busyMs)
})

test('a member with time to spare stops accusing busy ones in a large fleet, and still finds a death', () => {
  const fleet = new SimulatedFleet(40)
  fleet.run(20_000)
  const busy = fleet.without('n0').map((id) => fleet.at(id).node)
  const stall = (forMs: number): void => {
    for (let ms = 0; ms < forMs; ms += 4000) {
      for (const node of busy) node.pause()
      fleet.run(3500)
      for (const node of busy) node.resume()
      fleet.run(500)
    }
  }
  stall(20_000)
  const suspected = fleet.sightings('suspect', (at) => at === 'n0')
  stall(120_000)
  expect(suspected.length).toBeLessThanOrEqual(5)
  const [victim = ''] = fleet.at('n0').swim.neighbours
  fleet.at(victim).node.crash()
  busy.splice(busy.indexOf(fleet.at(victim).node), 1)
  stall(20_000)
  expect(fleet.at('n0').view.get(victim)?.state).not.toBe('alive')
})

test.each([
  ['finds a death itself', 2],
  ['hears of a death', 8],
])('a member that stays starved and %s waits 30 s with its verdict, and no longer', (_, count) => {
  const fleet = new SimulatedFleet(count)
  fleet.run(20_000)
  const { node, view } = fleet.at('n0')
  const starve = (forMs: number): void => {
    for (let ms = 0; ms < forMs; ms += 500) {
      node.pause()
      fleet.run(250)
      node.resume()
      fleet.run(250)
    }
  }
  starve(2000)
  fleet.at('n1').node.crash()
  starve(30_000)
  expect(view.get('n1')?.state).toBe(count === 2 ? 'alive' : 'suspect')
  starve(10_000)
  expect(view.get('n1')?.state).toBe('gone')
})

test.each([1, 2, 3])('an outage of the network does not make a large fleet wait for a silent member (seed %i)', (seed) => {
  const fleet = new SimulatedFleet(40, { seed })
  fleet.run(20_000)
  const falseAlarms = fleet.sightings('suspect')
  fleet.world.network.partition([fleet.ids.slice(0, 20), fleet.ids.slice(20)])
  fleet.run(3000)
  fleet.world.network.heal()
  fleet.msUntil('alive')
  expect(falseAlarms.length).toBeGreaterThan(100)
  fleet.at('n7').node.crash()
  expect(fleet.msUntil('gone', ['n7'], fleet.without('n7'))).toBeLessThan(6000)
})
