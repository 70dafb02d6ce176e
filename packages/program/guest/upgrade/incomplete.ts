// Follows the objects that arrive without a part of their data: what a WeakMap had of them, or the #private members that their class has
// gained. Released versions have carried such plain objects and instances of exported classes, which can be right, so those are only warned of.
import { isObject, partsOf } from '../contents.js'
import { type Class, type Fields, objects } from '../objects.js'
import { Lost, objectTo } from './lost.js'
import { declaresPrivate, isExport, isWeakKeyOfProgram, type Origin, sourceOf } from './origins.js'

type Make = () => Fields

const WEAK_KEY = {
  what: 'a key of a top-level WeakMap or WeakSet, whose entries no upgrade carries',
  remedy: 'whatever looks it up there finds nothing now',
  isDoubt: true,
}

const weakKeys = new Set<object>()
/** The instances of libraries that have weak collections, with the names of their classes. */
const holders = new Map<object, string>()

function following(make: Make, follow: (made: Fields) => unknown): Make {
  return () => {
    const made = make()
    follow(made)
    return made
  }
}

export const asWeakKey = (make: Make): Make => following(make, (made) => weakKeys.add(made))

/** For a former key that may be this program's own, as a function or a constant is. Its top level may have made that a key again. */
export function noteWeakKey(key: object): void {
  if (!(key instanceof Lost || isWeakKeyOfProgram(key))) weakKeys.add(key)
}

export const asOwnWeakKey = (make: Make): Make => following(make, noteWeakKey)

/** For the instances of a class that are made without its constructor. */
export function asUnconstructed(make: Make, Class: Class, name: string, origin: Origin | undefined): Make {
  if (origin?.hasPrivate || !declaresPrivate(Class)) return make
  const remedy = `replace it with a \`new ${name}(…)\` in a migration`
  const isDoubt = isExport(Class)
  const reason = {
    what: `an instance of ${name} without the #private members of its new class`,
    remedy: isDoubt ? remedy : `${remedy}, or `,
    isDoubt,
  }
  return following(make, (made) => objectTo(made, reason))
}

export function asInstance(make: Make, Class: Class, name: string): Make {
  const { file = '', hasWeakMaps } = sourceOf(Class) ?? {}
  return file !== '' && hasWeakMaps && !isExport(Class) ? following(make, (made) => holders.set(made, name)) : make
}

/** A library's collection may be ordered by what its WeakMap has of the keys, as a Map of immutable.js is by their hashes. */
export function objectToWeakKeys(): void {
  for (const key of weakKeys) objectTo(key, WEAK_KEY)
  if (weakKeys.size > 0) {
    const seen = new Set<object>(objects.values())
    for (const [holder, name] of holders) {
      if (!leadsToWeakKey(holder, seen)) continue
      const what = `an instance of ${name} that holds keys of a WeakMap`
      objectTo(holder, { what, remedy: 'move its items to a plain Map or array in a migration, or ', isDoubt: false })
    }
  }
  weakKeys.clear()
  holders.clear()
}

/** @param seen - Gains the objects that are known to lead to none. */
function leadsToWeakKey(holder: object, seen: Set<object>): boolean {
  const reached = new Set([holder])
  for (const one of reached) {
    if (weakKeys.has(one)) return true
    if (!seen.has(one))
      for (const part of partsOf(one)) if (isObject(part) || (typeof part === 'function' && weakKeys.has(part))) reached.add(part)
  }
  for (const one of reached) seen.add(one)
  return false
}
