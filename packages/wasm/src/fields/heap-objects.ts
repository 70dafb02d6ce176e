import { CLASS, type EngineHeap, OBJECT, TAG, VALUE_BYTES } from '../quickjs/engine-heap.js'
import { feedOf } from './feed-events.js'
import type { ExportedObject } from './line-writer.js'
import {
  type Content,
  dateOf,
  domExceptionOf,
  type Entry,
  itemBytesOf,
  type KeyType,
  mapOf,
  mapped,
  marked,
  namedObject,
  numberOf,
  opaque,
  privateKey,
  regExpOf,
  sparseListOf,
  type Value,
  valueWithFields,
  viewOf,
  withFields,
} from './values.js'

const IS_DENSE = 0x10
const DATA_VIEW = { buffer: 12, start: 16, length: 20, followsBuffer: 24 } as const
/** A URL has its text as a string of libc++, which keeps a short one in place. */
const URL_TEXT = { data: 8, length: 12, last: 16 } as const
/** The bits of the flags, with which the compiled form of a regular expression begins. */
const REGEXP_FLAGS = Object.entries({ d: 64, g: 1, i: 2, m: 4, s: 8, u: 16, v: 256, y: 32 })
/** The engine itself gives these objects such a property. */
const BUILT_IN_KEYS: Readonly<Record<string, string>> = { RegExp: 'lastIndex', String: 'length' }
const MAX_PROTOTYPES = 100
const ARRAY_INDEX = /^(0|[1-9]\d*)$/

/** The objects in one heap of a class. It reads these variables of the runtime, so they must keep their names and their meaning. */
export class HeapObjects {
  readonly #heap: EngineHeap
  readonly #objects: number
  readonly #trials: number
  readonly #env: number
  readonly #hidden: number
  readonly #feedPrototype: number
  /** For each named object its address and that of its name, sorted. It is made when the first shared object is met. */
  #named: BigUint64Array | undefined

  /** @param variables - Of this heap, or of the snapshot that it has come from. @throws RangeError if that is not the heap of a class. */
  constructor(heap: EngineHeap, variables: ReadonlyMap<string, number>) {
    this.#heap = heap
    this.#objects = heap.object(variables.get('objects'))
    // The first builds lack these three.
    this.#trials = heap.object(variables.get('trials'))
    this.#env = heap.object(variables.get('env'))
    this.#hidden = heap.object(variables.get('hidden'))
    if (this.#objects === 0 || heap.className(heap.classOf(this.#objects)) !== 'Map')
      throw new RangeError('its objects are not to be found')
    this.#feedPrototype = heap.object(heap.property(heap.object(variables.get('Feed')), 'prototype'))
  }

  /** Each must be read before the heap changes. Objects that have not admitted their first visitor yet are left out. */
  *list(isWanted: (name: string) => boolean): Generator<Omit<ExportedObject, 'isOutdated'>> {
    const heap = this.#heap
    const onTrial = new Set(this.#trials === 0 ? [] : Array.from(heap.keys(this.#trials), (key) => heap.object(key)))
    const secrets = Array.from(this.#hidden === 0 ? [] : heap.items(this.#hidden), (pair) => {
      const [text = '', name = ''] = Array.from(heap.items(heap.object(pair)), (item) => heap.text(item))
      return [text, name] as const
    })
    for (const key of heap.keys(this.#objects)) {
      const name = heap.text(key) ?? ''
      const object = heap.object(key + VALUE_BYTES)
      if (isWanted(name) && !onTrial.has(object)) yield { name, secrets, fields: this.#content(object, undefined) }
    }
  }

  #value(value: number): Value {
    const heap = this.#heap
    const tag = heap.tag(value)
    if (tag === TAG.string || tag === TAG.rope) return heap.text(value) ?? null
    if (tag === TAG.object) return this.#object(heap.word(value))
    if (tag === TAG.boolean) return heap.word(value) !== 0
    if (tag === TAG.bigInt || tag === TAG.shortBigInt) return String(heap.bigInt(value))
    if (tag === TAG.symbol) return opaque('symbol')
    const number = heap.number(value)
    return number === undefined ? null : numberOf(number)
  }

  #object(object: number): Value {
    const id = this.#idOf(object)
    const name = id === undefined ? undefined : this.#nameOf(object)
    return name === undefined ? this.#content(object, id) : namedObject(name)
  }

  #idOf(object: number): number | undefined {
    return this.#heap.word(object + OBJECT.references) > 1 ? object : undefined
  }

