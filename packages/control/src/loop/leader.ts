import { callListener, disposable, messageOf, Notifier, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import type { Condition, TransactionStep } from '@dwcp/core/consensus'
import { chooseActions, isPaced } from '../plan/intake.js'
import { isLater, memoAfter, releaseTakenBack } from '../plan/outcome.js'
import type { Action, History, Memo, Observed, Plan, WorkloadState } from '../plan/plan-types.js'
import { redated } from '../plan/redated.js'
import type { AuditEntry } from '../store/audit-log.js'
import { NEW_VERSION, putLive } from '../store/store.js'
import { readProgram, storedAs } from '../store/stored-programs.js'
import { aheadOf, Backlog } from './backlog.js'
import { observe, planNow } from './observe.js'
import { carryOut, type Outcome, throwForTenant } from './orders.js'
import { Pace } from './pace.js'
import type { Parts } from './parts.js'
import { Tidier } from './tidy.js'

/** Pauses and patience end without an event, so the plan is made at least this often while anything waits. */
const TICK_MS = 500
/** While nothing waits or changes, the time between two plans doubles up to this. A few things have no event, such as a new member. */
const RESTING_TICK_MS = 10_000
/** A workload leaves these states only by an event. */
const SETTLED: readonly WorkloadState[] = ['running', 'finished', 'paused', 'handed over', 'failed']
/** Changes come in bursts, for which one plan is made. */
const COLLECT_MS = 10
/** The loop rests so many times as long as a plan has taken, up to `mostMs`. Its node is a voter, and the group needs it too. */
const REST = { ratio: 7, mostMs: 1_000 }
/** Up to so many members, a plan costs so little that each change of the fleet gets one. */
const FEW_MEMBERS = 24
const MODULES_MAX = 16
/** A transaction has at most 128 steps. */
const REDATED_MAX = 100
const ORDERS: readonly Action['action'][] = ['start', 'upgrade', 'revive', 'move', 'end']

/** The loop, while this node leads it. It records each decision before it acts, on condition that it still leads. */
export class Leader {
  /** Why the last round has failed, if it has. */
  failure: string | undefined
  readonly #tidier: Tidier
  readonly #pace: Pace
  readonly #parts: Parts
  readonly #leads: Condition
  readonly #signal: AbortSignal
  readonly #onDecision: (action: string) => void
  readonly #wake = new Notifier()
  readonly #backlog = new Backlog()
  readonly #busy = new Map<string, Action>()
  readonly #orders = new Set<Promise<void>>()
  /** The modules that the orders under way have read. */
  readonly #modules = new Map<string, Promise<Uint8Array>>()
  #since: History['since'] = new Map()
  /** When the next plan may be made. */
  #restsUntilMs = 0
  /** The version of the specs that the backlog was planned for. */
  #backlogVersion: number | undefined
  #tickMs = TICK_MS
  /** The plan of the last round and what it was made of. Undefined if that round has made none, as during a pause. */
  #last: { readonly plan: Plan; readonly observed: Observed } | undefined
  /** Whether the last round has found nothing to do or to wait for, and nothing has woken the loop since. */
  #isResting = false
  #comparison: Disposable | undefined

  constructor(parts: Parts, leads: Condition, signal: AbortSignal, onDecision: (action: string) => void) {
    this.#parts = parts
    this.#pace = new Pace(parts.store.clock)
    this.#leads = leads
    this.#signal = signal
    this.#onDecision = onDecision
    this.#tidier = new Tidier(parts, leads, signal, (workload) => this.#busy.has(workload))
  }

  get history(): Omit<History, 'memos'> {
    return { busy: this.#busy, since: this.#since, room: this.#pace.room() }
  }

  /** The plan of the last round, which may be a moment old. */
  get lastPlan(): Plan | undefined {
    return this.#last?.plan
  }

  /** The last plan if nothing has changed since, and else a new one. */
  currentPlan(): Plan {
    const observed = observe(this.#parts)
    return this.#last?.observed === observed ? this.#last.plan : planNow(this.#parts, this.history, undefined, observed)
  }

  /** Runs until the signal aborts, or a round fails. */
  async run(): Promise<void> {
    const { node, report, store } = this.#parts
    const signal = this.#signal
    const follow = <Change>(changes: AsyncIterable<Change>, onChange: (change: Change) => void): void => {
      const each = async (): Promise<void> => {
        for await (const change of changes) {
          if (signal.aborted) return
          onChange(change)
        }
      }
      each().catch(() => undefined)
    }
    follow(node.fleet.changes({ signal }), ({ kind }) => {
      if (kind === 'nodes') this.#backlog.drop()
      // Links bear on where a workload goes, and never on whether it does.
      if (kind !== 'links') this.#noteGossip()
    })
    let { members } = node.group.status()
    // Gossip tells of a new node before it is a member. A large group gives the same lists until its members change.
    follow(node.group.changes(), (status) => {
      if (this.#isLarge && status.members !== members) this.#noteGossip()
      members = status.members
    })
    using _comparison = disposable(() => this.#comparison?.[Symbol.dispose]())
    using _owners = node.ownership.watchDurable(() => {
      this.#backlog.drop()
      this.#noteChange()
    })
    follow(store.changes(signal), () => this.#noteChange())
    // This member must know all that the former leader has done.
    await unlessAborted(signal, node.ownership.grants())
    await store.sync(signal)
    while (!signal.aborted) {
      const startMs = store.clock.monotonicMs()
      const woken = this.#wake.wait()
      const tickMs = this.#tickMs
      this.#tickMs = Math.min(2 * tickMs, RESTING_TICK_MS)
      let isSettled = false
      this.#isResting = false
      try {
        isSettled = await this.#round()
        this.failure = undefined
      } catch (error) {
        this.failure = messageOf(error)
        this.#backlog.drop()
        // A round that removes the last note or spec ends the term itself.
        if (!signal.aborted) report(error)
        await sleepUntilAborted(store.tickClock, TICK_MS, signal)
      }
      this.#isResting = isSettled
      if (!isSettled) this.#tickMs = TICK_MS
      using _tick = store.tickClock.after(isSettled ? tickMs : TICK_MS, () => this.#wake.notify())
      await sleepUntilAborted(store.clock, Math.max(COLLECT_MS, Math.min(store.clock.monotonicMs() - startMs, 50)), signal)
      await unlessAborted(signal, woken).catch(() => undefined)
      const restMs = this.#restsUntilMs - store.clock.monotonicMs()
      if (restMs > 0 && !this.#hasBacklog) await sleepUntilAborted(store.clock, restMs, signal)
    }
    await Promise.all(this.#orders)
  }

  get #isLarge(): boolean {
    return (this.#last?.observed.nodes.length ?? 0) > FEW_MEMBERS
  }

  get #hasBacklog(): boolean {
    const { store } = this.#parts
    return this.#backlog.holds(store.clock.monotonicMs()) && this.#backlogVersion === store.get('version')?.revision
  }

  /** Most news changes nothing that a plan reads, as when a workload falls asleep. The loop of a large group rests on after such news. */
  #noteGossip(): void {
    const { report, store } = this.#parts
    if (!this.#isResting || !this.#isLarge) return this.#noteChange()
    this.#comparison ??= store.clock.after(COLLECT_MS, () => {
      this.#comparison = undefined
      callListener(() => this.#isResting && observe(this.#parts) !== this.#last?.observed && this.#noteChange(), report)
    })
  }

  #noteChange(): void {
    this.#isResting = false
    this.#tickMs = TICK_MS
    this.#wake.notify()
  }

  /** @returns whether nothing waits for time to pass. */
  async #round(): Promise<boolean> {
    const { contents, node, store } = this.#parts
    if (this.#hasBacklog) {
      await this.#give(this.#backlog.take({ ...this.history, declared: contents.declared }, store.clock.nowMs()))
      return false
    }
    this.#backlog.drop()
    this.#last = undefined
    await this.#tidier.takeNotes()
    const version = await this.#tidier.settleDeletions()
    if (contents.isPaused) this.#since = new Map()
    if (contents.isPaused || version !== store.get('version')?.revision) return false
    if (await this.#redateMemos()) return false
    const { declared } = contents
    const beganMs = store.clock.monotonicMs()
    const { history } = this
    const { incoming, learners } = node.group.status().members
    const observed = observe(this.#parts)
    const ahead = aheadOf(declared.size, incoming.length + learners.length)
    const plan = planNow(this.#parts, { ...history, ahead }, undefined, observed)
    this.#last = { plan, observed }
    const { actions, since, workloads } = plan
    const planMs = store.clock.monotonicMs() - beganMs
    this.#restsUntilMs = beganMs + planMs + Math.min(REST.ratio * planMs, REST.mostMs)
    this.#since = since
    const chosen = chooseActions(actions, { ...history, declared })
    this.#backlog.fill(plan, chosen, declared, { nowMs: beganMs, planMs })
    this.#backlogVersion = version
    if (chosen.length === 0) {
      await this.#tidier.removeLeftovers()
      return actions.length + since.size + this.#busy.size === 0 && [...workloads.values()].every(({ state }) => SETTLED.includes(state))
    }
    await this.#give(chosen)
    return false
  }

  /** Pauses and watches would otherwise last for as long as a clock was ahead. @returns whether any memo needed that. */
  async #redateMemos(): Promise<boolean> {
    const { contents, store } = this.#parts
    const nowMs = store.clock.nowMs()
    const steps = [...contents.memos()].flatMap(([name, memo]) => {
      const next = this.#busy.has(name) ? undefined : redated(memo, nowMs)
      return next === undefined ? [] : [putLive(`memos/${name}`, next)]
    })
    if (steps.length > 0) await this.#commit([], steps.slice(0, REDATED_MAX), [store.unchanged()])
    return steps.length > 0
  }

  /** Records the decisions, and then gives their orders. */
  async #give(chosen: readonly Action[]): Promise<void> {
    if (chosen.length === 0) return
    const { contents, logger, node, store } = this.#parts
    const { declared } = contents
    const epochs = chosen.map(({ subject }) => node.ownership.known(subject)?.epoch)
    const steps = chosen.map(({ memo, node: learner, subject }) =>
      memo ? putLive(`memos/${subject}`, memo) : putLive('replacement', { voter: subject, learner }),
    )
    // From here on, `apply` must not take the deletion back.
    const isEnding = chosen.some(({ action }) => action === 'end')
    // An owner waits for the newest version before it reads the settings for a start or an upgrade.
    const hasNewSettings = chosen.some(({ memo, subject }) => {
      const settings = memo?.next?.settings ?? memo?.settings
      return settings !== (contents.memo(subject)?.settings ?? settings)
    })
    if (isEnding || hasNewSettings) steps.push(NEW_VERSION)
    const entries = chosen.map((action) =>
      entryOf(action, action.action === 'move' ? this.#parts.node.ownership.known(action.subject)?.owner : undefined),
    )
    if (!(await this.#commit(entries, steps, [store.unchanged()]))) return this.#backlog.drop()
    for (const [index, action] of chosen.entries()) {
      const workload = declared.get(action.subject)
      logger.info({ workload: action.subject, node: action.node }, `${action.action}: ${action.why}`)
      this.#onDecision(action.action)
      if (workload === undefined || !ORDERS.includes(action.action)) continue
      const program = releaseTakenBack(action)?.from ?? workload.spec.program
      const module = (): Promise<Uint8Array> => this.#module(storedAs(store, { name: workload.spec.name, program }))
      this.#busy.set(action.subject, action)
      const done = carryOut(this.#parts, { ...action, workload, epoch: epochs[index], module }, this.#signal)
      const end = isPaced(action.action, workload) ? this.#pace.begin(action.node, `${action.action} ${program}`) : undefined
      if (end !== undefined) done.then(() => end(), end)
      const order = this.#settle(action, workload.tenant === undefined ? done : done.catch(throwForTenant))
      this.#orders.add(order)
      void order.then(() => this.#orders.delete(order))
    }
  }

  async #settle(action: Action, order: Promise<Outcome>): Promise<void> {
    const { logger, report, store } = this.#parts
    const { error, losses, mistyped }: Outcome & { error?: unknown } = await unlessAborted(this.#signal, order).catch(
      (reason: unknown) => ({
        error: reason,
      }),
    )
    if (action.action !== 'upgrade' || (error !== undefined && !isLater(error))) this.#backlog.drop()
    const memo = memoAfter(action, error, store.clock.nowMs())
    if (memo !== undefined && !this.#signal.aborted) {
      const failure = error === undefined ? [] : [{ ...entryOf(action), why: undefined, error: messageOf(error) }]
      if (error !== undefined && !isLater(error))
        logger.warn({ workload: action.subject, error }, `the loop's command to ${action.action} it has failed`)
      const lost = losses === undefined ? [] : [{ ...entryOf(action), what: 'upgraded', why: losses }]
      const release = memo.release && { ...memo.release, mistyped: memo.release.mistyped ?? mistyped }
      await this.#remember(action.subject, { ...memo, release, losses: losses ?? memo.losses }, [...failure, ...lost]).catch(report)
    }
    this.#busy.delete(action.subject)
    if (this.#busy.size === 0) this.#modules.clear()
    this.#noteChange()
  }

  /** Writes the memo after an order, and keeps the halt of a manual upgrade that has come meanwhile. */
  async #remember(subject: string, memo: Memo, entries: readonly AuditEntry[]): Promise<void> {
    const { contents, store } = this.#parts
    for (const isLastTry of [false, false, true]) {
      const { manualHalt, revision } = contents.memo(subject) ?? {}
      // A memo about a later spec is worth more than this one.
      const isOutdated = manualHalt !== undefined && revision !== memo.revision
      const steps = isOutdated ? [] : [putLive(`memos/${subject}`, { ...memo, manualHalt, halt: memo.halt ?? manualHalt })]
      if (await this.#commit(entries, steps, isLastTry ? [] : [store.unchanged()])) return
      await store.sync(this.#signal)
    }
  }

  #commit(entries: readonly AuditEntry[], steps: readonly TransactionStep[], conditions: readonly Condition[]): Promise<boolean> {
    return this.#parts.audit.apply(entries, steps, { conditions: [this.#leads, ...conditions], signal: this.#signal })
  }

  #module(digest: string): Promise<Uint8Array> {
    const module = this.#modules.get(digest) ?? readProgram(this.#parts.store, digest, this.#signal)
    if (this.#modules.size >= MODULES_MAX) this.#modules.clear()
    this.#modules.set(digest, module)
    module.catch(() => this.#modules.delete(digest))
    return module
  }
}

const entryOf = ({ action, node, subject, why }: Action, from?: string): AuditEntry => ({
  who: 'loop',
  what: action,
  subject,
  why,
  details: { node, from },
})
