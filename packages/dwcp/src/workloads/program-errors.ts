import { type Clock, isDwcpError, type WorkloadId } from '@dwcp/interface'
import { decodeResult } from '@dwcp/program/internal/wire'
import type { ReportedProblem } from './health-types.js'
import { outlineOf, traitsOf, type WithModule } from './owned-programs.js'

/** The last calls of one release of a class. */
interface Recent {
  readonly module: Uint8Array | undefined
  /** One bit for each call, the newest lowest. It is set for an error. */
  errors: number
  lastErrorMs: number
}

/** A class has a problem while at least half of this many last calls have ended with an error, and the last error is recent. */
const CALLS = 20
const RECENT_MS = 300_000
const [ERROR, HTTP, FIVE, PIECE] = Buffer.from('EH5B')

/** Notices the answers in which a class reports an error of its own, and which classes give mostly such answers. */
export class ProgramErrors {
  readonly #find: (workload: WorkloadId) => WithModule | undefined
  readonly #clock: Clock
  readonly #recent = new Map<WorkloadId, Recent>()

  constructor(find: (workload: WorkloadId) => WithModule | undefined, clock: Clock) {
    this.#find = find
    this.#clock = clock
  }

  /** @returns whether the answer is such an error. */
  note(workload: WorkloadId, local: WithModule, answer: Uint8Array): boolean {
    const isError = isErrorOf(local, answer)
    // The pieces of a response would thin out the errors.
    if (!isError && (this.#recent.size === 0 || answer[0] === PIECE)) return false
    const known = this.#recent.get(workload)
    const module = outlineOf(local)
    const recent = known !== undefined && known.module === module ? known : { module, errors: 0, lastErrorMs: 0 }
    recent.errors = ((recent.errors << 1) | Number(isError)) & (2 ** CALLS - 1)
    if (isError) recent.lastErrorMs = this.#clock.monotonicMs()
    if (recent.errors === 0) this.#recent.delete(workload)
    else this.#recent.set(workload, recent)
    return isError
  }

  /** It also forgets the classes that have left, ended, been upgraded or stopped failing. */
  problems(): readonly ReportedProblem[] {
    for (const [workload, { lastErrorMs, module }] of this.#recent)
      if (outlineOf(this.#find(workload)) !== module || this.#clock.monotonicMs() - lastErrorMs > RECENT_MS) this.#recent.delete(workload)
    return [...this.#recent]
      .filter(([, { errors }]) => 2 * errors.toString(2).replaceAll('0', '').length >= CALLS)
      .map(([workload]) => ({
        kind: 'calls',
        workload,
        message: `${workload} has answered at least half of its last ${CALLS} calls with an error`,
      }))
  }
}

/** A method has thrown or was stopped, or `fetch` has given a status from 500 on. A caller's mistake, such as an unknown method, is none. */
function isErrorOf(local: WithModule, answer: Uint8Array): boolean {
  // An HTTP answer begins with `H[` and its status.
  if ((answer[0] !== ERROR && !(answer[0] === HTTP && answer[2] === FIVE)) || traitsOf(local).source === undefined) return false
  if (answer[0] === HTTP) return true
  try {
    decodeResult(answer)
    return false
  } catch (error) {
    return isDwcpError(error, 'ERR_PROGRAM_THREW') || isDwcpError(error, 'ERR_PROGRAM_STOPPED')
  }
}
