import { createWorld, SeededRandom, weather } from '@dwcp/sim'
import { votersOnly } from '../../src/pbft/data/configuration.ts'
import { PBFT_DEFAULTS } from '../../src/pbft/options.ts'
import { Signatures } from '../../src/pbft/signatures.ts'
import { configurationFrom } from '../../src/raft/configuration.ts'
import { ATTACKS_BY_REQUESTS } from './attacks-by-requests.ts'
import { ATTACKS_ON_ORDER } from './attacks-on-order.ts'
import { ATTACKS_ON_VIEWS } from './attacks-on-views.ts'
import { Checker, ensure } from './checker.ts'
import { Faults, type PbftWorld } from './faults.ts'
import { cryptography, keyNamed } from './keys.ts'
import { type Attack, Liar, type Plot } from './liar.ts'
import { type Group, MESSAGE_BYTES, Member, type MemberNode } from './member.ts'

export const ATTACKS: readonly Attack[] = [...ATTACKS_ON_ORDER, ...ATTACKS_ON_VIEWS, ...ATTACKS_BY_REQUESTS]

const TIMEOUT_MS = 500
/** How long the group may take to answer again. Faults may have doubled the timeout six times, and f primaries in a row may lie. */
const LIVE_MS = 300 * TIMEOUT_MS
/** A primary may let the log's time lag by 10 s before it is at fault. */
const REPLACED_MS = 10_000
const EVENTS_MAX = 2_000_000

/** What is left out is drawn from the seed. */
export interface Plan {
  readonly members?: number
  /** The name of an attack, or `none`. */
  readonly attack?: string | undefined
  /** Whether the liars are the only fault. */
  readonly isFair?: boolean | undefined
  /** Whether f + 1 members lie. Then only what the others execute is checked. */
  readonly hasTooManyLiars?: boolean
  /** Whether the run ends with a check that doubled timeouts come down. */
  readonly probesTimeouts?: boolean
  readonly print?: (line: string) => void
}

export interface Course {
  readonly attack: string
  readonly lies: number
  readonly entries: number
  readonly batches: number
  readonly views: number
  readonly restores: number
}

/** Simulates one epoch with liars and faults. @throws if the honest members break a promise. */
export function simulate(seed: number, plan: Plan = {}): Course {
  const simulation = new Simulation(seed, plan)
  simulation.storm()
  simulation.recover()
  if (plan.probesTimeouts) simulation.probeTimeouts()
  return simulation.course
}

class Simulation {
  readonly #world: PbftWorld
  readonly #group: Group
  readonly #checker: Checker
  readonly #faults: Faults
  readonly #plot: Plot | undefined
  readonly #isFair: boolean
  readonly #names: readonly string[]
  readonly #honest = new Map<string, Member>()
  /** The honest members that talk to the second twin of each liar. */
  #secondSide: readonly string[] = []