  #content(object: number, id: number | undefined): Value {
    const heap = this.#heap
    const classId = heap.classOf(object)
    if (classId === CLASS.object) return { id, open: () => this.#instance(object) }
    if (classId === CLASS.array) return { id, open: () => this.#array(object) }
    const data = heap.word(object + OBJECT.data)
    // The target of a proxy is the data that can be had without its traps.
    if (classId === CLASS.proxy) {
      const target = heap.object(data)
      if (object === this.#env) return opaque('env')
      const isStandIn = heap.isWeakKey(object) && this.#classNameOf(target) === 'StandIn'
      return isStandIn ? opaque('program') : this.#content(target, id ?? this.#idOf(target))
    }
    const kind = heap.className(classId)
    switch (kind) {
      case 'Map':
        return { id, open: () => withFields(this.#map(object), [...this.#fields(object)]) }
      case 'Set':
        return { id, open: () => withFields({ items: this.#values(heap.keys(object)) }, [...this.#fields(object)]) }
      case 'Error':
        return { id, open: () => this.#error(object) }
      case 'DOMException':
        return domExceptionOf(this.#value(data), this.#value(data + VALUE_BYTES))
      default: {
        const value = this.#leaf(object, kind)
        if (value === undefined) return opaque(kind.endsWith('Function') ? 'function' : kind)
        const hasFields = [...heap.properties(object)].some(([key]) => key !== BUILT_IN_KEYS[kind])
        return hasFields ? { id, open: () => valueWithFields(value, this.#fields(object, BUILT_IN_KEYS[kind])) } : value
      }
    }
  }

  /** A library may keep the state of its instances in a `WeakMap`, as that of `Blob` does. Their fields are then not all of it. */
  #instance(object: number): Content {
    const heap = this.#heap
    const prototype = heap.prototypeOf(object)
    if (prototype === this.#feedPrototype) return feedOf(this.#fields(object))
    const hidesState = heap.isWeakKey(object) && prototype !== 0 && heap.prototypeOf(prototype) !== 0 && this.#nameOf(object) === undefined
    return hidesState ? marked(['$opaque', this.#classNameOf(object)], this.#fields(object)) : { entries: this.#fields(object) }
  }

  #classNameOf(object: number): string {
    const heap = this.#heap
    const prototype = heap.prototypeOf(object)
    const Class = prototype && heap.object(heap.property(prototype, 'constructor'))
    const name = Class && heap.property(Class, 'name')
    // The bundler may have put `_` first, and has numbered these two classes of the runtime.
    return (name && heap.text(name)?.replace(/^_|(?<=^_?(Blob|File))\d$/g, '')) || 'Object'
  }

  /** The data of a built-in object that holds no other values, or undefined if it has none that can be read. */
  #leaf(object: number, kind: string): Value | undefined {
    const heap = this.#heap
    const classId = heap.classOf(object)
    const data = heap.word(object + OBJECT.data)
    if (classId >= CLASS.firstView && classId <= CLASS.lastView)
      return viewOf(kind, heap.bytes(heap.word(object + OBJECT.items), heap.word(object + OBJECT.count) * itemBytesOf(kind)))
    switch (kind) {
      case 'Date':
        return dateOf(heap.number(object + OBJECT.data) ?? Number.NaN)
      case 'Number':
      case 'String':
      case 'Boolean':
      case 'BigInt':
        return this.#value(object + OBJECT.data)
      case 'ArrayBuffer':
      case 'SharedArrayBuffer':
        return viewOf(kind, heap.bufferOf(object))
      case 'DataView': {
        const start = heap.word(data + DATA_VIEW.start)
        const end = heap.word(data + DATA_VIEW.followsBuffer) & 255 ? undefined : start + heap.word(data + DATA_VIEW.length)
        return viewOf(kind, heap.bufferOf(heap.word(data + DATA_VIEW.buffer)).subarray(start, end))
      }
      case 'RegExp': {
        const bits = Buffer.from(heap.string(heap.word(object + OBJECT.items)), 'latin1').readUInt16LE()
        return regExpOf(heap.string(data), REGEXP_FLAGS.map(([letter, bit]) => (bits & bit ? letter : '')).join(''))
      }
      case 'URL': {
        const last = heap.word(data + URL_TEXT.last) >>> 24
        if (last < 128) return heap.bytes(data + URL_TEXT.data, last).toString()
        return heap.bytes(heap.word(data + URL_TEXT.data), heap.word(data + URL_TEXT.length)).toString()
      }
      default:
        return undefined
    }
  }

  *#fields(object: number, builtInKey?: string): Generator<Entry> {
    let privateNames: Set<string> | undefined
    for (const [key, value] of this.#heap.properties(object)) {
      if (key !== builtInKey) yield [key.startsWith('#') ? privateKey(key, (privateNames ??= new Set())) : key, this.#value(value)]
    }
  }

  #values(values: Iterable<number>): Iterable<Value> {
    return mapped(values, (value) => this.#value(value))
  }

  #map(map: number): Content {
    const pairs = mapped(this.#heap.keys(map), (key) => [this.#value(key), this.#value(key + VALUE_BYTES)] as const)
    const typeOf = (key: number): KeyType => {
      if (this.#heap.number(key) !== undefined) return 'number'
      return this.#heap.tag(key) === TAG.string || this.#heap.tag(key) === TAG.rope ? 'string' : 'other'
    }
    return mapOf(mapped(this.#heap.keys(map), typeOf), pairs)
  }

  /** An array that has holes or is frozen has its items among its properties. The first of those is its length. */
  #array(array: number): Content {
    const heap = this.#heap
    const [[, length] = [], ...others] = this.#fields(array)
    const isDense = (heap.word(array + OBJECT.flags) & IS_DENSE) !== 0
    if (isDense && length === heap.word(array + OBJECT.count)) return withFields({ items: this.#values(heap.items(array)) }, others)
    const first = Array.from(isDense ? this.#values(heap.items(array)) : [], (item, at): Entry => [String(at), item])
    const items = new Map([...first, ...others.filter(([key]) => ARRAY_INDEX.test(key) && Number(key) < Number(length))])
    return withFields(
      sparseListOf(Number(length), items),
      others.filter(([key]) => !items.has(key)),
    )
  }

  #error(error: number): Content {
    const heap = this.#heap
    let name: number | undefined
    for (
      let holder = error, left = MAX_PROTOTYPES;
      name === undefined && holder !== 0 && left > 0;
      holder = heap.prototypeOf(holder), left--
    )
      name = heap.property(holder, 'name')
    const known: Entry[] = [
      ['name', (name && heap.text(name)) || 'Error'],
      ['message', ''],
    ]
    // The stack is a field only after an upgrade has carried it.
    return { entries: new Map([...known, ...this.#fields(error)].filter(([key]) => key !== 'stack')) }
  }

  #nameOf(object: number): string | undefined {
    const heap = this.#heap
    if (this.#named === undefined) {
      this.#named = new BigUint64Array(heap.sizeOf(this.#objects))
      let at = 0
      for (const key of heap.keys(this.#objects)) this.#named[at++] = (BigInt(heap.object(key + VALUE_BYTES)) << 32n) | BigInt(key)
      this.#named.sort()
    }
    const wanted = BigInt(object)
    for (let low = 0, high = this.#named.length; low < high;) {
      const middle = (low + high) >>> 1
      const entry = this.#named[middle] ?? 0n
      if (entry >> 32n === wanted) return heap.text(Number(BigInt.asUintN(32, entry)))
      if (entry >> 32n < wanted) low = middle + 1
      else high = middle
    }
    return undefined
  }
}
