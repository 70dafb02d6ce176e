import { isDeepStrictEqual } from 'node:util'
import type { SpecList } from '@dwcp/control'
import type { FleetMember } from '@dwcp/core'
import { quantileOf } from '../../../harness/statistics.js'
import type { Measurement } from '../../../harness/suite.js'
import { type Admitted, type Authority, STAND_IN } from './population.js'
import { type StandIn, WORKLOADS_EACH } from './stand-in.js'
import { EARLY, type GroupStatus, LEARNERS, RECENT, SECOND, type StandInFleet, type Usage, VOTERS, WORKER } from './stand-in-fleet.js'
import type { Range } from './stand-in-learner.js'
import type { Step } from './step.js'

export interface RunPlan {
  readonly authority: Authority
  readonly standIns: readonly Admitted[]
  /** Whether the build has feeders. The last release has none. */
  readonly hasFeeders: boolean
  /** The nodes that are admitted during the run. Each other kind of change happens as often. */
  readonly newcomers: readonly Admitted[]
  readonly programs: { readonly first: Uint8Array; readonly next: Uint8Array }
  /** How long the fleet is left alone before it is measured at rest, and how long it is measured. */
  readonly restMs: number
  /** The time between two changes. */
  readonly gapMs: number
}

/** What each real node has used in some time, and in which role. */
interface Period {
  readonly leader: string
  /** The learners have none if they have changed places meanwhile. */
  readonly roles: Roles
  readonly seconds: number
  used(id: string, cost: Cost): number
}

/** `medianMs` is the processor time that a period would have taken if each of its gaps had cost what the median one did. */
type Cost = keyof Usage | 'medianMs'
/** The processor time of each real node in each gap, in ms/s. */
type Rates = ReadonlyMap<string, readonly number[]>

export const ROLES = ['member', 'feeder', 'feeder of feeders', 'voter', 'leader'] as const
type Role = (typeof ROLES)[number]
type Roles = ReadonlyMap<string, Role>
/** A node drops the rumours of a peer that has used up its budget, which has room again by then. */
const TELL_AGAIN_MS = 10_000
/** The neighbours of the dead find them within so many seconds, and not all at once. */
const ACCUSING_SECONDS = 5
const WRITE_RETRY_MS = 50
/** A node that does less than this share of what it did just before has not settled. Smaller differences are noise. */
const SETTLED_RATIO = 0.7

/** The steps of one run. Each returns its figures, once it has seen its result on the real nodes. */
export class StandInRun {
  readonly #fleet: StandInFleet
  readonly #plan: RunPlan
  #rest: Period | undefined

  constructor(fleet: StandInFleet, plan: RunPlan) {
    this.#fleet = fleet
    this.#plan = plan
  }

  /** Stand-ins report no versions of commands, so the group must have raised its own before they come. The first class does that. */
  async found(step: Step): Promise<Measurement> {
    for (const id of [...VOTERS, EARLY, SECOND]) await this.#fleet.start(id)
    await this.#addLearners(step, [EARLY, SECOND])
    await this.#declare(step, 'first', this.#plan.programs.first)
    return {}
  }

  async populate(step: Step): Promise<Measurement> {
    const fleet = this.#fleet
    const { authority, standIns } = this.#plan
    await fleet.startRacks(authority, standIns)
    await this.#untilAlive(step, fleet.running)
    await this.#untilListed(step, fleet.running)
    return {}
  }