  constructor(seed: number, plan: Plan) {
    const random = new SeededRandom(seed).stream('plan')
    const size = random.pick([4, 4, 4, 4, 5, 7]) ?? 4
    const members = Array.from({ length: plan.members ?? size }, (_, at) => `m${at + 1}`)
    const drawn = random.chance(0.12) ? undefined : random.pick(ATTACKS)
    const attack = plan.attack === undefined ? drawn : ATTACKS.find(({ name }) => name === plan.attack)
    if (!attack && (plan.attack ?? 'none') !== 'none') throw new RangeError(`there is no attack "${plan.attack}"`)
    const isFair = plan.isFair ?? (random.chance(0.25) && !attack?.needsFaults)
    const faulty = Math.floor((members.length - 1) / 3) + Number(plan.hasTooManyLiars ?? false)
    const hasUnlucky = !isFair && (!attack || faulty > 1) && !plan.hasTooManyLiars && random.chance(0.6)
    const count = attack ? faulty - Number(hasUnlucky) : 0
    const seat = { first: 0, second: 1, last: members.length - count }[attack?.seats ?? 'last']
    const liars = members.slice(seat, seat + count)
    const honest = members.filter((member) => !liars.includes(member))
    const unlucky = hasUnlucky ? random.pick(honest) : undefined
    const { disk, ...rest } = weather(seed)
    const conditions = isFair ? {} : { ...rest, disk: { ...disk, syncFailureRatio: 0 } }
    const world: PbftWorld = createWorld({ seed, tickMs: 20, keptLines: 30, ...conditions, ...(plan.print && { print: plan.print }) })
    const configuration = { members, keys: members, operators: ['operator'], snapshotEntries: 1 + random.below(80) }
    this.#world = world
    this.#names = members
    this.#isFair = isFair
    this.#faults = new Faults(world)
    this.#checker = new Checker({ members, liars, unlucky, checksVotes: !plan.hasTooManyLiars }, () => world.nowMs)
    this.#checker.isFair = isFair && !plan.hasTooManyLiars
    this.#plot = attack && { attack, keys: new Map(liars.map((liar) => [liar, keyNamed(liar)])), signed: new Map(), lies: 0 }
    const sizes = {
      batchBytes: random.pick([200, 1000, 20_000]) ?? 0,
      commandsPerSignature: 1 + random.below(8),
      messageBytes: MESSAGE_BYTES,
    }
    this.#group = {
      signatures: new Signatures({ cluster: 'cluster', group: 'group', epoch: 1 }, configuration, cryptography),
      options: { ...PBFT_DEFAULTS, electionTimeoutMs: TIMEOUT_MS, ...sizes },
      loadRatio: (0.3 + 1.5 * random.unit()) / members.length,
      carry: (node, to, wire) => {
        if (('bytes' in wire && wire.bytes.length > MESSAGE_BYTES) || this.#faults.isLost(node.id, to, wire)) return
        const receiver = attack?.hasTwins ? this.#route(node.id, to) : to
        if (receiver) node.send(receiver, wire)
      },
    }
    for (const id of members) {
      const node = this.#add(id, id)
      if (id === unlucky) this.#faults.damage(node, TIMEOUT_MS * (2 + 6 * random.unit()))
      if (attack?.hasTwins && liars.includes(id)) this.#add(id, `${id}'`)
    }
    if (attack?.hasTwins) this.#shuffleSides(honest)
    if (isFair) return
    if (attack?.needsFaults || random.chance(0.6)) this.#faults.muteAtRandom(members, TIMEOUT_MS)
    if (random.chance(0.4)) this.#faults.isolate(random.pick(honest) ?? '', 2 * TIMEOUT_MS * random.unit(), 10 * TIMEOUT_MS * random.unit())
  }

