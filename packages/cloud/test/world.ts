import { type AuditEntry, type LoopState, type ObservedNode, type ObservedWorkload, plan, type Spec, type StoredSpec } from '@dwcp/control'
import type { Clock, MachineProvider } from '@dwcp/interface'
import { SeededRandom } from '@dwcp/sim'
import { expect } from 'vitest'
import type { Order } from '../src/index.ts'
import { Renter } from '../src/renter.ts'

interface Machine {
  readonly id: string
  readonly name: string
  readonly order: Order | undefined
  readonly listedMs: number
  readonly bootedMs: number
  readonly hasFailed?: boolean
  goneMs?: number
}

const STEP_MS = 5000
const NEVER = Number.POSITIVE_INFINITY
const flush = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/**
 * A group, its store and a cloud in simulated time, around the real renter and the real planner of workloads. The cloud is as bad as moto
 * and a real one together: it ignores a repeated token, and its calls and lists lag.
 */
export class World {
  readonly machines: Machine[] = []
  readonly workloads: Map<string, ObservedWorkload> = new Map()
  readonly records: AuditEntry[] = []
  readonly members: Set<string> = new Set(['a'])
  readonly revoked: Set<string> = new Set()
  readonly random: SeededRandom
  /** How often a write or a call kills the renter, an answer is lost, a call is refused, and a machine never boots. */
  faults: Record<'kill' | 'lose' | 'refuse' | 'hang', number> = { kill: 0, lose: 0, refuse: 0, hang: 0 }
  /** Whether the copies on a draining node stay where they are. */
  areCopiesStuck = false
  isPaused = false
  /** The types that the cloud refuses, and those that it lists as failed. */
  readonly soldOut: Map<string, 'refused' | 'failed'> = new Map()
  kills = 0
  snapshots: readonly { readonly workload: string; readonly node: string }[] = []
  nowMs = 0
  readonly #store = new Map<string, { value: unknown; revision: number }>()
  readonly #broken: unknown[] = []
  #timers: { atMs: number; run: () => void }[] = []
  #renters: { renter: Renter; closing: AbortController }[] = []
  #version = 0
  #since: ReadonlyMap<string, number> = new Map()

