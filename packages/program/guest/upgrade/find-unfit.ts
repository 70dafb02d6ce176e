// Looks into the fields of one object for values that even an upgrade to the same program would refuse. It looks at a bounded number of
// values, calls none of the user's code, and keeps nothing of what it has seen.
import { home } from '../home.js'
import { host, KEY_COUNT, PRIVATE_KEYS } from '../host.js'
import type { Fields } from '../objects.js'
import { makerOfDinero } from './dinero.js'
import { type Family, familyOf } from './families.js'
import { FEED, transientOf } from './format.js'
import { isKnown, needingArguments, referenceToFunction, resolve } from './origins.js'

export interface Unfit {
  readonly value: unknown
  readonly path: string
  readonly what: string
  /** What to do, other than making the field transient. */
  readonly remedy: string
}

interface Judged extends Family {
  readonly remedy?: string
}

interface Search {
  /** The first such value of each field. */
  readonly found: ReadonlyMap<string, Unfit>
  /** Whether it has seen every value. */
  readonly isWhole: boolean
  /** The work that it has taken, in values. */
  readonly cost: number
}

/** An object or a collection whose values are being looked at. */
interface Holder {
  readonly parent: Holder | undefined
  /** Its index among the values of its parent. */
  readonly index: number
  readonly values: readonly unknown[]
  readonly keyOf: (index: number) => string
  /** How many of the values are done, and where those after the newest ones begin. */
  done: number
  readonly offset: number
}

/** The engine's iterators have `drop`, which our types lack. */
type Skipping = Iterable<unknown> & { drop(count: number): Iterator<unknown> }

const MAX_VALUES = 500
/** So many values of a holder are taken at a time. The first of them are its last ones, which is where a call has added something. */
const STRIDE = 8
/** The keys of an object can only be listed all at once, which takes memory. */
const MAX_KEYS = 2000
/** An entry of a Map or a Set can only be reached by way of those before it. */
const MAX_ENTRIES = 10_000
/** Passing so many keys or entries takes about as long as looking at one value. */
const PASSED_PER_VALUE = 16
const COST_OF_CLASS = 50
const MAX_COST = 2000

/** An own heap does without, since it would be stored with each object. */
const keptFamilies = new WeakMap<object, Judged>()
/** Chooses what is looked at in a large state. It is not `Math.random`, whose numbers are the program's. */
let seed = 1

const draw = (count: number): number => (seed = (seed * 48_271) % 2_147_483_647) % count

