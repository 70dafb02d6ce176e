// What `leave` gives to `enter`. A program keeps the `leave` that it was built with, so `enter` must read every version of this.
//
// The state is one stream of tokens, cut into parts that are each a JSON list after the letter J. The letter + marks a piece of a part that
// the next one continues. The stream is the header, the name and a value of each object, and then the content of every node
// in the order of their first mention. So no step recurses, no part is large, and what was shared stays shared.
//
// A value is a string, a truth value or null as itself, or a number that says what follows. The numbers from NODE on mention a new node
// of that shape. The content of a node is its length and items if it has any, and then the values of its shape's keys.
import { host, PRIVATE_KEYS } from '../host.js'
import type { Fields } from '../objects.js'

export const VERSION = 1

/** In an array, at its first hole: a count, and as many pairs of an index and a value, in place of the remaining items. */
export const HOLES = -1
export const NUMBER = 0
export const UNDEFINED = 1
/** NaN, the infinities and -0, as text. */
export const ODD_NUMBER = 2
export const BIG_INT = 3
/** The index of a node that was mentioned before. */
export const AGAIN = 4
/** A new shape, and then a value. */
export const SHAPE = 5
/** The name of a kind in LEAVES, a count, and as many values from which it is made. It counts as a node without content. */
export const LEAF = 6
/** What could not be written, in words. It fails the upgrade unless the new class calls the field transient. */
export const LOST = 7
export const NODE = 8

export type Kind = 'Object' | 'Array' | 'Map' | 'Set' | 'Error'

/** `name` is that of the class: '' for the kind's own and null for none. A key of a #private field is a list of its name. */
export type Shape = readonly [kind: Kind, name: string | null, keys: readonly (string | readonly [string])[]]

export interface Header {
  readonly version: number
  readonly incarnation: string
  readonly lastId: number
  readonly objects: number
  /** How many timers are left behind. */
  readonly timers: number
}

/** No export can have this name. */
export const FEED = '@dwcp/program Feed'

/** The keys of an object's #private fields. One whose name lacks the `#` marks that it has #private methods, and has no value. */
export function privateKeysOf(object: Fields): symbol[] {
  return host(PRIVATE_KEYS, object)
}

export function transientOf(prototype: object | null): ReadonlySet<unknown> {
  const listed: unknown = prototype === null ? undefined : Reflect.get(Object(prototype.constructor), 'transient')
  return new Set(Array.isArray(listed) ? listed : [])
}
