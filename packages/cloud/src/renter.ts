import { isDeepStrictEqual } from 'node:util'
import { LinkedAbort, messageOf, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import type { AuditEntry, LoopState, PoolSite, PoolSpec } from '@dwcp/control'
import type { Clock, MachineProvider } from '@dwcp/interface'
import { cloudError } from './errors.js'
import { billsIn, nextBill } from './plan/bill.js'
import { planPools } from './plan/plan-pools.js'
import type { Listing, PoolAction, PoolsView } from './plan/plan-types.js'
import { backoffsIn, type Order, ordersIn, placeOf, usdPerHourOf } from './plan/records.js'

/** What a renter needs of its member. */
export interface RenterParts {
  readonly self: string
  readonly clock: Clock
  readonly closing: AbortSignal
  readonly newName: (pool: string) => string
  readonly state: () => LoopState
  readonly record: (entry: AuditEntry) => Promise<void>
  readonly provider: (site: PoolSite) => MachineProvider | Promise<MachineProvider>
  /** Makes a join token, and the cloud-init data around it. */
  readonly userData: (name: string, order: Order) => Promise<string>
  readonly revoke: (name: string) => Promise<void>
  readonly bury: (name: string, signal: AbortSignal) => Promise<unknown>
  /** Asks the group, and not what this member happens to know, whether a node has a workload or a copy. */
  readonly isInUse: (name: string) => Promise<boolean>
}

const LIST_MS = { steady: 30_000, changing: 2000 }
const CALL_MS = 300_000
const RETRY_MS = 10_000
/** These need no new record, and are repeated until they have their effect. */
const UNRECORDED: readonly PoolAction['action'][] = ['bury', 'destroy']

/**
 * Carries out the plans for the pools. It records each decision before it acts, on condition that nothing was written since it read the
 * state. So two renters never act on the same decision, and a new one needs nothing but the store and the providers' lists.
 */
export class Renter {
  readonly #parts: RenterParts
  readonly #listings = new Map<string, Listing>()
  /** The calls under way and the last failures, by the machine or the place that they are about. */
  readonly #calls = new Map<string, Promise<void>>()
  readonly #errors = new Map<string, string>()
  readonly #destroyed = new Set<string>()
  #since: PoolsView['since'] = new Map()

  constructor(parts: RenterParts) {
    this.#parts = parts
  }

  async round(): Promise<void> {
    const { clock, newName, revoke, self } = this.#parts
    const state = this.#parts.state()
    const nowMs = clock.nowMs()
    const renter = state.notes('renter').get('')
    const hasWork = ['specs/pool/', 'machines/', 'pools/'].some((prefix) => state.notes(prefix).size > 0)
    if (!hasWork || state.isPaused || renter !== self) {
      this.#since = new Map()
      if (hasWork && renter !== self && !state.observed.nodes.some((node) => node.id === renter && node.state !== 'gone'))
        await state.write([], { renter: self })
      return
    }
    const orders = ordersIn(state)
    // A call may fail although it has made the machine, as when its answer is lost.
    for (const [name, order] of orders) if (order.state === 'joined') this.#errors.delete(name)
    const pools = state.specs.flatMap(({ spec }) => (spec.kind === 'pool' ? [spec] : []))
    this.#listWhereDue(pools, [...orders.values()], nowMs)
    const { memos, observed, specs } = state
    const calls = { listings: this.#listings, busy: new Set(this.#calls.keys()), destroyed: this.#destroyed }
    const view = { specs, observed, memos, orders, backoffs: backoffsIn(state), ...calls, since: this.#since, newName }
    const { actions, obstacles, since } = planPools(view, nowMs)
    this.#since = since
    const recorded = actions.filter(({ action }) => !UNRECORDED.includes(action))
    const notes = Object.fromEntries([
      ...recorded.flatMap((action) => [...writesOf(action)]),
      ...this.#reports(state, pools, obstacles, nowMs),
    ])
    // The token may have been used since the machine was destroyed.
    for (const { action, name } of actions) if (action === 'close') await revoke(name)
    const entries = recorded.filter(({ action }) => action !== 'see').map(entryOf)
    if (Object.keys(notes).length > 0 && !(await state.write(entries, notes))) return
    for (const action of actions) this.#carryOut(action)
  }

  /** Resolves when no call is under way. */
  async settled(): Promise<void> {
    await Promise.all(this.#calls.values())
  }

  #carryOut(decision: PoolAction): void {
    const { bury, isInUse, provider, revoke, userData } = this.#parts
    const { action, name, order } = decision
    const { machine, site } = order
    const call = (work: (signal: AbortSignal) => Promise<unknown>): void => this.#call(name, entryOf(decision), work)
    if (action === 'close') for (const known of [this.#errors, this.#destroyed]) known.delete(name)
    else if (action === 'bury') call((signal) => bury(name, signal))
    else if (action === 'order' || action === 'order again')
      call(async (signal) => {
        const wanted = { name, type: machine.type, isSpot: machine.spot === true, userData: await userData(name, order) }
        const opened = await provider(site)
        signal.throwIfAborted()
        await opened.create(wanted, signal)
      })
    else if (action === 'destroy')
      call(async (signal) => {
        const machines = this.#listings.get(placeOf(site))?.machines?.filter((one) => one.name === name) ?? []
        if (await isInUse(name)) throw cloudError('ERR_CLOUD_IN_USE', 'it still has a workload or a copy')
        await revoke(name)
        for (const { id } of machines) await (await provider(site)).destroy(id, signal)
        if (machines.length > 0) this.#destroyed.add(name)
        await this.#list(site, signal)
      })
  }

  #listWhereDue(pools: readonly PoolSpec[], orders: readonly Order[], nowMs: number): void {
    const sites = [
      ...pools.map((site) => ({ site, isSteady: true })),
      ...orders.map(({ site, state, wasListed }) => ({ site, isSteady: state === 'joined' && wasListed })),
    ]
    for (const { isSteady, site } of sites) {
      const ageMs = Math.abs(nowMs - (this.#listings.get(placeOf(site))?.atMs ?? Number.POSITIVE_INFINITY))
      if (ageMs >= LIST_MS[isSteady ? 'steady' : 'changing'])
        this.#call(placeOf(site), { who: 'loop', what: 'list machines', subject: placeOf(site) }, (signal) => this.#list(site, signal))
    }
  }

  async #list(site: PoolSite, signal: AbortSignal): Promise<void> {
    const place = placeOf(site)
    const atMs = this.#parts.clock.nowMs()
    const former = this.#listings.get(place)
    let listing: Listing = { atMs }
    try {
      listing = { atMs, machines: await unlessAborted(signal, (await this.#parts.provider(site)).list(signal)) }
    } finally {
      const latest = this.#listings.get(place)
      if (latest === former || (latest?.atMs ?? 0) <= atMs) this.#listings.set(place, listing)
    }
  }

  /** Runs in the background. After a failure its subject stays busy for a while. */
  #call(subject: string, entry: AuditEntry, work: (signal: AbortSignal) => Promise<unknown>): void {
    const { clock, closing, record } = this.#parts
    const run = async (): Promise<void> => {
      using late = new LinkedAbort(closing).abortAfter(clock, CALL_MS, () =>
        cloudError('ERR_CLOUD_PROVIDER', 'no answer came for 5 minutes'),
      )
      try {
        await unlessAborted(late.signal, work(late.signal))
        this.#errors.delete(subject)
      } catch (thrown) {
        // The error of an SDK has the whole request with its credentials, and even its message may repeat the token.
        const error = messageOf(thrown)
          .replaceAll(/[\w+/=-]{80,}/g, '…')
          .slice(0, 400)
        if (!closing.aborted && !this.#errors.has(subject)) await record({ ...entry, why: undefined, error })
        this.#errors.set(subject, `${entry.what} ${subject} has failed: ${error}`)
        await sleepUntilAborted(clock, RETRY_MS, closing)
      }
    }
    const forget = (): unknown => this.#calls.delete(subject)
    if (!this.#calls.has(subject)) this.#calls.set(subject, run().finally(forget))
  }

  /** The states and the bills of the pools, as far as they differ from what is written. */
  *#reports(
    state: LoopState,
    pools: readonly PoolSpec[],
    obstacles: ReadonlyMap<string, string>,
    nowMs: number,
  ): Generator<readonly [string, unknown]> {
    const orders = ordersIn(state)
    const written = state.notes('pools/')
    const bills = billsIn(state)
    for (const name of new Set([...pools.map((pool) => pool.name), ...written.keys()])) {
      const pool = pools.find((one) => one.name === name)
      const own = [...orders].filter(([, order]) => order.pool === name)
      const place = pool === undefined ? '' : placeOf(pool)
      const { machines } = this.#listings.get(place) ?? {}
      const strangers = machines?.filter((one) => !orders.has(one.name)).map(({ id }) => id) ?? []
      const problems = [
        ...[place, ...own.map(([machine]) => machine)].map((subject) => this.#errors.get(subject)),
        obstacles.get(name),
        strangers.length > 0 && `these have the cluster's tag but no record, and are left alone: ${strangers.slice(0, 10).join(', ')}`,
      ].filter(Boolean)
      const usdPerHour = Number(usdPerHourOf(own.map(([, order]) => order)).toFixed(4))
      const use = `${own.length} of ${pool?.limits.nodes ?? 0} machines, for $${usdPerHour} an hour`
      const report = {
        state: problems.length > 0 ? 'degraded' : machines ? 'declared' : 'waiting',
        why: [use, ...problems.slice(0, 3)].join('; '),
      }
      const bill = nextBill(state, own, bills.get(name), nowMs)
      if (bill !== undefined) yield [`bills/${name}`, bill]
      if (pool === undefined && own.length === 0) yield* [`pools/${name}`, `backoffs/${name}`].map((key) => [key, undefined] as const)
      else if (!isDeepStrictEqual(report, written.get(name))) yield [`pools/${name}`, report]
    }
  }
}

function* writesOf({ action, backoff, name, node, order }: PoolAction): Generator<readonly [string, unknown]> {
  yield [`machines/${name}`, action === 'close' ? undefined : order]
  if (node !== undefined || action === 'close') yield [`specs/node/${name}`, node && { spec: node }]
  if (backoff !== undefined) yield [`backoffs/${order.pool}`, backoff]
}

const entryOf = ({ action, name, order: { machine, pool }, why }: PoolAction): AuditEntry => ({
  who: 'loop',
  what: action,
  subject: name,
  why,
  details: { pool, ...machine },
})
