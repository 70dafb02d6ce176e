// Calls `upgraded(former)` of an object, and then carries each field that it has not given a value.
import { unwatched } from '../console.js'
import { areAlike, contentsOf, isObject } from '../contents.js'
import type { Fields } from '../objects.js'
import { assign, define, endedTimers, hasSetter, type Key, kindOf, nameOfKey } from './fields.js'
import { privateKeysOf } from './format.js'
import { noted } from './report.js'

/** One former field, and what `upgraded` does with it. */
interface Field {
  readonly name: string
  readonly key: Key
  /** Whether the new constructor has made it. */
  readonly isDeclared: boolean
  /** What it has while `upgraded` has not assigned it. */
  fresh: unknown
  /** The contents of that when `upgraded` first came near it. */
  contents?: readonly unknown[]
  /** Is absent if the field cannot be watched, as a #private one cannot. It turns the field into an ordinary one again. */
  unwatch?: () => void
  /** Whether `upgraded` has read it from `former`. */
  isRead: boolean
  /** Whether `upgraded` has read it from `this` before it assigned it. */
  isFreshRead: boolean
  isAssigned: boolean
}

/** The names of fields in `former`. A class and its parent can each have a #private field of one name. */
export function distinctNames(names: readonly string[]): string[] {
  const counts = new Map<string, number>()
  return names.map((name) => {
    const count = (counts.get(name) ?? 0) + 1
    counts.set(name, count)
    return count === 1 ? name : `${name} (${count})`
  })
}

export function takeOver(object: Fields, former: Fields): void {
  const privateKeys = privateKeysOf(object)
  const keys = new Map(distinctNames(privateKeys.map(nameOfKey)).map((name, at) => [name, privateKeys[at]]))
  const isPlain = Reflect.getPrototypeOf(former) === Object.prototype
  const names = Object.keys(former).filter((name) => !Array.isArray(former) || !/^\d+$/.test(name))
  const fields = new Map<Key, Field>(names.map((name) => [name, watch(object, name, keys.get(name) ?? name)]))
  const items = isPlain ? [] : itemsOf(object)
  const get = (_: object, name: Key): unknown => {
    const field = fields.get(name)
    if (field !== undefined && !field.isRead) noteRead(object, field, former[name])
    return former[name]
  }
  const given = isPlain ? new Proxy(former, { get }) : former
  unwatched.set(given, former)
  const result: unknown = Reflect.apply(Object(object['upgraded']), object, [given])
  unwatched.delete(given)
  if (result instanceof Promise) throw new Error('upgraded(former) must not be async, since an error in it has to fail the upgrade')
  for (const field of fields.values()) field.unwatch?.()
  for (const field of fields.values()) noted[settle(object, field, former)].add(field.name)
  if (!isPlain && areAlike(items, itemsOf(object))) carryItems(object, former)
}

function watch(object: Fields, name: string, key: Key): Field {
  const own = Reflect.getOwnPropertyDescriptor(object, key)
  const isDeclared = own !== undefined && 'value' in own
  const field: Field = { name, key, isDeclared, fresh: own?.value, isRead: false, isFreshRead: false, isAssigned: false }
  if (typeof key !== 'string' || !own?.configurable || !own.writable) return field
  let value = field.fresh
  const get = (): unknown => {
    field.contents ??= contentsOf(field.fresh, object)
    field.isFreshRead ||= !field.isAssigned
    return value
  }
  const set = (given: unknown): void => {
    value = given
    field.isAssigned = true
  }
  Object.defineProperty(object, key, { get, set })
  field.unwatch = () => {
    if (Reflect.getOwnPropertyDescriptor(object, key)?.get === get) define(object, key, value, own.enumerable === true)
    else field.isAssigned = true
  }
  return field
}

function noteRead(object: Fields, field: Field, value: unknown): void {
  field.isRead = true
  const { fresh, isDeclared, key, unwatch } = field
  // Without a watch, assigning the initial value would look like assigning nothing. So a simple value is carried now.
  const isSimple = fresh === null || fresh === undefined || (typeof fresh !== 'function' && !isObject(fresh) && !isObject(value))
  if (isDeclared && unwatch === undefined && isSimple && Object.is(object[key], fresh)) {
    assign(object, key, value)
    field.fresh = object[key]
  } else field.contents ??= contentsOf(fresh, object)
}

function settle(object: Fields, field: Field, former: Fields): 'kept' | 'changed' | 'dropped' {
  const { name, key, fresh, contents, isDeclared, isRead, isFreshRead } = field
  const [value, own] = [former[name], Reflect.getOwnPropertyDescriptor(object, key)]
  const isAssigned = field.isAssigned || (isDeclared ? !Object.is(own?.value, fresh) : own !== undefined && 'value' in own)
  const isChanged = isAssigned || (contents !== undefined && !areAlike(contents, contentsOf(fresh, object)))
  const isAsBefore = (): boolean => Object.is(own?.value, value) || areAlike(contentsOf(own?.value, object), contentsOf(value, object))
  if (isAssigned && endedTimers.has(own?.value)) object[key] = fresh
  if (!Object.hasOwn(former, name)) return isChanged && isRead ? 'changed' : 'dropped'
  if (isChanged && isRead) return Object.is(own?.value, value) ? 'kept' : 'changed'
  if (isAssigned) {
    if (isAsBefore()) return 'kept'
    if (!isFreshRead) return 'dropped'
    throw new Error(
      `upgraded(former) has computed this.${name} from its initial value, which would lose the former one; use former.${name}`,
    )
  }
  if (isRead && !isDeclared) return 'dropped'
  if (name.startsWith('#') && key === name) throw new Error(`upgraded(former) has left former['${name}'] behind; take it, or delete it`)
  const [was, is] = [kindOf(value), kindOf(fresh)]
  if (isRead && was !== undefined && is !== undefined && was !== is && (isObject(value) || isObject(fresh))) {
    // A loop that converts the items of an empty collection does nothing.
    if (isObject(value) && itemsOf(value).length + Object.keys(value).length === 0 && !(value instanceof Date)) return 'changed'
    throw new Error(
      `upgraded(former) has read ${name}, which was ${was} and is ${is} now, and has not set it; assign it, or delete it from former`,
    )
  }
  if (isFreshRead && !isRead && !isAsBefore())
    noted.warnings.add(`upgraded(former) has used this.${name}, which gets its former value only afterwards; use former.${name}`)
  if (hasSetter(object, key)) object[key] = value
  else assign(object, key, value)
  return 'kept'
}

function itemsOf(value: object): unknown[] {
  return value instanceof Map ? [...value].flat() : value instanceof Set || Array.isArray(value) ? [...value] : []
}

/** Carries the items of a class that extends a collection. */
function carryItems(object: object, former: object): void {
  if (object instanceof Map && former instanceof Map) {
    Map.prototype.clear.call(object)
    for (const [key, item] of former) Map.prototype.set.call(object, key, item)
  } else if (object instanceof Set && former instanceof Set) {
    Set.prototype.clear.call(object)
    for (const item of former) Set.prototype.add.call(object, item)
  } else if (Array.isArray(object) && Array.isArray(former)) {
    object.length = 0
    object.length = former.length
    former.forEach((item, at) => (object[at] = item))
  } else if (itemsOf(former).length > 0) noted.dropped.add('the items of the collection that the class extended')
}
