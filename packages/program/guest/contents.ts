// Finds out whether code has changed a value in place.
import { host, PRIVATE_KEYS } from './host.js'

/** What lies deeper in a larger value is not looked at. The sizes of its collections are. */
const MAX_ENTRIES = 50_000

/** Lists all that can be reached from a value, but not through `holder`. It calls no getter. */
export function contentsOf(value: unknown, holder: object): readonly unknown[] {
  const all = [value]
  if (!isObject(value)) return all
  const seen = new Set<unknown>().add(holder)
  for (let index = 0; index < all.length && all.length < MAX_ENTRIES; index++) {
    const one = all[index]
    if (!isObject(one) || seen.has(one)) continue
    seen.add(one)
    partsOf(one, all, MAX_ENTRIES)
  }
  return all
}

/** Whether two lists of {@link contentsOf} show the same data. */
export function areAlike(one: readonly unknown[], other: readonly unknown[]): boolean {
  return one.length === other.length && one.every((part, at) => Object.is(part, other[at]) || (isObject(part) && isObject(other[at])))
}

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}

/** Adds the keys and values that an object holds itself to a list. */
export function partsOf(one: object, all: unknown[] = [], limit: number = Number.POSITIVE_INFINITY): unknown[] {
  try {
    addParts(one, all, limit)
  } catch {
    // It is a proxy that refuses to be read, or only claims to be a collection.
  }
  return all
}

function addParts(one: object, all: unknown[], limit: number): void {
  if (one instanceof Date) all.push(one.getTime())
  else if (one instanceof URL || one instanceof URLSearchParams) all.push(String(one))
  else if (one instanceof Headers) all.push(JSON.stringify([...one]))
  else if (one instanceof ArrayBuffer) all.push(Reflect.get(Uint8Array.prototype, 'toBase64').call(new Uint8Array(one)))
  else if (ArrayBuffer.isView(one)) all.push(one.buffer)
  else {
    const isCollection = one instanceof Map || one instanceof Set
    const keys = Reflect.ownKeys(one).concat(host(PRIVATE_KEYS, one))
    all.push(keys.length, isCollection && one.size)
    for (const key of keys.slice(0, limit)) all.push(key, Reflect.getOwnPropertyDescriptor(one, key)?.value)
    if (isCollection && one.size > 0) for (const [key, item] of one.entries()) if (all.push(key, item) > limit) break
  }
}
