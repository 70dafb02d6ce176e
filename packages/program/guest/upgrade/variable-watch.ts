// Remembers two things that a node cannot see when it compares a heap with its build: which variables the constructors have changed, since
// calls may have undone that, and which items the top level had put into a collection.
import { isObject, partsOf } from '../contents.js'
import { host, KEY_COUNT, type ModuleVariable, PRIVATE_KEYS } from '../host.js'

type Fields = Record<string | symbol, unknown>

/** A variable or a static field. The root is an index of the variables, or -1 for the default export. */
export type Named = readonly [root: number, ...key: string[]]

/** One value that a constructor may change. */
interface Watch {
  /** It is null for a variable. */
  readonly holder: object | null
  /** The keys that have changed if the value has. */
  readonly keys: () => readonly string[]
  readonly read: () => unknown
  last: unknown
}

/** The objects of a class have one constructor, so the first ones show what it does. Watching them all would slow an upgrade down. */
const MAX_CONSTRUCTORS = 100
/** So many values are watched beside the variables themselves, the nearest to a variable first. */
const MAX_WATCHES = 500
const MAX_WATCHES_OF_OBJECT = 100
/** So many keys and values go into all digests together, and into one. Listing more keys of one object would swell the snapshot. */
const MAX_DIGESTED = 100_000
const MAX_IN_DIGEST = 20_000
const MAX_KEYS = 1000
const MAX_DEPTH = 6
const MAX_TEXT_LENGTH = 200
const WHOLE = (): string[] => ['']

/** The keys of each object, and for null the indexes of variables. A node reads this by its name. */
const changedByConstructors = new Map<object | null, Set<string>>()
/** A digest of each collection as the top level has left it. */
export const firstDigests: Map<unknown, number> = new Map()
const watches: Watch[] = []
/** What the build had, each with whether all that it held is watched. */
const inBuild: (readonly [Named, isWatched: boolean])[] = []
let roots: (readonly [root: number, read: () => unknown, isGlobal: boolean])[] = []
let constructors = 0
let digested = 0

/** Call this when the top level has run. */
export function watchVariables(variables: readonly ModuleVariable[], Main: unknown): void {
  const reached = new Set<unknown>([Main])
  const watch = (holder: object | null, keys: Watch['keys'], read: Watch['read']): void => {
    const last = read()
    reached.add(last)
    if (typeof last !== 'function') watches.push({ holder, keys, read, last })
  }
  variables.forEach((variable, index) => {
    if (variable.place !== 'global' || variable.name === 'globalThis')
      watch(
        null,
        () => [String(index)],
        () => variable.get(),
      )
  })
  const limit = watches.length + MAX_WATCHES
  const covered = new Set<unknown>()
  for (const value of reached) {
    if (!isWatchable(value)) continue
    const isCollection = Array.isArray(value) || value instanceof Map || value instanceof Set
    try {
      if (isCollection && digested < MAX_DIGESTED - MAX_IN_DIGEST) firstDigests.set(value, digestOf(value))
      if (watches.length >= limit) continue
      const values = valuesOf(value)
      for (const [keys, read] of values.slice(0, MAX_WATCHES_OF_OBJECT)) watch(value, keys, read)
      if (values.length < MAX_WATCHES_OF_OBJECT && holdsNoMore(value, values.length)) covered.add(value)
    } catch {
      // It only claims to be a collection or a date.
    }
  }
  roots = variables.flatMap((one, index) => (one.get() === Main ? [] : [[index, () => one.get(), one.place === 'global'] as const]))
  roots.push([-1, () => Main, false])
  for (const [named, value, holder] of namedValues())
    inBuild.push([named, (holder === undefined || covered.has(holder)) && liesWithin(value, covered)])
}

/** The variables and static fields as they are now. A global or a function of the user's comes before its properties. */
export function* namedValues(): Generator<readonly [Named, value: unknown, holder?: object]> {
  for (const [root, read, isGlobal] of roots) {
    const value = read()
    // A function stands for a global, whose properties count one by one.
    yield [[root], isGlobal ? Object : value]
    if (!(isGlobal || typeof value === 'function') || !isWatchable(value)) continue
    const hidden = host(PRIVATE_KEYS, value).filter(({ description }) => description?.startsWith('#'))
    for (const key of hidden) yield [[root, String(key.description)], value[key], value]
    for (const key of Object.keys(value)) yield [[root, key], Reflect.getOwnPropertyDescriptor(value, key)?.value, value]
  }
}

/** The variables and static fields that a constructor may have changed without being seen. */
export const unwatched = (): Named[] =>
  inBuild.flatMap(([named, isWatched]) => (isWatched && constructors <= MAX_CONSTRUCTORS ? [] : [named]))

export function beforeConstructor(): void {
  if (constructors < MAX_CONSTRUCTORS) beginWatch()
}

export function afterConstructor(): void {
  if (constructors++ < MAX_CONSTRUCTORS) endWatch()
}

export function beginWatch(): void {
  for (let i = 0, one = watches[0]; one !== undefined; one = watches[++i]) one.last = one.read()
}

