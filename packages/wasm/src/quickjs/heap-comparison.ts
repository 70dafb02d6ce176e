// Compares the variables of a class in its heap with those in the snapshot from which that has come. The engine moves no object, so one that
// is still there has its first address. No code of the class runs.
import { ATTRIBUTE, CLASS, type EngineHeap, OBJECT, TAG, VALUE_BYTES } from './engine-heap.js'
import { redefinedKeys } from './redefined-keys.js'
import type { Root, UserCode } from './user-code.js'

/** docs/internals/wire/programs.md says what each means. */
type How = 'set' | 'add' | 'delete' | 'fill' | 'cached' | 'define' | 'lock' | 'hidden'
type Path = readonly [root: Root['id'], ...keys: string[]]
export type Change = readonly [How, ...Path]

/**
 * An object is compared key by key, as a collection that keeps its identity, as one value, with the variables that it has captured, without
 * what it compiles, or not at all.
 */
type Kind = 'keyed' | 'collection' | 'whole' | 'library function' | 'schema' | 'stateless'

/** Where a part of a unit lies. No change can be carried from a function or a schema, and a value or a schema may fill its empty places. */
type Place = 'open' | 'in value' | 'in function' | 'in schema'

/** The place of an object that changes as a whole. */
interface Unit {
  readonly object: number
  readonly path: Path
  readonly how: How
}

/** What the objects of one prototype inherit. A built-in class has no author. */
interface Family {
  readonly author: ReturnType<UserCode['authorOf']> | undefined
  readonly library?: string | undefined
  readonly members: ReadonlySet<string | number>
  /** Whether a class of a library or of the runtime is among them. That may keep data of its instances in a `WeakMap`. */
  readonly isForeign?: boolean
}

const COLLECTIONS = new Set(['Array', 'Map', 'Set'])
const TABLES = new Set(['Map', 'Set', 'WeakMap', 'WeakSet'])
/** A regular expression only notes where it has last matched, and a promise is settled once. */
const STATELESS = new Set(['RegExp', 'Promise'])
/**
 * These compile themselves at their first use, and no comparison can tell that from a change of data. Their code is known to keep nothing
 * of what passes through it. A Hono app lists its routes outside of its router, so one that was added is seen. Of a schema, the definition
 * is compared, and the properties that the user has assigned.
 */