  readonly #clock: Clock = {
    nowMs: () => this.nowMs,
    monotonicMs: () => this.nowMs,
    after: (delayMs, run) => {
      const timer = { atMs: this.nowMs + delayMs, run }
      this.#timers.push(timer)
      return { [Symbol.dispose]: () => void (this.#timers = this.#timers.filter((one) => one !== timer)) }
    },
  }

  constructor(seed = 1, renters = 1) {
    this.random = new SeededRandom(seed)
    this.#renters = Array.from({ length: renters }, () => this.#startRenter())
  }

  get running(): readonly Machine[] {
    return this.machines.filter(({ goneMs }) => goneMs === undefined)
  }

  get decisions(): readonly string[] {
    return this.records.map(({ error, what }) => `${what}${error === undefined ? '' : ' failed'}`)
  }

  apply(...specs: readonly Spec<string>[]): void {
    for (const spec of specs) this.#store.set(`specs/${spec.kind}/${spec.name}`, { value: { spec }, revision: ++this.#version })
  }

  delete(kind: string, name: string): void {
    this.#store.delete(`specs/${kind}/${name}`)
    this.#version++
    if (kind === 'workload') this.workloads.delete(name)
  }

  note<Note>(key: string, absent?: Note): Note | undefined {
    return (this.#store.get(key)?.value as Note | undefined) ?? absent
  }

  addStranger(name: string): void {
    this.machines.push({ id: `i-${name}`, name, order: undefined, listedMs: 0, bootedMs: NEVER })
  }

  async run(forMs: number): Promise<void> {
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs;) {
      this.nowMs += STEP_MS
      const due = this.#timers.filter(({ atMs }) => atMs <= this.nowMs)
      this.#timers = this.#timers.filter((timer) => !due.includes(timer))
      for (const { run } of due) run()
      this.#runGroup()
      this.#renters = this.#renters.map((one) => (one.closing.signal.aborted ? this.#startRenter() : one))
      for (const { renter, closing } of this.#renters) renter.round().catch((error) => closing.signal.aborted || this.#broken.push(error))
      await flush()
      if (this.#broken.length > 0) throw this.#broken[0]
    }
  }

  state(): LoopState {
    const version = this.#version
    const under = (prefix: string): [string, { value: unknown; revision: number }][] =>
      [...this.#store].filter(([key]) => key.startsWith(prefix))
    return {
      specs: under('specs/').map(([, { revision, value }]) => ({ ...(value as StoredSpec), revision })),
      observed: {
        nodes: [...this.members].map((id) => this.#node(id)),
        workloads: new Map(this.workloads),
        snapshots: this.snapshots,
        mayChangeVoters: true,
      },
      memos: new Map(),
      isPaused: this.isPaused,
      notes: (prefix) => new Map(under(prefix).map(([key, { value }]) => [key.slice(prefix.length), value])),
      write: async (entries, notes) => {
        if (version !== this.#version) return false
        this.#version++
        this.records.push(...entries)
        for (const [key, value] of Object.entries(notes))
          if (value === undefined) this.#store.delete(key)
          else this.#store.set(key, { value: JSON.parse(JSON.stringify(value)), revision: this.#version })
        return true
      },
    }
  }

  #node(id: string): ObservedNode {
    const { labels = {}, machine: { cpu } = { cpu: 1 } } = this.machines.find(({ name }) => name === id)?.order ?? {}
    const state = id === 'a' || this.running.some(({ name }) => name === id) ? 'alive' : 'gone'
    return { id, state, isVoter: id === 'a', capacity: { cpuMilli: 1000 * cpu, memoryBytes: 2 ** 30 }, labels, kinds: ['wasm'] }
  }

  #holds(name: string): boolean {
    return [...this.workloads.values()].some(({ keepers, node }) => node === name || keepers?.includes(name))
  }

  /** What the leader of the group, the loop and the keepers do. */
  #runGroup(): void {
    for (const { bootedMs, goneMs, name } of this.machines) {
      const state = this.note<Order>(`machines/${name}`)?.state
      if (state === 'ordered' && goneMs === undefined && bootedMs <= this.nowMs) this.members.add(name)
      if (state === 'ending' && !this.#holds(name)) this.members.delete(name)
    }
    const { observed, specs } = this.state()
    const made = plan(specs, observed, { memos: new Map(), busy: new Map(), since: this.#since }, this.nowMs)
    this.#since = made.since
    const specOf = (name: string): Spec<string> | undefined => this.note<StoredSpec>(`specs/workload/${name}`)?.spec
    for (const { node, subject } of made.actions) {
      const { demand, durable = true } = specOf(subject) as { demand: { cpu: number }; durable?: boolean }
      const report = { condition: 'running', demand: { cpuMilli: 1000 * demand.cpu, memoryBytes: 0 } } as const
      const keepers = durable ? [...new Set([node, ...(this.workloads.get(subject)?.keepers ?? [])])] : undefined
      this.workloads.set(subject, { node, epoch: 1, keepers, report })
    }
    const isFit = ({ id, state }: ObservedNode): boolean =>
      state === 'alive' && !this.note<{ spec: { drain?: boolean } }>(`specs/node/${id}`)?.spec.drain
    const fit = observed.nodes.filter(isFit).map(({ id }) => id)
    for (const [name, seen] of this.workloads) {
      if (seen.keepers === undefined || this.areCopiesStuck || this.random.chance(0.5)) continue
      const { replicas = 0 } = specOf(name) as { replicas?: number }
      const staying = seen.keepers.filter((id) => fit.includes(id))
      this.workloads.set(name, { ...seen, keepers: [...new Set([seen.node, ...staying, ...fit.toReversed()])].slice(0, replicas + 1) })
    }
  }

  #check(invariant: () => void): void {
    try {
      invariant()
    } catch (error) {
      this.#broken.push(error)
    }
  }

  #startRenter(): { renter: Renter; closing: AbortController } {
    const closing = new AbortController()
    const mayDie = (): void => {
      closing.signal.throwIfAborted()
      if (!this.random.chance(this.faults.kill)) return
      this.kills++
      closing.abort()
      closing.signal.throwIfAborted()
    }
    /** The renter may die before the effect, or between the effect and its answer. */
    const step = async <T>(effect: () => T | Promise<T>): Promise<T> => {
      mayDie()
      const result = await effect()
      mayDie()
      return result
    }
    const call = <T>(effect: () => T): Promise<T> =>
      step(async () => {
        if (this.random.chance(this.faults.refuse)) throw new Error(`no capacity for dwcp-join-1.${'x'.repeat(86)}`)
        const landed = new Promise<T>((resolve) => this.#clock.after(this.random.below(10_000), () => resolve(effect())))
        if (this.random.chance(this.faults.lose)) throw new Error('the connection was reset')
        return landed
      })
    const provider: MachineProvider = {
      list: async () => this.machines.filter(({ goneMs = NEVER, listedMs }) => listedMs <= this.nowMs && this.nowMs < goneMs + 5000),
      create: async ({ isSpot, name, type, userData }) => {
        const lack = this.soldOut.get(isSpot ? `spot ${type}` : type)
        if (lack === 'refused') throw new Error(`no ${type} is left`)
        return call(() => this.#create(name, JSON.parse(userData), lack === 'failed'))
      },
      destroy: (id) => call(() => this.#destroy(id)),
    }
    const renter = new Renter({
      self: 'a',
      clock: this.#clock,
      closing: closing.signal,
      newName: (pool) => `${pool}-${this.random.uint32()}`,
      state: () => {
        const state = this.state()
        return {
          ...state,
          write: (entries, notes) => (entries.length > 0 ? step(() => state.write(entries, notes)) : state.write(entries, notes)),
        }
      },
      record: async (entry) => void this.records.push(entry),
      provider: () => provider,
      userData: (_name, order) => step(() => JSON.stringify(order)),
      revoke: (name) => step(() => void this.revoked.add(name)),
      isInUse: async (name) => this.#holds(name),
      bury: async (name) => {
        const owned = [...this.workloads].filter(([, { node }]) => node === name)
        if (owned.some(([, { keepers }]) => keepers?.length === 1)) throw new Error('it could be lost for good')
        for (const [workload] of owned) this.workloads.delete(workload)
      },
    })
    return { renter, closing }
  }

  #create(name: string, order: Order, hasFailed: boolean): Machine {
    const bootedMs = this.random.chance(this.faults.hang) || hasFailed ? NEVER : this.nowMs + 20_000 + this.random.below(40_000)
    const machine = { id: `i-${this.machines.length}`, name, order, listedMs: this.nowMs + this.random.below(15_000), bootedMs, hasFailed }
    this.#check(() => {
      expect(this.note(`machines/${name}`), 'a machine without a recorded order').toBeDefined()
      expect(
        this.machines.filter((one) => one.name === name),
        'a doubled machine',
      ).toEqual([])
      const { nodes = NEVER, usdPerHour = NEVER } =
        this.note<{ spec: { limits: Record<string, number> } }>(`specs/pool/${order.pool}`)?.spec.limits ?? {}
      const all = [...this.running, machine].flatMap((one) => (one.order?.pool === order.pool ? [one.order.machine.usdPerHour] : []))
      expect(all.length).toBeLessThanOrEqual(nodes)
      expect(all.reduce((sum, usd) => sum + usd)).toBeLessThanOrEqual(usdPerHour + 1e-9)
    })
    this.machines.push(machine)
    return machine
  }

  #destroy(id: string): void {
    const machine = this.machines.find((one) => one.id === id) as Machine
    this.#check(() => {
      const { name, order } = machine
      expect({
        isOurs: order !== undefined,
        holds: this.#holds(name),
        isMember: this.members.has(name),
        isRevoked: this.revoked.has(name),
      }).toEqual({
        isOurs: true,
        holds: false,
        isMember: false,
        isRevoked: true,
      })
    })
    machine.goneMs ??= this.nowMs
  }
}