export function endWatch(): void {
  for (let i = 0, one = watches[0]; one !== undefined; one = watches[++i]) {
    if (Object.is(one.last, one.read())) continue
    const keys = changedByConstructors.get(one.holder) ?? new Set()
    changedByConstructors.set(one.holder, keys)
    for (const key of one.keys()) keys.add(key)
  }
}

/** Whether an object has nothing but the values that {@link valuesOf} has listed. An instance may have some in a `WeakMap`. */
function holdsNoMore(object: object, listed: number): boolean {
  const prototype = Reflect.getPrototypeOf(object)
  const keys = host(KEY_COUNT, object)
  if (typeof object === 'function') return keys <= MAX_KEYS
  if (prototype === Object.prototype || prototype === null) return keys === listed - 1
  return [Array, Map, Set, Date].some((Kind) => Kind.prototype === prototype) && keys === Number(Array.isArray(object))
}

function liesWithin(value: unknown, objects: ReadonlySet<unknown>): boolean {
  const reached = new Set([value])
  for (const one of reached) {
    if (typeof one === 'function' || (isObject(one) && !objects.has(one))) return false
    if (isObject(one)) for (const part of partsOf(one)) reached.add(part)
  }
  return true
}

/** A proxy would run code, a schema holds no data, and a function has some only as the static fields of the user's class. */
export function isWatchable(value: unknown): value is Fields {
  if (!(isObject(value) || typeof value === 'function') || host(KEY_COUNT, value) < 0) return false
  return isObject(value) ? !Object.hasOwn(value, '_zod') : Reflect.get(Function.prototype, 'fileName', value) === 'program.js'
}

/** How to read the values that an object holds itself. It calls no getter, and no method of a subclass. */
function valuesOf(object: Fields): (readonly [Watch['keys'], Watch['read']])[] {
  const firstOf = <Item>(items: IteratorObject<Item>): Item[] => items.take(MAX_WATCHES_OF_OBJECT).toArray()
  const whole = (...reads: Watch['read'][]): ReturnType<typeof valuesOf> => reads.map((read) => [WHOLE, read])
  if (object instanceof Date) return whole(() => Date.prototype.getTime.call(object))
  if (object instanceof Set) {
    const items = firstOf(Set.prototype.values.call(object))
    return whole(
      () => Reflect.get(Set.prototype, 'size', object),
      ...items.map((item) => () => Set.prototype.has.call(object, item) && item),
    )
  }
  if (object instanceof Map) {
    const keys = firstOf(Map.prototype.keys.call(object))
    return whole(() => Reflect.get(Map.prototype, 'size', object), ...keys.map((key) => () => Map.prototype.get.call(object, key)))
  }
  if (Array.isArray(object) || ArrayBuffer.isView(object)) {
    const items: Fields = object
    return whole(() => items['length'], ...firstOf(Array.prototype.keys.call(items)).map((at) => () => items[at]))
  }
  if (host(KEY_COUNT, object) > MAX_KEYS) return []
  const first = new Set(Object.keys(object))
  const added = (): string[] => (host(KEY_COUNT, object) > 2 * MAX_KEYS ? [] : Object.keys(object).filter((key) => !first.has(key)))
  const own = firstOf(first.values()).filter((key) => Reflect.getOwnPropertyDescriptor(object, key)?.writable)
  const hidden = host(PRIVATE_KEYS, object).filter(({ description }) => description?.startsWith('#'))
  const named = [...hidden, ...own].map(
    (key) => [() => [typeof key === 'string' ? key : String(key.description)], () => object[key]] as const,
  )
  return typeof object === 'function' && Reflect.getOwnPropertyDescriptor(object, 'prototype')?.writable !== false
    ? named
    : [[added, () => host(KEY_COUNT, object)], ...named]
}

function digestOf(collection: object): number {
  const limit = digested + MAX_IN_DIGEST
  let digest = 0
  const add = (value: unknown, depth: number): void => {
    const text = isObject(value) || typeof value === 'function' ? '' : String(value)
    digested++
    digest = (Math.imul(digest, 31) + text.length) | 0
    for (let at = 0; at < text.length && at < MAX_TEXT_LENGTH; at++) digest = (Math.imul(digest, 31) + text.charCodeAt(at)) | 0
    if (depth === MAX_DEPTH || !isObject(value) || !isWatchable(value)) return
    for (const part of partsIn(value)) {
      if (digested >= limit) return
      add(part, depth + 1)
    }
  }
  add(collection, 0)
  return digest
}

function partsIn(object: Fields): Iterable<unknown> {
  if (Array.isArray(object)) return Array.prototype.values.call(object)
  if (object instanceof Map) return Map.prototype.entries.call(object)
  if (object instanceof Set) return Set.prototype.values.call(object)
  if (object instanceof Date) return [Date.prototype.getTime.call(object)]
  if (ArrayBuffer.isView(object) || host(KEY_COUNT, object) > MAX_KEYS) return []
  return Object.keys(object).flatMap((key) => [key, Reflect.getOwnPropertyDescriptor(object, key)?.value])
}
