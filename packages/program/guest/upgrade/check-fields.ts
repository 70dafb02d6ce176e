// Warns of a value that would fail the next upgrade, right after the turn that has stored it. The searches are paid from a credit that
// turns and time fill, so they take a small share of a busy program. All of it follows from the program's inputs, as a replay needs.
import { fieldWarningText } from '../../src/messages/field-warnings.js'
import { forgotten, turn, waiting } from '../calls.js'
import { steadyMs } from '../clock.js'
import { logWarning } from '../console.js'
import { home } from '../home.js'
import type { Fields } from '../objects.js'
import { findUnfit, type Unfit } from './find-unfit.js'

/** A field that was warned of. */
interface Warned {
  readonly name: string
  /** Shows that the value has gone, where a search sees only a part of the object. */
  readonly value: WeakRef<object> | undefined
  readonly timeMs: number
}

/** The credit is counted in values that are looked at. */
const MAX_CREDIT = 20_000
const CREDIT_OF_TURN = 0.25
const CREDIT_OF_MS = 1
/** A shard may call another object each time, so those get less to begin with, and nothing for their time asleep. */
const OWN_HEAP = { firstCredit: 2000, creditOfTurn: 2 } as const
const COST_OF_SEARCH = 10
/** A node that has restarted, or has got the workload from another, hears of the field again after this time. */
const REPEAT_MS = 60_000
const MAX_WARNED = 16

/** One object stands for all that have such a field. */
const warned = new Map<string, Warned>()
let spent = 0
let lastMs = 0

/** Call this when a turn has ended. */
export function checkFields(): void {
  const { name = '', object } = turn.owner ?? {}
  if (object === undefined) return
  const nowMs = steadyMs()
  spent = Math.max(0, spent - (home.isOwn ? OWN_HEAP.creditOfTurn : CREDIT_OF_TURN + CREDIT_OF_MS * Math.max(0, nowMs - lastMs)))
  lastMs = nowMs
  if (forgotten.has(object)) return withdraw(name, () => true)
  if (spent >= (home.isOwn ? OWN_HEAP.firstCredit : MAX_CREDIT)) return
  spent += COST_OF_SEARCH + waiting.size / 4
  // An upgrade waits for these calls, which may well keep a promise in a field until they end.
  for (const call of waiting) if (call.object === object) return
  const { found, isWhole, cost } = search(Object(object))
  spent += cost
  withdraw(name, (field, { value }) => !found.has(field) && (isWhole || (value !== undefined && value.deref() === undefined)))
  for (const [field, unfit] of found) warn(name, field, unfit, nowMs)
}

/** An object that only claims to be a collection makes it throw, and that must not reach the program. */
function search(object: Fields): ReturnType<typeof findUnfit> {
  try {
    return findUnfit(object)
  } catch {
    return { found: new Map(), isWhole: false, cost: MAX_CREDIT }
  }
}

function withdraw(name: string, hasGone: (field: string, one: Warned) => boolean): void {
  if (warned.size === 0) return
  for (const [field, one] of warned)
    if (one.name === name && hasGone(field, one) && warned.delete(field)) logWarning(fieldWarningText(field))
}

function warn(name: string, field: string, { value, path, what, remedy }: Unfit, nowMs: number): void {
  const last = warned.get(field)
  if (last === undefined ? warned.size >= MAX_WARNED : nowMs - last.timeMs < REPEAT_MS) return
  warned.set(field, { name, value: typeof value === 'symbol' ? undefined : new WeakRef(Object(value)), timeMs: nowMs })
  const drop = `let the field begin afresh with \`static transient = ['${field}']\``
  logWarning(fieldWarningText(field, `${path} is ${what}; ${remedy}, or ${drop}`))
}
