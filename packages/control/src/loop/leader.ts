import { messageOf, Notifier, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import type { Condition, TransactionStep } from '@dwcp/core/consensus'
import { chooseActions, isPaced } from '../plan/intake.js'
import { isLater, memoAfter, releaseTakenBack } from '../plan/outcome.js'
import type { Action, History, Memo, WorkloadState } from '../plan/plan-types.js'
import { redated } from '../plan/redated.js'
import type { AuditEntry } from '../store/audit-log.js'
import { NEW_VERSION, putLive } from '../store/store.js'
import { readProgram, storedAs } from '../store/stored-programs.js'
import { aheadOf, Backlog } from './backlog.js'
import { planNow } from './observe.js'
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

  /** Runs until the signal aborts, or a round fails. */
  async run(): Promise<void> {
    const { node, report, store } = this.#parts
    const signal = this.#signal
    const follow = async <Change>(changes: AsyncIterable<Change>, matters: (change: Change) => boolean = () => true): Promise<void> => {
      for await (const change of changes) if (matters(change)) this.#noteChange()
    }
    // Links bear on where a workload goes, and never on whether it does.
    follow(node.fleet.changes({ signal }), ({ kind }) => {
      if (kind === 'nodes') this.#backlog.drop()
      return kind !== 'links'
    }).catch(() => undefined)
    using _owners = node.ownership.watchDurable(() => {
      this.#backlog.drop()
      this.#noteChange()
    })
    follow(store.changes(signal)).catch(() => undefined)
    // This member must know all that the former leader has done.
    await unlessAborted(signal, node.ownership.grants())
    await store.sync(signal)
    while (!signal.aborted) {
      const startMs = store.clock.monotonicMs()
      const woken = this.#wake.wait()
      const tickMs = this.#tickMs
      this.#tickMs = Math.min(2 * tickMs, RESTING_TICK_MS)
      let isSettled = false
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
      if (!isSettled) this.#tickMs = TICK_MS
      using _tick = store.tickClock.after(isSettled ? tickMs : TICK_MS, () => this.#wake.notify())
      await sleepUntilAborted(store.clock, Math.max(COLLECT_MS, Math.min(store.clock.monotonicMs() - startMs, 50)), signal)
      await unlessAborted(signal, woken).catch(() => undefined)
      const restMs = this.#restsUntilMs - store.clock.monotonicMs()
      if (restMs > 0 && !this.#hasBacklog) await sleepUntilAborted(store.clock, restMs, signal)
    }
    await Promise.all(this.#orders)
  }

  get #hasBacklog(): boolean {
    const { store } = this.#parts
    return this.#backlog.holds(store.clock.monotonicMs()) && this.#backlogVersion === store.get('version')?.revision
  }

  #noteChange(): void {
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
    await this.#tidier.takeNotes()
    const version = await this.#tidier.settleDeletions()
    if (contents.isPaused) this.#since = new Map()
    if (contents.isPaused || version !== store.get('version')?.revision) return false
    if (await this.#redateMemos()) return false
    const { declared } = contents
    const beganMs = store.clock.monotonicMs()
    const { history } = this
    const { incoming, learners } = node.group.status().members
    const plan = planNow(this.#parts, { ...history, ahead: aheadOf(declared.size, incoming.length + learners.length) })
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
