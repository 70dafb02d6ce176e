import { codeOf, LinkedAbort, messageOf } from '@dwcp/base'
import type { Declared } from '../plan/declared.js'
import { isPassing } from '../plan/outcome.js'
import { healthRulesOf } from '../specs/health.js'
import type { CheckNote } from '../store/health-notes.js'
import type { Parts } from './parts.js'

/** The time between two checks. It is short for a new program, and while it is not clear how a workload is. */
const INTERVAL_MS = { well: 5000, failing: 500, unwell: 2000 }
const NEW_MS = 10_000
/** One late answer may have waited for a replica or a busy node. So many in a row show a method that is too slow. */
const LATE_MAX = 3
const WHY_LENGTH_MAX = 300

/** Repeats the health check of one workload, for as long as its program, its settings and its epoch stay the same. */
export class HealthCheck {
  readonly subject: string
  /** Undefined until the first check is over. */
  result: CheckNote | undefined
  readonly #parts: Parts
  readonly #stop: LinkedAbort
  readonly #beganMs: number
  #failingSinceMs: number | undefined
  #hasPassed = false
  #askedMs: number | undefined
  #answeredMs = Number.NEGATIVE_INFINITY
  /** How many checks in a row were never answered. Each may wait in the program for ever, so they become rarer. */
  #unanswered = 0
  /** How many checks in a row have had no answer in time. */
  #late = 0
  /** Whether the open check is known to wait for its own method. It is `asking` while that is found out. */
  #isOwnFault: boolean | 'asking' = false

  constructor(parts: Parts, subject: string) {
    this.subject = subject
    this.#parts = parts
    this.#stop = new LinkedAbort(parts.store.closing)
    this.#beganMs = parts.store.clock.monotonicMs()
  }

  /** Begins the next check if it is due, and notices one that takes too long. */
  tick(workload: Declared): void {
    const { check, timeoutMs } = healthRulesOf(workload.spec)
    const nowMs = this.#parts.store.clock.monotonicMs()
    if (this.#askedMs !== undefined) {
      if (nowMs - this.#askedMs < timeoutMs) return
      if (this.#isToBlame()) this.#fail(workload, `${check} has not answered within ${timeoutMs / 1000} s`)
      else if (this.#isOwnFault === false) void this.#findFault(workload)
      return
    }
    const status = nowMs - this.#beganMs < NEW_MS ? 'failing' : (this.result?.status ?? 'failing')
    if (nowMs - this.#answeredMs >= INTERVAL_MS[status]) void this.#check(workload)
  }

  stop(): void {
    this.#stop.abort(undefined)
    this.#stop[Symbol.dispose]()
  }

  async #check(workload: Declared): Promise<void> {
    const { clock } = this.#parts.store
    const { check, timeoutMs } = healthRulesOf(workload.spec)
    // A port is asked by a single packet, which a guest that is booting loses.
    const patienceMs = workload.spec.health?.port === undefined ? timeoutMs * 2 ** Math.min(this.#unanswered + 2, 16) : timeoutMs
    using late = new LinkedAbort(this.#stop.signal).abortAfter(clock, Math.min(patienceMs, 86_400_000), () => undefined)
    this.#askedMs = clock.monotonicMs()
    this.#isOwnFault = workload.spec.health?.method === undefined
    try {
      const fault = await this.#ask(workload, late.signal)
      if (fault !== undefined) this.#fail(workload, `${check} ${fault}`)
      else if (clock.monotonicMs() - this.#askedMs < timeoutMs) {
        this.#failingSinceMs = undefined
        this.#hasPassed = true
        this.result = { subject: this.subject, status: 'well', why: `${check} says that it is healthy` }
      }
    } catch (error) {
      const why = late.signal.aborted ? `has not answered within ${timeoutMs / 1000} s` : `has failed: ${messageOf(error)}`
      if (late.signal.aborted ? this.#isToBlame() : !isPassing(error))
        this.#fail(workload, `${check} ${why}`, codeOf(error) === 'ERR_PROGRAM_NO_MEMBER')
    }
    this.#unanswered = late.signal.aborted ? this.#unanswered + 1 : 0
    this.#late = clock.monotonicMs() - this.#askedMs < timeoutMs ? 0 : this.#late + 1
    this.#askedMs = undefined
    this.#answeredMs = clock.monotonicMs()
  }

  #isToBlame(): boolean {
    return this.#isOwnFault === true || this.#late >= LATE_MAX
  }

  /** An empty request runs no method, and its answer takes the same way. If that overtakes the check, the way is free. */
  async #findFault({ name, spec }: Declared): Promise<void> {
    const askedMs = this.#askedMs
    this.#isOwnFault = 'asking'
    const options = { signal: this.#stop.signal, timeoutMs: healthRulesOf(spec).timeoutMs }
    const isAnswered = await this.#parts.node.request(name, new Uint8Array(0), options).then(Boolean, () => false)
    if (this.#askedMs === askedMs) this.#isOwnFault = isAnswered
  }

  /** @returns what is wrong with the answer. */
  async #ask({ name, spec }: Declared, signal: AbortSignal): Promise<string | undefined> {
    const { node } = this.#parts
    const { method, port } = spec.health ?? {}
    if (method !== undefined) {
      const answer = await node.programs.call({ workload: name }, method, [], { signal, timeoutMs: Number.POSITIVE_INFINITY })
      return answer === false ? 'has returned false' : undefined
    }
    const probe = node.workload(name, 'qemu')?.orders?.['probe']
    if (probe === undefined) return 'cannot be reached, since the definition of the machine has no "ports"'
    return (await probe({ port }, signal)) === true ? undefined : 'refuses connections'
  }

  #fail({ spec }: Declared, why: string, isMissing = false): void {
    const nowMs = this.#parts.store.clock.monotonicMs()
    this.#failingSinceMs ??= nowMs
    const { graceMs, startMs } = healthRulesOf(spec)
    const status = nowMs - this.#failingSinceMs >= Math.max(graceMs, this.#hasPassed ? 0 : startMs) ? 'unwell' : 'failing'
    this.result = { subject: this.subject, status, why: why.slice(0, WHY_LENGTH_MAX), ...(isMissing && { isMissing }) }
  }
}
