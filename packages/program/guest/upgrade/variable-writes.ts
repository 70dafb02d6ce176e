// Finds the variables and static fields that a constructor writes after it has waited. Calls may have filled them by then, so this compares
// their present contents, and not only the values of the build.
import { areAlike, isObject, partsOf } from '../contents.js'
import { host, KEY_COUNT } from '../host.js'
import { isWatchable, type Named, namedValues } from './variable-watch.js'

export interface Write {
  readonly named: Named
  readonly value: unknown
  /** It is false if the variable is new, or too large to compare. */
  readonly isSure: boolean
}

/** So many keys and values of one variable are compared, and so many bytes of a buffer. Each wait of a set-up pays for them twice. */
const MAX_ENTRIES = 5000
const MAX_BYTES = 65_536

/**
 * @param object - Its fields are compared elsewhere, also if a variable leads to it.
 * @returns the function that says what has been written since.
 */
export function watchWrites(object: object): () => Write[] {
  const before = new Map(Array.from(namedValues(), ([named, value]) => [named.join(), entriesOf(value, object)]))
  return () =>
    [...namedValues()].flatMap(([named, value]) => {
      const was = before.get(named.join())
      const is = was && entriesOf(value, object)
      if (was === undefined || is === undefined) return { named, value, isSure: false }
      // The engine defines some globals at their first use.
      return Object.is(was[0], value) && areAlike(was, is) ? [] : { named, value, isSure: was[0] !== undefined || !isGlobal(named, value) }
    })
}

const isGlobal = ([, key]: Named, value: unknown): boolean => key !== undefined && Reflect.get(globalThis, key) === value

function entriesOf(value: unknown, holder: object): unknown[] | undefined {
  const all = [value]
  const seen = new Set<unknown>([holder])
  for (const one of all) {
    // A regular expression and a schema of zod 3 change at their use, and hold no data.
    if (!isObject(one) || seen.has(one) || !isWatchable(one) || one instanceof RegExp || Object.hasOwn(one, '_def')) continue
    const size = Array.isArray(one) ? one.length : host(KEY_COUNT, one)
    if (size > MAX_ENTRIES || (one instanceof ArrayBuffer && one.byteLength > MAX_BYTES)) return undefined
    seen.add(one)
    if (partsOf(one, all, MAX_ENTRIES).length > MAX_ENTRIES) return undefined
  }
  return all
}
