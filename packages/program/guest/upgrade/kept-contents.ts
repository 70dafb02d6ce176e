// Lets code run on values as if they were copies. A real copy would need the constructors of instances with #private fields.
import { isObject } from '../contents.js'
import type { Fields } from '../objects.js'
import { privateKeysOf } from './format.js'
import { Lost } from './lost.js'

/** What one object held. Its items are those of a collection, its time, or its bytes. */
type Kept = readonly [object: Fields, keys: readonly (string | symbol)[], values: readonly unknown[], items: unknown]

/**
 * Notes all that some carried values lead to, but not through the `others`. The engine is slow, so the loops here are plain.
 *
 * @returns the function that undoes each change of it.
 */
export function keepContents(roots: readonly object[], others: ReadonlySet<unknown>): () => void {
  const reached = new Set<unknown>(roots)
  const all: Kept[] = []
  const reach = (parts: readonly unknown[]): void => {
    for (let i = 0; i < parts.length; i++) if (typeof parts[i] === 'object') reached.add(parts[i])
  }
  for (const one of reached) {
    if (!isObject(one) || others.has(one) || one instanceof Lost) continue
    if (ArrayBuffer.isView(one)) {
      reached.add(one.buffer)
      continue
    }
    const object: Fields = Object(one)
    const keys = keysOf(object)
    const values = keys.map((key) => object[key])
    const items = itemsOf(object)
    reach(values)
    if (Array.isArray(items)) reach(object instanceof Map ? items.flat() : items)
    all.push([object, keys, values, items])
  }
  return () => all.forEach(restore)
}

function keysOf(object: Fields): (string | symbol)[] {
  const own = Reflect.ownKeys(object)
  return (Array.isArray(object) ? own.slice(own.indexOf('length') + 1) : own).concat(privateKeysOf(object))
}

function itemsOf(object: object): unknown {
  if (Array.isArray(object)) return Object.assign([], object, { length: object.length })
  if (object instanceof Map) return [...Map.prototype.entries.call(object)]
  if (object instanceof Set) return [...Set.prototype.values.call(object)]
  return object instanceof Date ? Date.prototype.getTime.call(object) : object instanceof ArrayBuffer ? object.slice(0) : undefined
}

function restore([object, keys, values, items]: Kept): void {
  const now = keysOf(object)
  if (now.length !== keys.length || now.some((key, at) => key !== keys[at])) {
    const known = new Set(keys)
    for (const key of now) if (!known.has(key)) Reflect.deleteProperty(object, key)
  }
  keys.forEach((key, at) => Object.is(object[key], values[at]) || Reflect.set(object, key, values[at]))
  if (items !== undefined) restoreItems(object, items)
}

function restoreItems(object: object, items: unknown): void {
  if (items instanceof ArrayBuffer) new Uint8Array(Object(object)).set(new Uint8Array(items))
  else if (!Array.isArray(items)) Date.prototype.setTime.call(object, Number(items))
  else if (object instanceof Map) {
    Map.prototype.clear.call(object)
    for (const [key, item] of items) Map.prototype.set.call(object, key, item)
  } else if (object instanceof Set) {
    Set.prototype.clear.call(object)
    for (const item of items) Set.prototype.add.call(object, item)
  } else if (Reflect.set(object, 'length', 0)) Object.assign(object, items, { length: items.length })
}