export function findUnfit(object: Fields): Search {
  const families = home.isOwn ? new WeakMap<object, Judged>() : keptFamilies
  const found = new Map<string, Unfit>()
  const seen = new Set<unknown>().add(object)
  const open: Holder[] = []
  let isWhole = true
  let cost = 0

  function hold(parent: Holder | undefined, index: number, values: readonly unknown[], keyOf: Holder['keyOf']): void {
    if (values.length > 0) open.push({ parent, index, values, keyOf, done: 0, offset: draw(values.length) })
  }

  function note(holder: Holder, index: number, value: unknown, what: string, remedy = 'store plain data in its place'): void {
    const keys = [holder.keyOf(index)]
    for (let step = holder; step.parent !== undefined; step = step.parent) keys.unshift(step.parent.keyOf(step.index))
    const field = String(keys[0]).slice(1)
    if (!found.has(field)) found.set(field, { value, path: `this${keys.slice(0, 11).join('')}`, what, remedy })
  }

  function holdKeys(parent: Holder | undefined, index: number, value: Fields, family?: Pick<Family, 'transient' | 'privateKeys'>): void {
    const count = host(KEY_COUNT, value)
    if (count > MAX_KEYS) return void (isWhole = false)
    cost += count / PASSED_PER_VALUE
    if (parent !== undefined && Object.getOwnPropertySymbols(value).length > 0)
      return note(parent, index, value, 'an object with a symbol as a key')
    let keys: (string | symbol)[] = Object.getOwnPropertyNames(value)
    const nameOf = (key: string | symbol | undefined): string => (typeof key === 'string' ? key : (key?.description ?? ''))
    if (family !== undefined) {
      const marked = family.privateKeys.filter(({ description }) => description?.startsWith('#'))
      keys = [...keys, ...marked].filter((key) => !family.transient.has(nameOf(key)))
    }
    if (keys.length > MAX_VALUES) {
      isWhole = false
      keys = keys.splice(draw(keys.length - STRIDE), MAX_VALUES / 4).concat(keys.slice(-STRIDE))
    }
    cost += keys.length / 2
    const values = keys.map((key) => (typeof key === 'symbol' ? value[key] : Reflect.getOwnPropertyDescriptor(value, key)?.value))
    hold(parent, index, values, (at) => `.${nameOf(keys[at])}`)
  }

  function holdEntries(parent: Holder, index: number, collection: Map<unknown, unknown> | Set<unknown>): void {
    const { prototype } = collection instanceof Map ? Map : Set
    const size = Math.min(MAX_ENTRIES, Reflect.get(prototype, 'size', collection))
    const start = size > MAX_VALUES ? draw(size - MAX_VALUES / 4 - STRIDE) : undefined
    const listOf = (kind: 'keys' | 'values'): unknown[] => {
      cost += size / PASSED_PER_VALUE
      const all: Skipping = Object(Reflect.apply(prototype[kind], collection, []))
      if (start === undefined) return [...all]
      isWhole = false
      // Unlike `take`, this leaves the iterator open.
      const next = (passed: number, length: number): unknown[] => {
        const rest = all.drop(passed)
        return Array.from({ length }, () => rest.next().value)
      }
      return [...next(start, MAX_VALUES / 4), ...next(size - start - MAX_VALUES / 4 - STRIDE, STRIDE)]
    }
    const keys = listOf('keys')
    if (collection instanceof Set) return hold(parent, index, keys, () => '.values()')
    const shown = (key: unknown): string => (typeof key === 'string' || typeof key === 'number' ? JSON.stringify(key).slice(0, 40) : '…')
    hold(parent, index, listOf('values'), (at) => `.get(${shown(keys[at])})`)
    hold(
      parent,
      index,
      keys.filter((key) => typeof key !== 'string' && typeof key !== 'number'),
      () => '.keys()',
    )
  }

  function visit(holder: Holder, index: number, value: Fields): void {
    // The engine counts no keys for a proxy, whose traps must not run.
    if (host(KEY_COUNT, value) < 0) return
    const prototype = Reflect.getPrototypeOf(value)
    if (prototype === Array.prototype) return hold(holder, index, Object(value), (at) => `[${at}]`)
    if (prototype === Map.prototype || prototype === Set.prototype) return holdEntries(holder, index, Object(value))
    if (prototype === null || prototype === Object.prototype)
      return Object.hasOwn(value, 'toJSON') && makerOfDinero(value) !== undefined ? undefined : holdKeys(holder, index, value)
    if (prototype === Date.prototype) return
    let family = families.get(prototype)
    if (family === undefined) {
      families.set(prototype, (family = judged(familyOf(value, prototype))))
      cost += COST_OF_CLASS
    }
    if (family.leaf !== undefined || family.name === FEED || family.name === 'default') return
    if (family.lost !== undefined) return note(holder, index, value, family.lost, family.remedy)
    if (family.kind === 'Array') return hold(holder, index, Object(value), (at) => `[${at}]`)
    if (family.kind === 'Map' || family.kind === 'Set') holdEntries(holder, index, Object(value))
    holdKeys(holder, index, value, family)
  }

  function advance(holder: Holder, count: number): void {
    const { values, offset } = holder
    // No field is newer than another, and each must get its turn where the first ones take all the work.
    const newest = holder.parent === undefined ? 0 : STRIDE
    for (const end = Math.min(values.length, holder.done + count); holder.done < end && cost < MAX_COST; holder.done++) {
      const index = holder.done < newest ? values.length - 1 - holder.done : (offset + holder.done) % (values.length - newest)
      const value = values[index]
      looked++
      if (typeof value === 'symbol') note(holder, index, value, 'a symbol')
      else if ((typeof value !== 'object' && typeof value !== 'function') || value === null || seen.has(value)) continue
      else if (typeof value === 'object') visit(holder, index, Object(seen.add(value) && value))
      else if (isFitFunction(value)) seen.add(value)
      else note(holder, index, value, 'a function')
    }
  }

  let looked = 0
  holdKeys(undefined, 0, object, { transient: transientOf(Reflect.getPrototypeOf(object)), privateKeys: host(PRIVATE_KEYS, object) })
  if (open[0] !== undefined) advance(open[0], MAX_VALUES)
  while (open.length > 0 && looked < MAX_VALUES && cost < MAX_COST) {
    const at = draw(open.length)
    const holder: Holder = Object(open[at])
    advance(holder, STRIDE)
    if (holder.done === holder.values.length) open.splice(at, 1)
  }
  return { found, isWhole: isWhole && open.length === 0, cost: cost + looked }
}

/** Counts a class as lost too if this program would not find it again, or could not make it. */
function judged(family: Family): Judged {
  const { name, origin, lost, privateKeys, transient } = family
  if (lost !== undefined || origin === undefined) return family
  const Class = resolve([String(name), origin], true)
  const what = `an instance of ${name}`
  if (Class === undefined && origin.hasWeakData) return { ...family, lost: `${what} with data in a WeakMap` }
  if (Class === undefined) return { ...family, lost: what, remedy: 'declare its class at the top level under a name of its own' }
  if (!needingArguments.has(Class) || privateKeys.length + transient.size === 0) return family
  return { ...family, lost: `${what} with #private or transient members`, remedy: `let \`new ${origin.name}()\` work without arguments` }
}

const keptFunctions = new WeakSet<object>()

function isFitFunction(value: object): boolean {
  if (keptFunctions.has(value)) return true
  const reference = isKnown(value) ? referenceToFunction(value) : undefined
  if (reference === undefined || resolve(reference) === undefined) return false
  if (!home.isOwn) keptFunctions.add(value)
  return true
}