  async addLearners(step: Step): Promise<Measurement> {
    const beganMs = performance.now()
    await this.#addLearners(
      step,
      this.#plan.standIns.map(({ id }) => id),
    )
    await this.#untilFollowed(step)
    return { 'all learners follow': secondsSince(beganMs) }
  }

  /** Starts the last real learner. It has joined when it lists all nodes and workloads, and a write of it has been committed. */
  async join(step: Step, what: 'a join' | 'a restart'): Promise<Measurement> {
    const fleet = this.#fleet
    if (what === 'a restart') await fleet.kill(RECENT)
    const beganMs = performance.now()
    await fleet.start(RECENT)
    await this.#untilAlive(step, [RECENT])
    await step.until(() => this.#whoLacks('countAlive', {}, this.#plan.standIns.length + fleet.running.length))
    if (what === 'a join') await this.#addLearners(step, [RECENT])
    await this.#untilListed(step, [RECENT])
    await step.until(() => fleet.ask(RECENT, 'put', { id: RECENT, name: what }))
    return { [what]: secondsSince(beganMs), [`processor for ${what}`]: (await fleet.ask<number>(RECENT, 'processorMs')) / 1000 }
  }

  /** Waits until no real node's work falls any more. Sessions that the joins have opened, for one, close only when they have been idle. */
  async settle(step: Step): Promise<Measurement> {
    const { restMs } = this.#plan
    await step.sleep(restMs)
    // This ends with the step at the latest.
    for (let before: Period | undefined; ;) {
      const now = await this.#during(step, () => step.sleep(restMs / 2))
      const isFalling = (id: string): boolean => now.used(id, 'processorMs') < SETTLED_RATIO * (before?.used(id, 'processorMs') ?? Infinity)
      if (!this.#fleet.running.some(isFalling)) return {}
      before = now
    }
  }

  async rest(step: Step): Promise<Measurement> {
    const fleet = this.#fleet
    const { gapMs, restMs } = this.#plan
    const rest = await this.#during(step, () => this.#gaps(step, Math.ceil(restMs / gapMs)))
    const bytes = new Map<string, number>()
    for (const id of fleet.running) bytes.set(id, await fleet.ask<number>(id, 'residentBytes'))
    this.#rest = rest
    return {
      ...byRole('processor at rest', rest, (id) => rest.used(id, 'processorMs') / rest.seconds),
      ...byRole('traffic at rest', rest, (id) => rest.used(id, 'sentBytes') / rest.seconds),
      ...byRole('memory', rest, (id) => (bytes.get(id) ?? Number.NaN) / 2 ** 20),
    }
  }

  changeRecords(step: Step): Promise<Measurement> {
    const wake = (at: number): Promise<void> => this.#fleet.askRack('wakeWorkload', this.#plan.standIns[at]?.id)
    const running = { prefix: STAND_IN, status: 'running' }
    return this.#repeat(step, 'a changed record', wake, () => this.#whoLacks('countWorkloads', running, this.#plan.newcomers.length))
  }

  changeClaims(step: Step): Promise<Measurement> {
    const fleet = this.#fleet
    const told = new Map<string | undefined, number>()
    const change = async (at: number): Promise<void> => {
      const id = this.#plan.standIns[at]?.id
      told.set(id, await fleet.askRack<number>('changeClaim', id))
    }
    return this.#repeat(step, 'a changed claim', change, async () => {
      for (const id of fleet.running)
        for (const [name, cpuMilli] of told)
          if ((await fleet.ask<FleetMember>(id, 'member', { id, name })).free?.cpuMilli !== cpuMilli)
            return `${id} lacked the claim of ${name}`
      return undefined
    })
  }

  /** Only one voter is told, so that the others hear of it in the way of their own build. */
  admit(step: Step): Promise<Measurement> {
    const { newcomers, standIns } = this.#plan
    const tell = (at: number): Promise<void> => this.#fleet.askRack('admit', { statement: newcomers[at]?.statement, to: VOTERS[0] })
    const count = standIns.length + newcomers.length + this.#fleet.running.length
    return this.#repeat(step, 'an admission', tell, () => this.#whoLacks('countAdmitted', {}, count))
  }

  /** A record changes before each scrape, so that no answer is left from the one before. */
  async scrape(step: Step): Promise<Measurement> {
    const fleet = this.#fleet
    const { gapMs, newcomers, standIns } = this.#plan
    const { leader } = await this.#leader(step)
    const scrapesMs: number[] = []
    await fleet.ask(leader, 'watchTurns')
    for (const { id } of standIns.slice(newcomers.length, 2 * newcomers.length)) {
      await fleet.askRack('wakeWorkload', id)
      scrapesMs.push(await fleet.ask<number>(leader, 'scrape'))
      await step.sleep(gapMs / 2)
    }
    return {
      "the leader's longest turn, with scrapes": await fleet.ask<number>(leader, 'longestTurnMs'),
      'processor for /metrics': quantileOf(scrapesMs, 0.5),
      'the answer of dwcp fleet': (await fleet.ask<number>(leader, 'fleetBytes')) / 2 ** 20,
    }
  }

  /** A copy is what the learner receives that does not run the class. */
  async addClass(step: Step): Promise<Measurement> {
    const busy = await this.#during(step, async () => {
      await this.#declare(step, 'next', this.#plan.programs.next)
      await this.#untilFollowed(step)
      await step.until(() => this.#fleet.ask(RECENT, 'put', { id: RECENT, name: 'a new class' }))
    })
    return {
      ...this.#costs('a new class', busy, 1),
      'copies of a new class that the leader sends':
        this.#aboveRest(busy, busy.leader, 'sentBytes') / this.#aboveRest(busy, RECENT, 'receivedBytes'),
    }
  }

  async killTenth(step: Step): Promise<Measurement> {
    const fleet = this.#fleet
    const [rack] = fleet.racks.slice(-1)
    const dead = (await rack?.ask<Pick<StandIn, 'id' | 'incarnation'>[]>({ method: 'versions' })) ?? []
    for (const id of fleet.running) await fleet.ask(id, 'watchDeaths')
    const { term } = await this.#leader(step)
    const beganMs = performance.now()
    await fleet.racks.pop()?.[Symbol.asyncDispose]()
    const count = Math.ceil(dead.length / ACCUSING_SECONDS)
    for (let from = 0; from < dead.length; from += count) {
      await step.sleep(1000)
      await fleet.askRack('accuse', { dead: dead.slice(from, from + count), from })
    }
    const ids = dead.map(({ id }) => id)
    await step.until(() => this.#whoLacks('countGone', { ids }, ids.length))
    const seconds = secondsSince(beganMs)
    const deaths = await Promise.all(fleet.running.map((id) => fleet.ask<Map<string, string>>(id, 'stopWatching')))
    return {
      'a tenth dies: all are noticed': seconds,
      'a tenth dies: elections': (await this.#leader(step)).term - term,
      'a tenth dies: false deaths': new Set(deaths.flatMap((each) => [...each.keys()])).difference(new Set(ids)).size,
    }
  }

  async killLeader(step: Step): Promise<Measurement> {
    return { "the leader dies: a learner's write commits": await this.#writeWithout(step, (await this.#leader(step)).leader) }
  }

  async killFeeder(step: Step): Promise<Measurement> {
    if (!this.#plan.hasFeeders) return {}
    const roles = await this.#learnerRoles(step)
    const [highest = EARLY] = [...nodesIn(roles, 'feeder of feeders'), ...nodesIn(roles, 'feeder')]
    return { "a feeder dies: a learner's write commits": await this.#writeWithout(step, highest) }
  }

  /** Kills a node, while the real learners that are left write. @returns the seconds until the slowest one's write is committed. */
  async #writeWithout(step: Step, victim: string): Promise<number> {
    const fleet = this.#fleet
    const writes = LEARNERS.filter((id) => id !== victim).map((id) => ({ id, name: `${id} without ${victim}` }))
    const beganMs = performance.now()
    await fleet.kill(victim)
    await Promise.all(writes.map((write) => step.until(() => fleet.ask(write.id, 'put', write), WRITE_RETRY_MS)))
    const seconds = secondsSince(beganMs)
    const { leader: id } = await this.#leader(step)
    for (const { name } of writes) if (!(await fleet.ask(id, 'has', { id, name }))) throw new Error(`the write of ${name} is lost`)
    return seconds
  }

  /** Waits until one real learner feeds the others, or their feeder. They change places if one lags, and may do so under a new leader. */
  async #learnerRoles(step: Step): Promise<Roles> {
    if (!this.#plan.hasFeeders) return new Map(LEARNERS.map((id) => [id, 'member']))
    const found = Promise.withResolvers<Roles>()
    await step.until(async () => {
      const statuses = await Promise.all(LEARNERS.map((id) => this.#fleet.ask<GroupStatus>(id, 'groupStatus')))
      const fedBy = (id: string): readonly string[] => LEARNERS.filter((_, at) => statuses[at]?.feeder === id)
      const roleOf = (id: string): Role =>
        fedBy(id).flatMap(fedBy).length > 0 ? 'feeder of feeders' : fedBy(id).length > 0 ? 'feeder' : 'member'
      if (LEARNERS.flatMap(fedBy).length === LEARNERS.length - 1) return found.resolve(new Map(LEARNERS.map((id) => [id, roleOf(id)])))
      const sources = statuses.map((one) => one.feeder ?? (one.leader ? 'no feeder' : 'nobody'))
      return `the real learners got the log from ${sources.join(' and ')}`
    })
    return found.promise
  }

  async #leader(step: Step): Promise<GroupStatus & { readonly leader: string }> {
    const fleet = this.#fleet
    const found = Promise.withResolvers<GroupStatus & { readonly leader: string }>()
    await step.until(async () => {
      for (const id of fleet.running.filter((one) => VOTERS.includes(one))) {
        const status = await fleet.ask<GroupStatus>(id, 'groupStatus')
        if (status.role === 'leader') return found.resolve({ ...status, leader: id })
      }
      return 'the group had no leader'
    })
    return found.promise
  }

  #addLearners(step: Step, learners: readonly string[]): Promise<void> {
    return step.until(async () => {
      const { leader: id } = await this.#leader(step)
      await this.#fleet.ask(id, 'addLearners', { id, learners })
    })
  }

  /** Waits until each stand-in has all that is committed now, or the stand-in that is its feeder has. */
  async #untilFollowed(step: Step): Promise<void> {
    const { commitIndex } = await this.#leader(step)
    const { standIns } = this.#plan
    await step.until(async () => {
      const ranges = (await this.#fleet.askRacks<Range[]>('following', commitIndex)).flat()
      const own = new Set(ranges.map(({ first }) => first))
      const shares = ranges.filter(({ first, last }) => first !== last)
      const behind = standIns.filter(({ id }) => !own.has(id) && !shares.some(({ first, last }) => first <= id && id <= last))
      return behind[0] && `${behind.length} of ${standIns.length} stand-ins lacked the log, such as ${behind[0].id}`
    })
  }

  async #declare(step: Step, name: string, program: Uint8Array): Promise<void> {
    const fleet = this.#fleet
    const specs = [{ kind: 'workload', name, program, replicas: 0, nodeLabels: WORKER, demand: { cpu: 0.001, memory: '16MiB' } }]
    await step.until(async () => {
      const { leader: id } = await this.#leader(step)
      await fleet.ask(id, 'apply', { id, specs })
    })
    await step.until(async () => {
      const spec = (await fleet.ask<SpecList>((await this.#leader(step)).leader, 'specs')).specs.find((one) => one.name === name)
      return spec?.state === 'running' ? undefined : `the class was ${spec?.state}: ${spec?.why}`
    })
    const count = await fleet.ask(EARLY, 'raise', { id: EARLY, name })
    if (count !== 1) throw new Error(`the new class has answered ${String(count)} to its first call`)
  }

  #untilAlive(step: Step, ids: readonly string[]): Promise<void> {
    const count = this.#plan.standIns.length + this.#fleet.running.length
    return this.#tellUntil(step, { method: 'announce', ids }, () => this.#whoLacks('countAlive', {}, count, ids))
  }

  #untilListed(step: Step, ids: readonly string[]): Promise<void> {
    const count = WORKLOADS_EACH * this.#plan.standIns.length
    return this.#tellUntil(step, { method: 'publish', ids }, () => this.#whoLacks('countWorkloads', { prefix: STAND_IN }, count, ids))
  }

  /** The stand-ins tell these nodes what they lack, as their neighbours would. */
  #tellUntil(
    step: Step,
    { ids, method }: { ids: readonly string[]; method: string },
    whyNot: () => Promise<string | undefined>,
  ): Promise<void> {
    let toldMs = Number.NEGATIVE_INFINITY
    return step.until(async () => {
      const why = await whyNot()
      if (why === undefined || performance.now() < toldMs + TELL_AGAIN_MS) return why
      await this.#fleet.askRacks(method, ids)
      toldMs = performance.now()
      return why
    })
  }

  /** Names the first node that does not count as many as it should. */
  async #whoLacks(method: string, argument: object, wanted: number, ids = this.#fleet.running): Promise<string | undefined> {
    for (const id of ids) {
      const count = await this.#fleet.ask<number>(id, method, { id, ...argument })
      if (count !== wanted) return `${method} on ${id} gave ${count}, and not ${wanted}`
    }
    return undefined
  }

  /** Makes a change several times, and gives the cost of one. */
  async #repeat(
    step: Step,
    what: string,
    change: (at: number) => Promise<void>,
    whyNot: () => Promise<string | undefined>,
  ): Promise<Measurement> {
    const times = this.#plan.newcomers.length
    const busy = await this.#during(step, () => this.#gaps(step, times, change), whyNot)
    const medians = byRole(`median processor for ${what}`, busy, (id) => this.#aboveRest(busy, id, 'medianMs') / times)
    return { ...this.#costs(what, busy, times), ...medians }
  }

  /** Lets so many gaps pass, each of which begins with a change if there is one. */
  async #gaps(step: Step, count: number, change?: (at: number) => Promise<void>): Promise<Rates> {
    const rates = new Map<string, number[]>()
    let before = await this.#fleet.usage()
    for (let at = 0; at < count; at++) {
      const beganMs = performance.now()
      await Promise.all([change?.(at), step.sleep(this.#plan.gapMs)])
      const after = await this.#fleet.usage()
      for (const [id, { processorMs }] of after)
        rates.getOrInsert(id, []).push((processorMs - (before.get(id)?.processorMs ?? Number.NaN)) / secondsSince(beganMs))
      before = after
    }
    return rates
  }

  /** The period lasts until `whyNot` gives no reason. The last look of that, which may list the whole fleet, is not part of it. */
  async #during(step: Step, work: () => Promise<Rates | void>, whyNot?: () => Promise<string | undefined>): Promise<Period> {
    const { leader, term } = await this.#leader(step)
    const learners = await this.#learnerRoles(step)
    const before = await this.#fleet.usage()
    const beganMs = performance.now()
    const rates = await work()
    let after = before
    let seconds = 0
    await step.until(async () => {
      after = await this.#fleet.usage()
      seconds = secondsSince(beganMs)
      return whyNot?.()
    })
    if ((await this.#leader(step)).term !== term) step.giveUp('the group has had an election, so no node was its leader throughout')
    const roles = new Map(isDeepStrictEqual(await this.#learnerRoles(step), learners) ? learners : [])
    for (const id of VOTERS) roles.set(id, id === leader ? 'leader' : 'voter')
    const used: Period['used'] = (id, cost) =>
      cost === 'medianMs'
        ? seconds * quantileOf(rates?.get(id) ?? [], 0.5)
        : (after.get(id)?.[cost] ?? Number.NaN) - (before.get(id)?.[cost] ?? Number.NaN)
    return { leader, roles, seconds, used }
  }

  #costs(what: string, busy: Period, times: number): Measurement {
    return {
      ...byRole(`processor for ${what}`, busy, (id) => this.#aboveRest(busy, id, 'processorMs') / times),
      ...byRole(`traffic for ${what}`, busy, (id) => this.#aboveRest(busy, id, 'sentBytes') / times / 1024),
    }
  }

  /** If the nodes have changed their roles since the rest, each is compared with the one that had its role then. */
  #aboveRest(busy: Period, id: string, cost: Cost): number {
    const rest = this.#rest
    if (rest === undefined) throw new Error('the cost at rest must be measured first')
    const role = busy.roles.get(id)
    const [alike = id] = rest.roles.get(id) === role ? [] : nodesIn(rest.roles, role)
    return busy.used(id, cost) - (busy.seconds / rest.seconds) * rest.used(alike, cost)
  }
}

const secondsSince = (beganMs: number): number => (performance.now() - beganMs) / 1000

const nodesIn = (roles: Roles, role: Role | undefined): readonly string[] => [...roles.keys()].filter((id) => roles.get(id) === role)

/** Where several nodes have a role, its figure is their median. */
function byRole(figure: string, { roles }: Period, ofNode: (id: string) => number): Measurement {
  const taken = ROLES.filter((role) => nodesIn(roles, role).length > 0)
  return Object.fromEntries(taken.map((role) => [`${figure}: ${role}`, quantileOf(nodesIn(roles, role).map(ofNode), 0.5)]))
}
