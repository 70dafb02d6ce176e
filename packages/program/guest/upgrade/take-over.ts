// Calls `upgraded(former)` of an object, and then carries each field that it has not given a value.
import { unwatched } from '../console.js'
import { areAlike, contentsOf, isObject } from '../contents.js'
import type { Fields } from '../objects.js'
import { assign, endedTimers, hasSetter, type Key, kindOf, nameOfKey } from './fields.js'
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
  /** A copy of the contents of `fresh` from before `upgraded` first accessed it. */
  contents?: readonly unknown[]
  /** Whether accessors stand in its place. Those of a #private field cannot. */
  isWatched: boolean
  /** What it has while it is watched. */
  value: unknown
  /** Whether `upgraded` has read it from `former`. */
  isRead: boolean
  /** Whether `upgraded` has read it from `this` before it assigned it. */
  isFreshRead: boolean
  isAssigned: boolean
}

/** The object that `upgraded` runs for. The accessors and the proxy's handler are shared, since making them for each object is slow. */
let present: { readonly object: Fields; readonly fields: Map<Key, Field> } = { object: {}, fields: new Map() }
const accessors = new Map<string, PropertyDescriptor>()
const WATCH_FORMER: ProxyHandler<Fields> = {
  get(former, name) {
    const field = present.fields.get(name)
    if (field !== undefined && !field.isRead) noteRead(present.object, field, former[name])
    return former[name]
  },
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

/** It runs for each object, and the engine is slow, so the loops here are plain. */
export function takeOver(object: Fields, former: Fields): void {
  const privateKeys = privateKeysOf(object)
  const privateNames = privateKeys.length === 0 ? [] : distinctNames(privateKeys.map(nameOfKey))
  const isPlain = Reflect.getPrototypeOf(former) === Object.prototype
  const fields = new Map<Key, Field>()
  for (const name of Object.keys(former)) {
    if (isPlain || !Array.isArray(former) || !/^\d+$/.test(name))
      fields.set(name, watch(object, name, name[0] === '#' ? (privateKeys[privateNames.indexOf(name)] ?? name) : name))
  }
  present = { object, fields }
  const items = isPlain ? [] : itemsOf(object)
  const given = isPlain ? new Proxy(former, WATCH_FORMER) : former
  unwatched.set(given, former)
  const result: unknown = Reflect.apply(Object(object['upgraded']), object, [given])
  unwatched.delete(given)
  if (result instanceof Promise) throw new Error('upgraded(former) must not be async, since an error in it has to fail the upgrade')
  for (const field of fields.values()) {
    if (!field.isWatched) continue
    if (Reflect.getOwnPropertyDescriptor(object, field.key)?.get === undefined) field.isAssigned = true
    else Object.defineProperty(object, field.key, { value: field.value, writable: true })
  }
  for (const field of fields.values()) noted[settle(object, field, former)].add(field.name)
  if (!isPlain && areAlike(items, itemsOf(object))) carryItems(object, former)
}

function watch(object: Fields, name: string, key: Key): Field {
  const own = Reflect.getOwnPropertyDescriptor(object, key)
  const isDeclared = own !== undefined && 'value' in own
  const isWatched = key === name && own?.configurable === true && own.writable === true
  if (isWatched) Object.defineProperty(object, key, accessors.get(name) ?? accessorsOf(name))
  const fresh: unknown = own?.value
  return { name, key, isDeclared, isWatched, fresh, value: fresh, isRead: false, isFreshRead: false, isAssigned: false }
}

function accessorsOf(name: string): PropertyDescriptor {
  const get = (): unknown => {
    const field = present.fields.get(name)
    if (field === undefined || field.isAssigned) return field?.value
    field.contents ??= contentsOf(field.fresh, present.object)
    field.isFreshRead = true
    return field.value
  }
  const set = (value: unknown): void => void Object.assign(present.fields.get(name) ?? {}, { value, isAssigned: true })
  accessors.set(name, { get, set })
  return { get, set }
}

function noteRead(object: Fields, field: Field, value: unknown): void {
  field.isRead = true
  const { fresh, isDeclared, key, isWatched } = field
  // Without a watch, assigning the initial value would look like assigning nothing. So a simple value is carried now.
  const isSimple = fresh === null || fresh === undefined || (typeof fresh !== 'function' && !isObject(fresh) && !isObject(value))
  if (isDeclared && !isWatched && isSimple && Object.is(object[key], fresh)) {
    assign(object, key, value)
    field.fresh = object[key]
  } else field.contents ??= contentsOf(fresh, object)
}

function settle(object: Fields, field: Field, former: Fields): 'kept' | 'changed' | 'dropped' {
  const { name, key, fresh, contents, isDeclared, isRead, isFreshRead } = field
  if (field.isWatched && !field.isAssigned && contents === undefined && Object.hasOwn(former, name)) {
    assign(object, key, former[name])
    return 'kept'
  }
  const value = former[name]
  const own = Reflect.getOwnPropertyDescriptor(object, key)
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
  const mayDiffer = isRead && !(isObject(value) && isObject(fresh) && Reflect.getPrototypeOf(value) === Reflect.getPrototypeOf(fresh))
  const [was, is] = mayDiffer ? [kindOf(value), kindOf(fresh)] : []
  if (was !== undefined && is !== undefined && was !== is && (isObject(value) || isObject(fresh))) {
    // A loop that converts the items of an empty collection does nothing.
    if (isObject(value) && itemsOf(value).length + Object.keys(value).length === 0 && !(value instanceof Date)) return 'changed'
    throw new Error(
      `upgraded(former) has read ${name}, which was ${was} and is ${is} now, and has not set it; assign it, or delete it from former`,
    )
  }
  if (isFreshRead && !isRead && !isAsBefore())
    noted.warnings.add(`upgraded(former) has used this.${name}, which gets its former value only afterwards; use former.${name}`)
  if (!isDeclared && hasSetter(object, key)) object[key] = value
  else assign(object, key, value)
  return 'kept'
}

function itemsOf(value: object): unknown[] {
  return value instanceof Map ? [...value].flat() : value instanceof Set || Array.isArray(value) ? [...value] : []
}

/** Carries the items of a class that extends a collection. */
export function carryItems(object: object, former: object): void {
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
