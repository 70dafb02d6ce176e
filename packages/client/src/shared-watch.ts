import { Notifier, unlessAborted } from '@dwcp/base'
import { isDwcpError, systemClock } from '@dwcp/interface'
import type { Call, EventOf } from './call.js'
import { isUnknownOperation, unproven } from './errors.js'
import { FleetMirror } from './fleet-mirror.js'
import { readRecords, workloadsOf } from './fleet-state.js'
import { linkedTo } from './linked-to.js'
import { pause } from './pause.js'

/** One reader's part in the watch of its client. Each wait rejects when the reader cancels, or the watch cannot go on. */
export interface FleetWatch extends Disposable {
  readonly mirror: Pick<FleetMirror, 'state' | 'workload'>
  /** Why no node answers, or none with a majority, while that is so. */
  readonly gap: () => Error | undefined
  /** Resolves when the condition holds, which is tested after each change. */
  until(condition: () => boolean): Promise<void>
  /** Resolves when the record of a workload is newer than this call. */
  confirm(workload: string): Promise<void>
}

interface Reader {
  /** The number of the first call whose state it may get. */
  readonly firstCall: number
  readonly ended: AbortController
  /** The workload that it waits to have confirmed. */
  awaited?: string | undefined
}

/** The pause before the nodes are tried again. */
const RETRY_MS = 250
/** A watch that is taken up again within this time has no gap. */
const GAP_MS = 2000
/** A member that is without a majority for this long misses more than an election. */
const CUT_OFF_MS = 5000
/** The pause between two questions about what stays in doubt, and the most names in one of them. */
const CONFIRM_MS = 500
const NAMES_MAX = 100

const watches = new WeakMap<Call, SharedWatch>()

/** @param isFresh - Whether the whole state must be newer than this call. That costs a new call of the node. */
export function watchFleet(call: Call, signal: AbortSignal | undefined, isFresh: boolean): Promise<FleetWatch> {
  const present = watches.get(call)
  const watch = present === undefined || present.isOver ? new SharedWatch(call) : present
  watches.set(call, watch)
  return watch.join(signal, isFresh)
}

/** All waits and events of a client share one call, since a browser has only six connections to a host. It ends with its last reader. */
class SharedWatch {
  readonly #call: Call
  readonly #mirror = new FleetMirror()
  readonly #readers = new Set<Reader>()
  readonly #changed = new Notifier()
  readonly #over = new AbortController()
  /** How many calls were begun, and the number of the last one whose state the readers have. */
  #calls = 0
  #liveCall = 0
  /** The call that has given the whole state, while that is being confirmed. */
  #heardCall = 0
  #current: AbortController | undefined
  #gap: Error | undefined
  /** Since when the watch has been at members without a majority. */
  #cutOffMs: number | undefined
  /** Whether something was put in doubt since the last round of questions began. */
  #isDue = false

  constructor(call: Call) {
    this.#call = call
  }

  get isOver(): boolean {
    return this.#over.signal.aborted
  }