  get course(): Course {
    const { appliedIndex, batches, restores, view } = this.#checker
    return { attack: this.#plot?.attack.name ?? 'none', lies: this.#plot?.lies ?? 0, entries: appliedIndex, batches, views: view, restores }
  }

  /** Runs with faults, and goes on until the attack has had its chance. */
  storm(): void {
    this.#runUntil(10 * TIMEOUT_MS)
    if (this.#plot?.lies === 0) this.#runUntil(LIVE_MS, () => this.#plot?.lies !== 0)
  }

  /** The faults end, and the liars go on. */
  recover(): void {
    const checker = this.#checker
    const { attack, keys } = this.#plot ?? {}
    this.#faults.cease()
    this.#world.calm()
    const members = [...this.#honest.values()]
    const voters = members.filter(({ core }) => core.hasKey).map((member) => ({ member, ...member.answered }))
    this.#await('not every honest member gets answers', () =>
      voters.every(({ commands, member: { answered }, reads }) => answered.commands > commands && answered.reads > reads),
    )
    if (attack?.outcome === 'replaced' || (attack?.outcome === 'found slow' && this.#isFair))
      this.#await(
        'the liar stays primary',
        () => !keys?.has(this.#names[checker.view % this.#names.length] ?? ''),
        this.#isFair ? (attack.outcome === 'replaced' ? REPLACED_MS : 0) : LIVE_MS,
      )
    if (attack?.outcome === 'evidence' && this.#isFair)
      this.#await('not all have evidence', () => members.every(({ core }) => core.evidence.length > 0), TIMEOUT_MS)
    this.#group.loadRatio = 0
    const { appliedIndex } = checker
    this.#await('not every honest member gets the log', () => members.every((member) => member.appliedIndex >= appliedIndex))
    this.#await('the clocks stay apart', () => {
      const times = members.map(({ id }) => checker.statuses.get(id)?.timeMs ?? 0)
      return Math.max(...times) - Math.min(...times) < 1500
    })
  }

  /** Lets some views fail, waits, and then measures how long a primary gets whose proposals do not arrive. */
  probeTimeouts(): void {
    const measure = (): number => {
      const { nowMs } = this.#world
      const { view } = this.#checker
      this.#group.loadRatio = 0.1
      this.#faults.mute(['pre-prepare'], this.#names)
      this.#await('the view does not change', () => this.#checker.view > view)
      return this.#world.nowMs - nowMs
    }
    this.#checker.isFair = false
    const waitsMs = [measure(), measure(), measure(), measure()]
    ensure(Math.max(...waitsMs) > 3 * TIMEOUT_MS, () => `the timeout does not grow: views fail after ${waitsMs.join(', ')} ms`)
    this.#faults.cease()
    this.#group.loadRatio = 0
    this.#runUntil(180 * TIMEOUT_MS)
    const waitMs = measure()
    ensure(waitMs < 2 * TIMEOUT_MS, () => `the timeout stays at ${waitMs} ms`)
  }

  #add(id: string, nodeId: string): MemberNode {
    const plot = this.#plot?.keys.has(id) ? this.#plot : undefined
    const first = { mark: { index: 0, term: 0, configuration: configurationFrom(votersOnly(this.#names)) }, state: '', timeMs: 0 }
    const boot = (node: MemberNode): Member => {
      if (plot) return new Liar(node, this.#group, { id, key: keyNamed(id), first, checker: undefined }, plot)
      const damaged = this.#faults.damaged?.id === id ? this.#faults.damaged : undefined
      const key = keyNamed(damaged ? `new ${id}` : id)
      const member = new Member(node, this.#group, {
        id,
        key,
        first: damaged?.hasFirstState === false ? undefined : first,
        checker: this.#checker,
      })
      this.#honest.set(id, member)
      return member
    }
    return this.#world.add(nodeId, boot, { isExposed: !plot })
  }

  /** A twin talks only to its own side. Honest members reach each other. */
  #route(from: string, to: string): string | undefined {
    const isSecond = from.endsWith("'") || this.#secondSide.includes(from)
    if (!this.#honest.has(to)) return isSecond ? `${to}'` : to
    return this.#honest.has(from) || isSecond === this.#secondSide.includes(to) ? to : undefined
  }

  #shuffleSides(honest: readonly string[]): void {
    const { random } = this.#world
    this.#secondSide = honest.filter(() => random.chance(0.5))
    this.#world.after(4 * TIMEOUT_MS * random.unit(), () => this.#shuffleSides(honest))
  }

  #runUntil(forMs: number, until: () => boolean = () => false): boolean {
    return until() || this.#world.run({ events: EVENTS_MAX, forMs, until })
  }

  #await(failure: string, until: () => boolean, forMs = LIVE_MS): void {
    ensure(this.#runUntil(forMs, until), () => {
      const statuses = [...this.#checker.statuses].map(([id, status]) => `${id} ${JSON.stringify(status)}`)
      return `Seed ${this.#world.seed}: ${failure} after all faults have ended\n${statuses.join('\n')}`
    })
  }
}
