// Puts one carried value into an object of the new class, so that neither hides the other.
import { Feed } from '../../src/feed.js'
import { isObject } from '../contents.js'
import { widenFeed } from '../feeds.js'
import type { Fields } from '../objects.js'
import { timers } from '../timers.js'
import { Lost } from './lost.js'
import { isKnown } from './origins.js'
import { noted } from './report.js'

export type Key = string | symbol

/** The ids of the former program's timers. */
export const endedTimers: Set<unknown> = new Set()
/** What has to wait until all carried values have their content. */
export const whenFilled: (() => void)[] = []

const KINDS = [Array, Map, Set, Date, Feed]

export const nameOfKey = (key: Key): string => (typeof key === 'string' ? key : (key.description ?? ''))

/** Whether the new class takes the field by a setter. @throws if the class has a method or a mere getter of that name. */
export function hasSetter(sample: object, key: Key): boolean {
  // The values of decimal.js and big.js have a `constructor` of their own.
  let holder: object | null = key === 'constructor' ? null : sample
  for (; holder !== null && holder !== Object.prototype && holder !== Error.prototype; holder = Reflect.getPrototypeOf(holder)) {
    const found = Reflect.getOwnPropertyDescriptor(holder, key)
    if (found === undefined) continue
    if (found.set !== undefined) return true
    if (found.get !== undefined) throw clash(sample, key, 'a getter without a setter')
    if (holder !== sample && typeof found.value === 'function') throw clash(sample, key, 'a method')
    return false
  }
  return false
}

/** Assigns a field of an object whose constructor has run. */
export function assign(object: Fields, key: Key, value: unknown): void {
  if (key === '__proto__') return define(object, key, value, true)
  const fresh = object[key]
  if (fresh === value && fresh !== undefined) return
  // The id of a timer that the new constructor has set is worth more than that of one which has ended, or than none.
  if (typeof fresh === 'number' && timers.has(fresh) && typeof (value ?? 0) === 'number') return
  if (typeof value === 'number' && endedTimers.has(value)) return
  if (
    typeof fresh === 'function' &&
    value !== null &&
    value !== undefined &&
    !(value instanceof Lost) &&
    !(isKnown(fresh) && isKnown(value))
  )
    throw clash(object, key, 'a function')
  if (typeof fresh === 'object' && fresh !== null) compare(nameOfKey(key), fresh, value)
  if (!Reflect.set(object, key, value)) throw clash(object, key, 'read-only')
}

export function define(object: object, key: Key, value: unknown, enumerable: boolean): void {
  Object.defineProperty(object, key, { value, writable: true, enumerable, configurable: true })
}

/** What kind of value this is, in words, or undefined for one that any field can have. */
export function kindOf(value: unknown): string | undefined {
  if (value === null || value === undefined || value instanceof Lost) return undefined
  const name = isObject(value) ? (KINDS.find((Kind) => value instanceof Kind)?.name.replace(/^_/, '') ?? 'object') : typeof value
  return `${/^[Ao]/.test(name) ? 'an' : 'a'} ${name}`
}

function compare(name: string, fresh: object, value: unknown): void {
  if (fresh instanceof Feed && value instanceof Feed) {
    whenFilled.push(() => {
      if (fresh.keep > value.keep) widenFeed(value, fresh.keep)
      else if (fresh.keep < value.keep) noted.warnings.add(`${name} still keeps ${value.keep} events, since an upgrade drops none`)
    })
  } else if (!isObject(value) || Reflect.getPrototypeOf(value) !== Reflect.getPrototypeOf(fresh)) {
    const was = kindOf(value)
    const is = kindOf(fresh)
    if (was === undefined || was === is) return
    if (fresh instanceof Feed)
      throw new Error(`${name} was ${was} and is a Feed now, which the former value would hide; ${remedyFor(name)}`)
    noted.mistyped.add(name)
    noted.warnings.add(`${name} is still ${was}, although the new constructor makes it ${is}; a migration can convert it`)
  }
}

function clash(object: object, key: Key, what: string): Error {
  const name = nameOfKey(key)
  const owner = object.constructor.name.replace(/^_/, '')
  return new Error(`the field ${name} of ${owner} is ${what} in the new class, so its value has no place; ${remedyFor(name)}`)
}

function remedyFor(name: string): string {
  return `move or delete it in a migration, or drop it with \`static transient = ['${name}']\``
}