  async join(signal: AbortSignal | undefined, isFresh: boolean): Promise<FleetWatch> {
    const ended = linkedTo(signal)
    const isBroken = this.#gap !== undefined
    const reader: Reader = { firstCall: isFresh || isBroken ? this.#calls + 1 : 1, ended }
    this.#readers.add(reader)
    const leave = (): void => {
      ended[Symbol.dispose]()
      this.#readers.delete(reader)
      if (this.#readers.size === 0) this.#over.abort()
    }
    const until = async (condition: () => boolean): Promise<void> => {
      ended.signal.throwIfAborted()
      while (!condition()) await unlessAborted(ended.signal, this.#changed.wait())
    }
    if (this.#calls === 0) void Promise.all([this.#follow(), this.#confirmDoubts()]).catch((error: unknown) => this.#fail(error))
    this.#callAgainIfDue()
    await until(() => this.#liveCall >= reader.firstCall).catch((error: unknown) => {
      leave()
      throw error
    })
    const confirm = (workload: string): Promise<void> => {
      reader.awaited = workload
      this.#askSoon()
      return until(() => reader.awaited === undefined)
    }
    return { mirror: this.#mirror, gap: () => this.#gap, until, confirm, [Symbol.dispose]: leave }
  }

  #fail(error: unknown): void {
    for (const { ended } of this.#readers) ended.abort(error)
    this.#over.abort()
  }

  #callAgainIfDue(): void {
    if (this.#liveCall === this.#calls && [...this.#readers].some(({ firstCall }) => firstCall > this.#calls)) this.#current?.abort()
  }

  #askSoon(): void {
    this.#isDue = true
    this.#changed.notify()
  }

  /** Takes the watch up again whenever it ends, as when a proxy cuts it, its token expires or its node stops. */
  async #follow(): Promise<never> {
    // Ends with the last reader, or with a failure that does not pass.
    for (let brokenMs = performance.now(); ;) {
      using attempt = linkedTo(this.#over.signal)
      this.#current = attempt
      const number = ++this.#calls
      const startMs = performance.now()
      const error: unknown = await this.#listen(number, attempt.signal).catch((thrown: unknown) => thrown)
      this.#over.signal.throwIfAborted()
      if (isDwcpError(error, 'ERR_CLIENT_CLOSED')) throw error
      if (this.#heardCall === number) brokenMs = performance.now()
      else {
        if (!isDwcpError(error) || !error.retryable) throw error
        // A reader that has had no state yet is told at once that no node answers.
        for (const { ended, firstCall } of this.#readers) if (firstCall > this.#liveCall && firstCall <= number) ended.abort(error)
        if (performance.now() - brokenMs >= GAP_MS) this.#gap ??= error
        this.#changed.notify()
      }
      if (!attempt.signal.aborted) await pause(Math.max(0, startMs + RETRY_MS - performance.now()), this.#over.signal)
    }
  }

  async #listen(number: number, signal: AbortSignal): Promise<unknown> {
    const tenants = new Set<string | undefined>()
    const hear = async (changes: EventOf<'fleet.changes'>, isStart = changes.isWhole): Promise<void> => {
      // The transport may have resumed the call, which then gives each tenant's whole state again.
      if (isStart && tenants.has(changes.tenant)) tenants.clear()
      if (isStart) this.#mirror.resume(performance.now())
      this.#mirror.hear(changes, performance.now())
      this.#cutOffMs = changes.isCutOff ? (this.#cutOffMs ?? performance.now()) : undefined
      if (isStart && tenants.add(changes.tenant).size >= (await this.#countTenants(changes.tenant, signal))) {
        this.#mirror.begin()
        this.#heardCall = number
      }
      this.#askSoon()
    }
    try {
      return await this.#call('fleet.changes', {}, { signal, onEvent: (changes) => hear(changes) })
    } catch (error) {
      if (!isUnknownOperation(error)) throw error
    }
    let source: string | undefined
    const onEvent = (view: EventOf<'fleet-watch'>): Promise<void> => {
      const isStart = view.self !== source
      source = view.self
      const whole = { isWhole: true, nodes: view.nodes, workloads: workloadsOf(view), problems: view.problems }
      return hear({ ...whole, removedNodes: [], removedWorkloads: [], solvedProblems: [] }, isStart)
    }
    return this.#call('fleet-watch', {}, { signal, onEvent }).catch((error: unknown) => {
      // A node of 3.4.0 has no watch for a tenant. Behind a proxy, the next call may reach a newer one again.
      throw isDwcpError(error, 'ERR_CORE_DENIED') && this.#liveCall > 0 ? Object.assign(error, { retryable: true }) : error
    })
  }

  /** A user with roles in several tenants gets a whole state for each. */
  async #countTenants(tenant: string | undefined, signal: AbortSignal): Promise<number> {
    return tenant === undefined ? 1 : Object.keys((await this.#call('whoami', {}, { signal })).tenantRoles ?? {}).length
  }

  async #confirmDoubts(): Promise<never> {
    const { signal } = this.#over
    const mirror = this.#mirror
    // Ends with the last reader.
    for (;;) {
      const hasWork = mirror.hasDoubts || this.#cutOffMs !== undefined || [...this.#readers].some(({ awaited }) => awaited !== undefined)
      await this.#changed.until(() => this.#isDue, systemClock, hasWork ? CONFIRM_MS : 2 ** 30, signal)
      signal.throwIfAborted()
      this.#isDue = false
      const heardCall = this.#heardCall
      const waiting = [...this.#readers].filter(({ awaited }) => awaited !== undefined)
      for (const { awaited = '' } of waiting) mirror.doubt(awaited, performance.now())
      const settled = await this.#ask(signal)
      for (const reader of waiting) if (settled.has(reader.awaited ?? '')) reader.awaited = undefined
      mirror.settleProblems(performance.now())
      const isCutOff = performance.now() - (this.#cutOffMs ?? Number.POSITIVE_INFINITY) >= CUT_OFF_MS
      if (heardCall === this.#calls)
        this.#gap = isCutOff ? unproven('the node reaches no majority of its group, so its news may be old') : undefined
      this.#liveCall = heardCall
      this.#changed.notify()
      this.#callAgainIfDue()
    }
  }

  /** Asks about all that is in doubt. @returns the workloads whose records can now be believed. */
  async #ask(signal: AbortSignal): Promise<ReadonlySet<string>> {
    const { nodes, workloads } = this.#mirror.doubts
    const settled = new Set<string>()
    for (let at = 0; at < Math.max(nodes.length, workloads.length); at += NAMES_MAX) {
      const names = { nodes: nodes.slice(at, at + NAMES_MAX), workloads: workloads.slice(at, at + NAMES_MAX) }
      // The watch itself tells of a lasting failure.
      const answer = await readRecords(this.#call, names, { signal }).catch(() => undefined)
      if (answer === undefined) break
      for (const name of this.#mirror.settle(names, answer, performance.now())) settled.add(name)
    }
    return settled
  }
}
