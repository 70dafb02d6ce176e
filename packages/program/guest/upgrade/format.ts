// What `leave` gives to `enter`. A program keeps the `leave` that it was built with, so `enter` must read every version of this.
//
// The state is one stream of tokens, cut into parts that are each a JSON list after the letter J. The letter + marks a piece of a part that
// the next one continues. The stream is the header, the name and a value of each object, the schedules, the sessions, the values of
// the variables, and then the content of every node in the order of their first mention. So no step recurses, no part is large, and what was shared stays shared.
//
// A value is a string, a truth value or null as itself, or a number that says what follows. The numbers from NODE on mention a new node
// of that shape. The content of a node is its length and items if it has any, and then the values of its shape's keys.
//
// Older programs ignore what they do not know. So a state has version 2 only if they would lose something by that,
// version 3 only if it has sessions, version 4 only if it has reached a migration, and version 5 only if a variable has changed.
import type { UpgradeWork } from '@dwcp/interface'
import type { EnvChange } from '../../src/messages/env.js'
import type { StoredEnv } from '../env.js'
import { host, PRIVATE_KEYS } from '../host.js'
import type { Fields } from '../objects.js'
import type { Order } from '../outbox.js'
import type { Constant } from './constants.js'
import type { Origin } from './origins.js'
import type { Change, Path, Place, ToldChange } from './variable-paths.js'

export const VERSION = 5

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
export type Shape = readonly [kind: Kind, name: string | null, keys: readonly (string | readonly [string])[], more?: ShapeDetails]

export interface ShapeDetails {
  /** The keys that are not enumerable. */
  readonly hidden?: readonly string[]
  /** What the one object of this shape is made from, if its class is in SEALED. */
  readonly sealed?: readonly unknown[] | undefined
  /** The keys that hid a member of their class in the former program already. */
  readonly shadows?: readonly string[] | undefined
  /** Is absent for a built-in class, and if a program of 3.2.0 or before has written the shape. */
  readonly origin?: Origin | undefined
  /** The static field of a library's class that has held the one object of this shape. */
  readonly constant?: Constant | undefined
  /** Where the top level has put the one object of this shape. */
  readonly place?: Place | undefined
  /** Whether its objects were keys of a weak collection that the top level of the program had made. */
  readonly isWeakKey?: boolean | undefined
}

/** What was under way. The first programs did not write it, and left only when they had no calls and effects. */
export interface Work {
  /** The lowest position that a feed may use, which a revert has raised. */
  readonly firstPosition?: number
  /** Where new feeds begin, and the highest position of any feed. */
  readonly positions?: { readonly start: number; readonly highest: number }
  readonly timerIds: readonly number[]
  /** Without those that a constructor has set. */
  readonly timers: readonly UpgradeWork[]
  /** A call is working if it has a timer or an effect. Any other waits for what somebody else does. */
  readonly calls: readonly { readonly ticket: number | undefined; readonly method: string; readonly isWorking: boolean }[]
  /** Their bodies are in base64. */
  readonly effects: readonly (Omit<Order, 'body'> & { readonly body: string; readonly method: string; readonly isSent: boolean })[]
  readonly methodsOfConstructors: readonly string[]
  readonly signaturesOfConstructors?: readonly string[]
  readonly fieldsOfSetUp: readonly string[] | undefined
}

export interface Header {
  readonly version: number
  /** The number of the migration that its objects have reached. It is absent for 0. */
  readonly migration?: number
  readonly incarnation: string
  readonly lastId: number
  readonly objects: number
  /** How many timers are left behind. */
  readonly timers: number
  /** Whether a list of schedules follows the objects, as one value. */
  readonly hasSchedules?: boolean
  /** Whether the sessions follow after that, as one value. */
  readonly hasSessions?: boolean
  /** The variables that have changed. If this is there, a list with a value for each follows the sessions. */
  readonly variables?: readonly Change[] | undefined
  /** The changed variables that are left out, since the class lists them in `startsOver`. */
  readonly startedOver?: readonly string[]
  /** The lasting names of the variables that a constructor may have changed unseen. It is absent if the node has not compared the heap. */
  readonly unwatched?: readonly string[] | undefined
  /** The variables that a constructor has written after a wait, or may have. */
  readonly variablesOfSetUp?: readonly (readonly [Path, isSure: boolean])[] | undefined
  /** Whether the last part goes on with the views of all instances of libraries. Programs of 3.3.0 and before neither write nor read those. */
  readonly hasViews?: boolean
  /** The packages that the class names in its list of that name. */
  readonly acceptedChanges?: readonly string[]
  readonly work?: Work
  readonly env?: StoredEnv | undefined
}

/** The node may put parts with these before those of the former program, so that the constructors find all of `env`. */
export interface FirstPart {
  readonly envChange?: EnvChange
  /** The variables that have changed since the build. A former program that can write them gets this part itself, as an order. */
  readonly changes?: readonly ToldChange[]
  /** The names of those that only the node can see, whether they have changed or not. */
  readonly unwatched?: readonly string[]
  /** The libraries whose values the next class does not compare. */
  readonly accepted?: readonly string[]
}

/** No export can have this name. */
export const FEED = '@dwcp/program Feed'

export const ERRORS: readonly Function[] = [TypeError, RangeError, SyntaxError, ReferenceError, URIError, EvalError, AggregateError]

/** The keys of an object's #private fields. One whose name lacks the `#` marks that it has #private methods, and has no value. */
export function privateKeysOf(object: Fields): symbol[] {
  return host(PRIVATE_KEYS, object)
}

export function transientOf(prototype: object | null): ReadonlySet<unknown> {
  const listed: unknown = prototype === null ? undefined : Reflect.get(Object(prototype.constructor), 'transient')
  return new Set(Array.isArray(listed) ? listed : [])
}
