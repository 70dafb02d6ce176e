// What an instance of a library shows: the results of its getters, of `toJSON` and the like. An upgrade carries only the fields of an
// instance, and a library may keep a part of it in its class or its module. So the former program writes the views, and the next compares.
import { turn } from '../calls.js'
import { isObject } from '../contents.js'
import { host, STEPS_LEFT, TAKE_USES } from '../host.js'
import type { Fields } from '../objects.js'
import { UseOfLost } from './lost.js'
import { firstMemberCounts, packageOf, sourceOf } from './origins.js'

/** The members of a class that a library has defined, and that show something without arguments. */
interface Members {
  /** The name of the package. It is empty if there are no such members. */
  readonly library: string
  readonly byName: ReadonlyMap<string, Function>
  /** Those that the library has added while the program ran. Another version of it may lack any other. */
  readonly late: readonly string[]
  /** The hash of the file with the first member. A program that has the same file must have all members. */
  readonly hash: string
}

/** Says whether an object is a part of the state. Such a one is carried and compared by itself, so a view only mentions it. */
type Carried = Pick<ReadonlySet<object>, 'has'>

export const ITERATOR = 'Symbol.iterator'
/** The views of a member that has thrown, that the class lacks, and that has touched what cannot be carried. */
export const THROWS = '!'
export const MISSING = '-'
export const TOUCHES_LOST = '?'
/** Begins the view of a member that has read the clock or drawn a random number. */
export const VARIES = '~'
/** The view of a conversion that was not run, since it might never end. */
export const SKIPPED = '*'

const CONVERSIONS = ['toJSON', 'toString', 'valueOf']
/** Their views are taken in this order, after those of the getters. */
const METHODS = [ITERATOR, ...CONVERSIONS]
const CLOCK_OR_RANDOMNESS = 3
/** An iterator may have no end. */
const MAX_ITEMS = 1000
/** An instance whose iterator takes more steps is not converted as a whole, since nothing could interrupt that. */
const MAX_ITERATOR_STEPS = 3_000_000
const MAX_DEPTH = 32
/** A program keeps its `leave`, so views must never use up the steps or the time of an upgrade. */
const MAX_STEPS = 100_000_000
const SHARE_OF_STEPS = 1 / 3

const membersByPrototype = new Map<object | null, Members>()

export function membersOf(value: object): Members {
  const prototype = Reflect.getPrototypeOf(value)
  const known = membersByPrototype.get(prototype)
  if (known !== undefined) return known
  const byName = new Map<string, Function>()
  const late: string[] = []
  let library = ''
  for (let holder = prototype; holder !== null && holder !== Object.prototype; holder = Reflect.getPrototypeOf(holder)) {
    for (const [at, key] of Reflect.ownKeys(holder).entries()) {
      const name = key === Symbol.iterator ? ITERATOR : key
      if (typeof name !== 'string' || byName.has(name)) continue
      const { get, value: method } = Reflect.getOwnPropertyDescriptor(holder, key) ?? {}
      const member = get ?? (METHODS.includes(name) ? method : undefined)
      const place = packageOf(member)
      if (place === undefined) continue
      byName.set(name, member)
      if (key === name && at >= (firstMemberCounts.get(holder) ?? 0)) late.push(name)
      library ||= place
    }
  }
  const members = { library, byName, late, hash: sourceOf([...byName.values()][0])?.hash ?? '' }
  membersByPrototype.set(prototype, members)
  return members
}

/** Call this when the views are done, since a library may add members later. */
export const forgetMembers = (): void => membersByPrototype.clear()

/** @returns the function that says whether steps are left for one more instance. */
export function budgetOfViews(): () => boolean {
  const left = host(STEPS_LEFT)
  const floor = left - Math.min(MAX_STEPS, left * SHARE_OF_STEPS)
  return () => host(STEPS_LEFT) > floor
}

/** The names of the members, in the order in which {@link viewsOf} needs them. */
export const namesOf = ({ byName }: Members): string[] =>
  [...byName.keys()].toSorted((one, other) => METHODS.indexOf(one) - METHODS.indexOf(other))

/** Runs members, which can begin no effect and no timer. They may change the instance. */
export function viewsOf(instance: object, names: readonly string[], carried: Carried): string[] {
  const items = { areEndless: false }
  return names.map((name) => (items.areEndless && CONVERSIONS.includes(name) ? SKIPPED : viewOf(instance, name, carried, items)))
}

function viewOf(instance: object, name: string, carried: Carried, items: { areEndless: boolean }): string {
  const member = membersOf(instance).byName.get(name)
  if (member === undefined) return MISSING
  host(TAKE_USES)
  turn.migration = {}
  try {
    const result: unknown = Reflect.apply(member, instance, [])
    const text = textOf(name === ITERATOR ? firstItemsOf(Object(result), items) : result, { carried }, 0)
    return host(TAKE_USES) & CLOCK_OR_RANDOMNESS ? VARIES + text : text
  } catch (thrown) {
    return thrown instanceof UseOfLost ? TOUCHES_LOST : THROWS
  } finally {
    turn.migration = undefined
  }
}

function firstItemsOf(iterator: Iterator<unknown>, all: { areEndless: boolean }): unknown[] {
  const items: unknown[] = []
  let next = iterator.next()
  for (; !next.done && items.length < MAX_ITEMS; next = iterator.next()) items.push(next.value)
  const floor = next.done ? 0 : host(STEPS_LEFT) - MAX_ITERATOR_STEPS
  for (let count = 0; !next.done && (count % 100 > 0 || host(STEPS_LEFT) > floor); count++) next = iterator.next()
  all.areEndless = !next.done
  return items
}

/** What a value shows as a whole, with the `toJSON` of each instance of a library in it. */
export const shownBy = (value: unknown): string => textOf(value, { carried: new Set() }, 0)

function textOf(value: unknown, walk: { readonly carried: Carried; seen?: Set<object> }, depth: number): string {
  if (typeof value === 'function') return 'function'
  if (!isObject(value)) return typeof value === 'string' ? `"${value}"` : `${(typeof value)[0]}${String(value)}`
  if (walk.carried.has(value) || walk.seen?.has(value) || depth > MAX_DEPTH) return '#'
  ;(walk.seen ??= new Set()).add(value)
  if (value instanceof Promise) void value.catch(() => undefined)
  if (value instanceof Date) return `d${value.getTime()}`
  return `[${partsShownBy(Object(value))
    .map((part) => textOf(part, walk, depth + 1))
    .join()}]`
}

/** The fields of another instance may be the caches of a module, so only what that shows as a whole counts. */
function partsShownBy(value: Fields): unknown[] {
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype === Object.prototype || prototype === null) return Object.entries(value).flat()
  if (prototype === Map.prototype) return Array.from<unknown>(Object(value)).flat()
  if (prototype === Array.prototype || prototype === Set.prototype || ArrayBuffer.isView(value)) return Array.from(Object(value))
  const { byName } = membersOf(value)
  const member = byName.get('toJSON') ?? byName.get('toString')
  return member === undefined ? [] : [Reflect.apply(member, value, [])]
}
