import { codeOf, messageOf } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { isImageVersion } from '../specs/image-specs.js'
import type { Release } from './health-types.js'
import type { Action, Memo } from './plan-types.js'

export const RETRY_MS_MAX = 300_000
/** A bad release serves until its rollback passes, so that must follow soon when a node or a link has recovered. */
const BACK_RETRY_MS_MAX = 10_000
const REASON_LENGTH_MAX = 500
export const REFUSALS_KEPT = 16
/** After these errors no node will run the program. */
const HOPELESS = /^ERR_(WORKLOAD_TRAPPED|CONTROL_PROGRAM)$/
/** These errors say nothing about the program. */
const PASSING =
  /^ERR_((OWNERSHIP|AMST)_\w+|WORKLOAD_(STATE|MOVED|CLOSED)|CORE_(BUSY|NO_ANSWER|UNKNOWN_WORKLOAD|CLOSED|DENIED|NO_MEMBER)|CONTROL_NO_STORE)$/

/** An upgrade also fails with these if the program that it replaces traps meanwhile. */
const TRAPS = /^ERR_WORKLOAD_(TRAPPED|CRASHED)$/
/** How often an upgrade is tried that leaves a failing program, before a trap counts as the fault of the next one. */
export const TRIES_MAX = 3

/** Whether an error tells of a node, a link or a move, and so must not count against a release. */
export const isPassing = (error: unknown): boolean => PASSING.test(codeOf(error))

/** Whether a node has put an order off, since its queue is full. */
export const isLater = (error: unknown): boolean => isDwcpError(error, 'ERR_CORE_BUSY')

/** The release that an action takes back, if it does. */
export const releaseTakenBack = ({ action, memo }: Pick<Action, 'action' | 'memo'>): Release | undefined =>
  action === 'upgrade' && memo?.release?.worse !== undefined ? memo.release : undefined

/** What to remember once an action is over. Undefined if that is what its decision has recorded. */
export function memoAfter({ action, memo, node, subject }: Action, error: unknown, nowMs: number): Memo | undefined {
  if (memo === undefined) return undefined
  const back = releaseTakenBack({ action, memo })
  const image = memo.release && isImageVersion(memo.release.to) ? memo.release : undefined
  if (error === undefined) {
    const done = { ...memo, errors: undefined, settings: memo.next?.settings ?? memo.settings, next: undefined }
    if (back) return { ...done, halt: `${back.worse}; ${subject} was rolled back`, release: { ...back, isBack: true } }
    // An image may have taken long to arrive, and its watch begins only now.
    if (action === 'upgrade') return { ...done, upgradedMs: nowMs, ...(image && { release: { ...image, atMs: nowMs } }) }
    if (action === 'start' && image && memo.version === image.from) return { ...done, release: { ...image, isBack: true } }
    return memo.errors && { ...memo, errors: undefined }
  }
  // That is no failure. The leader's pace says when the order is given again, and `errors` that it is a repetition.
  if (isLater(error)) {
    const errors = memo.errors ?? { count: 0, byNode: {}, retryMs: 0 }
    return { ...memo, errors, ...(action === 'upgrade' && !back && { upgradedMs: undefined }) }
  }
  const reason = messageOf(error).slice(0, REASON_LENGTH_MAX)
  const code = codeOf(error)
  if (action === 'start' && HOPELESS.test(code)) return { ...memo, gaveUp: `it cannot start: ${reason}` }
  const { byNode = {}, count = 0, isUnsupported, retryMs = 0 } = memo.errors ?? {}
  const { hadTrapped, unfit, wasUnwell } = memo.release ?? {}
  const mayPass = Boolean(back || hadTrapped || wasUnwell || unfit) && TRAPS.test(code) && count + 1 < TRIES_MAX
  const isFinal = action === 'upgrade' && !mayPass && !isPassing(error) && !(isDwcpError(error) && error.retryable)
  if (isFinal && back)
    return { ...memo, halt: `${back.worse}; ${subject} cannot be rolled back: ${reason}`, release: { ...back, stuck: reason } }
  if (isFinal)
    return {
      ...memo,
      upgradedMs: undefined,
      halt: `${subject} could not be upgraded, and keeps its ${image ? 'version' : 'program'}: ${reason}`,
    }
  const refusals = [...(nowMs < retryMs ? Object.entries(byNode) : []), [node, reason] as const].slice(-REFUSALS_KEPT)
  // A new leader is refused while the start of the former one is under way, which must not count against the image.
  const most = image && isPassing(error) ? TRIES_MAX - 1 : Number.POSITIVE_INFINITY
  const errors = {
    count: Math.min(count + 1, most),
    byNode: Object.fromEntries(refusals),
    ...(action === 'start' && code === 'ERR_MIGRATION_UNSUPPORTED' && (nowMs >= retryMs || isUnsupported) && { isUnsupported: true }),
    retryMs: nowMs + Math.min(1000 * 2 ** count, back && isPassing(error) ? BACK_RETRY_MS_MAX : RETRY_MS_MAX),
  }
  // A move that has not happened needs no rest.
  return { ...memo, errors, ...(action === 'move' && { movedMs: undefined }) }
}
