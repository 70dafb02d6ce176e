// What the objects of one prototype are to an upgrade. `leave` writes them by this, and the check of fields judges them by it.
import { Feed } from '../../src/feed.js'
import { CLASS_OF, host } from '../host.js'
import type { Fields } from '../objects.js'
import { ERRORS, FEED, type Kind, privateKeysOf, transientOf } from './format.js'
import { LEAF_NAMES, SEALED } from './leaves.js'
import { type Origin, referenceToClass } from './origins.js'

export interface Family {
  readonly kind: Kind
  readonly name: string | null
  readonly origin: Origin | undefined
  readonly leaf: string | undefined
  /** What such an object is, in words, if no program could take it. */
  readonly lost: string | undefined
  /** Gives the data of an object whose class is in SEALED. */
  readonly split: ((value: never) => readonly unknown[]) | undefined
  readonly privateKeys: readonly symbol[]
  readonly transient: ReadonlySet<unknown>
}

const BASES = [Array, Map, Set, Error] as const
const KINDS: readonly Kind[] = ['Array', 'Map', 'Set', 'Error']
/** The classes of the runtime whose instances keep all that they have in their keys, or are in SEALED. */
const BUILT_IN: ReadonlyMap<unknown, string> = new Map([
  [Feed.prototype, FEED],
  ...ERRORS.map(({ prototype, name }) => [prototype, name] as const),
  ...[...SEALED].map(([name, { prototype }]) => [prototype, String(name)] as const),
])

export function familyOf(value: Fields, prototype: object | null): Family {
  const base = BASES.findIndex((Base) => value instanceof Base)
  const kind = KINDS[base] ?? 'Object'
  const leaf = LEAF_NAMES.get(prototype)
  const builtIn = prototype === null ? null : prototype === (BASES[base] ?? Object).prototype ? '' : (leaf ?? BUILT_IN.get(prototype))
  const [name = builtIn, origin] = (builtIn === undefined && referenceToClass(value, Object(prototype))) || []
  const Class: unknown = prototype && Reflect.getOwnPropertyDescriptor(prototype, 'constructor')?.value
  const ownName = typeof Class === 'function' ? Class.name.replace(/^_/, '') : ''
  // Only an ordinary object keeps all that it has in its keys. A promise or a WeakMap does not, and nor does an object of a Web API.
  const isOfRuntime = name === undefined || Reflect.getOwnPropertyDescriptor(globalThis, ownName)?.value?.prototype === prototype
  const isOrdinary = builtIn !== undefined || (!isOfRuntime && (kind !== 'Object' || host(CLASS_OF, value) === host(CLASS_OF, {})))
  return {
    kind,
    name: name ?? null,
    origin,
    leaf,
    lost: isOrdinary ? undefined : ownName === '' ? 'an object whose prototype belongs to no class' : `a ${ownName}`,
    split: SEALED.get(builtIn)?.split,
    privateKeys: privateKeysOf(value),
    transient: transientOf(prototype),
  }
}