const ROUTERS = 'hono/dist/router/'
const SCHEMAS = 'zod/'
/** An iterator has its collection, and then its kind and its position. */
const ITERATOR_BYTES = 16
/** Where the data of a typed array or a `DataView` has its buffer. */
const VIEW_BUFFER = 12
/** The data of a bound function is the function and its `this`, and then these. */
const BOUND = { count: 16, arguments: 24 } as const
/** Where a `TextDecoder` has the character that it has begun. */
const PENDING = { start: 20, bytes: 6 } as const
/** The engine lists such keys by their number, or not at all. */
const UNORDERED_KEY = /^(#|(0|[1-9]\d{0,8})$)/

/** One comparison. Objects and values are given by their addresses. */
export class HeapComparison {
  readonly #code: UserCode
  readonly #before: EngineHeap
  readonly #now: EngineHeap
  /** The objects whose changes are told under one path, whatever else leads to them. */
  readonly #claimed = new Set<number>()
  readonly #families = new Map<number, Family>([[0, { author: undefined, members: new Set() }]])
  readonly #units: Unit[] = []
  readonly #changes: Change[] = []
  readonly #hidden = new Set<string>()
  /** These count as changed even if calls have undone that, since the next constructors would change them again. */
  readonly #constructed: ReadonlyMap<number, ReadonlySet<string>>

  constructor(code: UserCode, before: EngineHeap, now: EngineHeap) {
    this.#code = code
    this.#before = before
    this.#now = now
    this.#constructed = code.changedByConstructors(now)
  }

  changesOf(roots: readonly Root[]): Change[] {
    const alive = roots.filter(({ holders }) => holders?.some((one) => this.#isSameObject(one)) ?? true)
    this.#walk(alive.filter(({ id }) => typeof id === 'number'))
    this.#walk(alive.filter(({ id }) => typeof id === 'string'))
    const units = this.#units.map((unit) => ({ ...unit, ...this.#compareWhole(unit.object) }))
    // What two of them share must stay shared, so both are carried.
    const carried = new Set(units.flatMap(({ how, outcome, parts }) => (outcome === 'changed' && how !== 'hidden' ? parts : [])))
    for (const { how, outcome, parts, path } of units) {
      if (outcome === 'hidden' || (outcome === 'cached' && how === 'hidden')) this.#note('hidden', path)
      else if (outcome === 'changed' || parts.some((part) => carried.has(part))) this.#note(how, path)
      else if (outcome === 'cached') this.#note('cached', path)
    }
    return this.#changes
  }

  /** It goes by breadth, so that an object is told under its shortest path. */
  #walk(roots: readonly Root[]): void {
    const heap = this.#before
    // The holder of a variable is 0.
    const open = roots.map(({ id, value }): readonly [Path, number, number, holder: number] => [[id], value, value, 0])
    const globals = new Set(roots.flatMap(({ isGlobal, value }) => (isGlobal ? heap.object(value) : [])))
    for (const [path, before, now, holder] of open) {
      const object = heap.object(before)
      const isSame = this.#isSame(before, now) && !this.#constructed.get(holder)?.has(String(path.at(-1)))
      if (!isSame) this.#note('set', path)
      if (!isSame || object === 0 || this.#claimed.has(object)) continue
      const isPrototype = path.at(-1) === 'prototype' && holder !== 0 && heap.classOf(holder) !== CLASS.object
      const kind = isPrototype || globals.has(object) ? 'keyed' : this.#kindOf(object)
      if (kind === 'keyed' || kind === 'collection') {
        this.#claimed.add(object)
        if (heap.isExtensible(object) && !this.#now.isExtensible(object)) this.#note('lock', path)
        for (const key of redefinedKeys(heap, this.#now, object)) this.#note('define', [...path, key])
      }
      if (kind === 'collection') this.#units.push({ object, path, how: 'fill' })
      if (kind === 'whole') this.#units.push({ object, path, how: heap.classOf(object) === CLASS.proxy ? 'hidden' : 'set' })
      if (kind === 'library function' || kind === 'schema') this.#units.push({ object, path, how: 'hidden' })
      if (kind !== 'keyed') continue
      for (const accessor of this.#libraryAccessorsOf(object)) this.#units.push({ object: accessor, path, how: 'hidden' })
      for (const value of this.#weakValuesOf(object)) this.#hide(path, value, value)
      const gone = new Set(this.#constructed.get(object))
      for (const [key, was, is] of this.#propertiesOf(object)) {
        // The runtime replaces that of promises.
        if (isPrototype && key === 'constructor') continue
        if (typeof key !== 'string') this.#hide(path, was, is)
        else if (was !== undefined && is !== undefined) open.push([[...path, key], was, is, object])
        else this.#note(was === undefined ? 'add' : 'delete', [...path, key])
        gone.delete(String(key))
      }
      for (const key of gone) if (key !== '') this.#note('delete', [...path, key])
    }
  }

  /** Compares a value that no path leads to. */
  #hide(path: Path, was: number | undefined, is: number | undefined): void {
    if (was === undefined || is === undefined || !this.#isSame(was, is)) this.#note('hidden', path)
    else if (this.#before.object(was) !== 0) this.#units.push({ object: this.#before.object(was), path, how: 'hidden' })
  }

  /**
   * A library's value that has a `toJSON` may only have filled its empty places, as a date does with its week.
   *
   * @returns also the objects that were reached outside of such values and of functions.
   */
  #compareWhole(root: number): { readonly outcome: 'same' | 'cached' | 'changed' | 'hidden'; readonly parts: number[] } {
    const heap = this.#before
    const reached = new Map<number, Place>([[root, 'open']])
    const parts: number[] = []
    let isChanged = false
    let isCached = false
    let isConstructed = false
    for (const [object, from] of reached) {
      const kind = this.#kindOf(object)
      if (kind === 'stateless' || (object !== root && this.#claimed.has(object))) continue
      const isValue = from === 'open' && kind === 'whole' && this.#has(object, 'toJSON') && heap.classOf(object) === CLASS.object
      const isFunction = heap.isClosure(object) || heap.classOf(object) === CLASS.bound
      if (kind === 'schema' || from === 'in schema') {
        if (!isFunction && !this.#compareInSchema(object, kind, reached)) return { outcome: 'hidden', parts }
        continue
      }
      const place = isFunction ? 'in function' : isValue ? 'in value' : from
      if (place === 'open') parts.push(object)
      isConstructed ||= place !== 'in function' && this.#constructed.has(object)
      for (const accessor of this.#libraryAccessorsOf(object)) if (!reached.has(accessor)) reached.set(accessor, 'in function')
      const captured = kind === 'library function' ? heap.captured(object).map(([, value]) => value) : undefined
      const items = captured ?? itemsOf(heap, object)
      const present = captured ?? itemsOf(this.#now, object)
      let differs = items.length !== present.length || !bytesOf(heap, object).equals(bytesOf(this.#now, object))
      // Only a generator that has not begun has a state that can be compared.
      if (heap.className(heap.classOf(object)).endsWith('Generator') && bytesOf(heap, object).some(Boolean)) differs = true
      if (place === 'open' && redefinedKeys(heap, this.#now, object, ATTRIBUTE.enumerable).length > 0) differs = true
      const compare = (was: number | undefined, is: number | undefined, mayBeCache: boolean): void => {
        if (was !== undefined && is !== undefined && this.#isSame(was, is)) {
          if (heap.object(was) !== 0 && !reached.has(heap.object(was))) reached.set(heap.object(was), place)
        } else if (mayBeCache && (was === undefined || isEmpty(heap, was))) isCached = true
        else differs = true
      }
      for (const [at, item] of items.entries()) compare(item, present[at], false)
      for (const value of this.#weakValuesOf(object)) compare(value, value, false)
      for (const [, was, is] of this.#propertiesOf(object)) compare(was, is, place === 'in value')
      if (differs && place === 'in function') return { outcome: 'hidden', parts }
      isChanged ||= differs
    }
    return { outcome: isChanged ? 'changed' : isCached ? 'cached' : isConstructed ? 'changed' : 'same', parts }
  }

  /** Compares a schema or a part of its definition, and adds what that leads to. @returns whether it is the same. */
  #compareInSchema(object: number, kind: Kind, reached: Map<number, Place>): boolean {
    const heap = this.#before
    const reach = (value: number, place: Place): void => {
      const part = heap.object(value)
      if (part !== 0 && !heap.isClosure(part) && !reached.has(part)) reached.set(part, place)
    }
    const isSame = (was: number | undefined, is: number | undefined, place: Place): boolean => {
      if (place === 'in schema' && (was === undefined || isEmpty(heap, was))) return true
      if (was === undefined || is === undefined || !this.#isSame(was, is)) return false
      reach(was, place)
      return true
    }
    const properties = [...this.#propertiesOf(object)]
    if (kind === 'schema') {
      const { members } = this.#familyOf(heap.prototypeOf(object))
      return properties.every(([key, was, is]) => {
        if (key === 'def' || key === '_def') return isSame(was, is, 'in schema')
        return members.has(key) || /^[_~]/.test(String(key)) || isSame(was, is, 'in function')
      })
    }
    // A shape and a default value lie behind getters.
    for (const getter of this.#libraryAccessorsOf(object)) for (const [, value] of heap.captured(getter)) reach(value, 'in schema')
    if (heap.className(heap.classOf(object)).startsWith('Weak')) return true
    const items = itemsOf(heap, object)
    const present = itemsOf(this.#now, object)
    if (items.length !== present.length || !bytesOf(heap, object).equals(bytesOf(this.#now, object))) return false
    const isKept = ([, was, is]: (typeof properties)[number]): boolean => is === undefined || isSame(was, is, 'in schema')
    return items.every((item, at) => isSame(item, present[at], 'in schema')) && properties.every(isKept)
  }

  /**
   * Each with its value in both heaps. The engine makes some at their first use, and those are left out as accessors are. A key that has
   * moved to the end is given as deleted, and then as added.
   */
  *#propertiesOf(object: number): Generator<readonly [key: string | number, was: number | undefined, is: number | undefined]> {
    const present = new Map(this.#now.allProperties(object))
    const former = [...this.#before.allProperties(object)]
    const moved = movedKeys(former, present)
    // The members that a library adds to its own classes are no state.
    const isOfLibrary = this.#before.isClosure(object) && this.#code.authorOf(object) === 'library'
    for (const [key, was] of former) {
      const hasMoved = was !== undefined && moved.has(key)
      if (was !== undefined && !(isOfLibrary && key === 'prototype')) yield [key, was, hasMoved ? undefined : present.get(key)]
      if (!hasMoved) present.delete(key)
    }
    for (const [key, is] of present) yield [key, undefined, is]
  }

  /** What the classes of an instance kept for it in `WeakMap`s at the build, as an `EventTarget` keeps its listeners. */
  #weakValuesOf(object: number): number[] {
    return this.#familyOf(this.#before.prototypeOf(object)).isForeign ? this.#before.weakValues(object) : []
  }

  #kindOf(object: number): Kind {
    const heap = this.#before
    if (this.#code.isDeclaredByLibrary(object)) return 'stateless'
    if (heap.isClosure(object))
      return ({ user: 'keyed', library: 'library function', runtime: 'stateless' } as const)[this.#code.authorOf(object)]
    const name = heap.className(heap.classOf(object))
    const { author, library } = this.#familyOf(heap.prototypeOf(object))
    if (object === this.#code.env || STATELESS.has(name) || (name === 'Function' && heap.classOf(object) !== CLASS.bound))
      return 'stateless'
    if (heap.classOf(object) !== CLASS.object) return author === undefined && COLLECTIONS.has(name) ? 'collection' : 'whole'
    if (library?.startsWith(ROUTERS)) return 'stateless'
    if (library?.startsWith(SCHEMAS) && this.#has(object, '~standard')) return 'schema'
    return author === undefined || author === 'user' ? 'keyed' : 'whole'
  }

  /** The variables that the user's own accessors have captured are roots. */
  #libraryAccessorsOf(object: number): number[] {
    const all = [...this.#before.accessors(object)]
    return all.filter((one) => this.#kindOf(one) === 'library function' && this.#isSameObject(one))
  }

  #has(object: number, name: string): boolean {
    for (const [key] of this.#before.allProperties(object)) if (key === name) return true
    return this.#familyOf(this.#before.prototypeOf(object)).members.has(name)
  }

  #familyOf(prototype: number): Family {
    const heap = this.#before
    const known = this.#families.get(prototype)
    if (known !== undefined) return known
    const Class = heap.object(heap.property(prototype, 'constructor'))
    const own = Array.from(heap.allProperties(prototype), ([key]) => key)
    const author = Class !== 0 && heap.isClosure(Class) ? this.#code.authorOf(Class) : undefined
    const library = author === 'library' ? this.#code.libraryOf(Class) : undefined
    const parent = this.#familyOf(heap.prototypeOf(prototype))
    const isForeign = author === 'library' || author === 'runtime' || parent.isForeign === true
    const family = { author, library, members: new Set([...own, ...parent.members]), isForeign }
    this.#families.set(prototype, family)
    return family
  }

  #isSame(was: number, is: number): boolean {
    const before = this.#before
    const now = this.#now
    const tag = before.tag(was)
    if (tag === TAG.string || tag === TAG.rope) return before.text(was) === now.text(is)
    if (before.number(was) !== undefined) return Object.is(before.number(was), now.number(is))
    if (tag !== now.tag(is)) return false
    if (tag === TAG.bigInt) return before.bigInt(was) === now.bigInt(is)
    if (tag !== TAG.object && tag !== TAG.boolean && tag !== TAG.symbol && tag !== TAG.shortBigInt) return true
    return before.word(was) === now.word(is) && (tag !== TAG.object || this.#isSameObject(before.word(was)))
  }

  /** Another object may have got its address. If that passes, it is compared by its contents, which tells the same. */
  #isSameObject(object: number): boolean {
    const before = this.#before
    const now = this.#now
    if (before.classOf(object) !== now.classOf(object)) return false
    if (!before.isClosure(object)) return before.prototypeOf(object) === now.prototypeOf(object)
    const isSameCode = before.word(object + OBJECT.data) === now.word(object + OBJECT.data) && now.isLinked(object)
    return isSameCode && before.captured(object).join() === now.captured(object).join()
  }

  /** Of a variable that cannot be carried, only the name counts, and the first key. */
  #note(how: How, path: Path): void {
    if (typeof path[0] === 'number') return void this.#changes.push([how, ...path])
    const change: Change = ['hidden', path[0], ...path.slice(1, 2).map(String)]
    if (!this.#hidden.has(JSON.stringify(change))) this.#changes.push(change)
    this.#hidden.add(JSON.stringify(change))
  }
}

const isEmpty = (heap: EngineHeap, value: number): boolean => heap.tag(value) === TAG.null || heap.tag(value) === TAG.undefined

/** The keys that were deleted and set again, as far as their order shows that. */
function movedKeys(former: readonly (readonly [string | number, unknown])[], present: ReadonlyMap<string | number, unknown>): Set<unknown> {
  const moved = new Set<unknown>()
  let at = 0
  for (const key of present.keys()) {
    if (former[at]?.[0] === key) at++
    else if (typeof key === 'string' && !UNORDERED_KEY.test(key)) {
      while (at < former.length && former[at]?.[0] !== key) at++
      if (at++ >= former.length) moved.add(key)
    }
  }
  return moved
}

/** The values that an object holds beside its properties. */
function itemsOf(heap: EngineHeap, object: number): number[] {
  const classId = heap.classOf(object)
  if (classId === CLASS.array) return [...heap.items(object)]
  if (classId === CLASS.object || heap.isClosure(object)) return []
  const name = heap.className(classId)
  const data = heap.word(object + OBJECT.data)
  if (TABLES.has(name)) return [...heap.keys(object)].flatMap((key) => [key, key + VALUE_BYTES])
  if (name === 'Date') return [object + OBJECT.data]
  // These have the iterator from which they read.
  if (name === 'Iterator Helper' || name === 'Iterator Wrap') return [data]
  // These are its target and its handler.
  if (classId === CLASS.proxy) return [data, data + VALUE_BYTES]
  if (classId !== CLASS.bound) return []
  const given = Array.from({ length: heap.word(data + BOUND.count) }, (_, at) => data + BOUND.arguments + VALUE_BYTES * at)
  return [data, data + VALUE_BYTES, ...given]
}

/** What an object holds that is no value. */
function bytesOf(heap: EngineHeap, object: number): Buffer {
  const classId = heap.classOf(object)
  const name = heap.className(classId)
  const data = heap.word(object + OBJECT.data)
  if (name.endsWith('ArrayBuffer')) return heap.bufferOf(object)
  if ((classId >= CLASS.firstView && classId <= CLASS.lastView) || name === 'DataView') return heap.bufferOf(heap.word(data + VIEW_BUFFER))
  if (name === 'TextDecoder') return heap.bytes(data + PENDING.start, PENDING.bytes)
  if (name.endsWith('Generator')) return heap.bytes(data + (name === 'Generator' ? 0 : 4), 4)
  return heap.bytes(data, name.endsWith(' Iterator') ? ITERATOR_BYTES : 0)
}
