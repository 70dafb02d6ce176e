import { codeOf, LinkedAbort, messageOf } from '@dwcp/base'
import type { Declared } from '../plan/declared.js'
import { isPassing } from '../plan/outcome.js'
import { healthRulesOf } from '../specs/health.js'
import type { CheckNote } from '../store/health-notes.js'
import type { Parts } from './parts.js'

/** The time between two checks. It is short for a new program, and while it is not clear how a workload is. */
const INTERVAL_MS = { well: 5000, failing: 500, unwell: 2000 }
const NEW_MS = 10_000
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
  #askedMs: number | undefined
  #answeredMs = Number.NEGATIVE_INFINITY
  /** How many checks in a row were never answered. Each may wait in the program for ever, so they become rarer. */
  #unanswered = 0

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
      if (nowMs - this.#askedMs >= timeoutMs) this.#fail(workload, `${check} has not answered within ${timeoutMs / 1000} s`)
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
    try {
      const fault = await this.#ask(workload, late.signal)
      if (fault !== undefined) this.#fail(workload, `${check} ${fault}`)
      else if (clock.monotonicMs() - this.#askedMs < timeoutMs) {
        this.#failingSinceMs = undefined
        this.result = { subject: this.subject, status: 'well', why: `${check} says that it is well` }
      }
    } catch (error) {
      const why = late.signal.aborted ? `has not answered within ${timeoutMs / 1000} s` : `has failed: ${messageOf(error)}`
      if (late.signal.aborted || !isPassing(error)) this.#fail(workload, `${check} ${why}`, codeOf(error) === 'ERR_PROGRAM_NO_MEMBER')
    }
    this.#unanswered = late.signal.aborted ? this.#unanswered + 1 : 0
    this.#askedMs = undefined
    this.#answeredMs = clock.monotonicMs()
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
    const status = nowMs - this.#failingSinceMs >= healthRulesOf(spec).graceMs ? 'unwell' : 'failing'
    this.result = { subject: this.subject, status, why: why.slice(0, WHY_LENGTH_MAX), ...(isMissing && { isMissing }) }
  }
}
