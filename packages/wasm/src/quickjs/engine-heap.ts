// Reads the structures of QuickJS from a heap, without the engine. So no code of a class can run, and a class needs no help from its
// runtime. All numbers are those of quickjs-ng 0.18 as quickjs-wasi 3.7.1 compiles it, which every DWCP has built classes with.
import { BLOCK_BYTES } from '../module/program-memory.js'

/** Gives the bytes of a heap from `index * BLOCK_BYTES` on. They must not change while they are read. */
export type Blocks = (index: number) => Buffer

/** The blocks of a memory that is in one piece. */
export function blocksOf(memory: ArrayBuffer): Blocks {
  const blocks: Buffer[] = []
  return (index) => (blocks[index] ??= Buffer.from(memory, index * BLOCK_BYTES, BLOCK_BYTES))
}

/** A value is two words. The second is one of these, or else a part of a float. */
export const TAG = {
  bigInt: -9,
  symbol: -8,
  string: -7,
  rope: -6,
  object: -1,
  int: 0,
  boolean: 1,
  null: 2,
  undefined: 3,
  shortBigInt: 7,
} as const
/** The ids of the engine's classes. Those from `firstView` to `lastView` are typed arrays. */
export const CLASS = { object: 1, array: 2, closure: 13, bound: 14, firstView: 22, lastView: 33, proxy: 51 } as const
/** Where the parts of an object lie. `data` depends on its class. */
export const OBJECT = { references: -4, flags: 8, shape: 12, values: 16, weakUses: 20, data: 24, items: 28, count: 32 } as const
export const VALUE_BYTES = 8
/** The attributes of a property. An assignment adds one that has all. */
export const ATTRIBUTE = { configurable: 1, writable: 2, enumerable: 4, all: 7 } as const

const BLOCK_BITS = Math.log2(BLOCK_BYTES)
const FLOAT_TAG_OFFSET = 0x7ff8000a
const SHAPE = { hashMask: 16, count: 24, prototype: 36, hashTable: 40 } as const
const STRING = { kind: 4, data: 24, sliceStart: 28 } as const
const STRING_KIND = { slice: 1, indirect: 2 } as const
const ROPE = { left: 8, right: 16 } as const
const MAP = { head: 4, first: 8, count: 12 } as const
/** These count from the link of a map's record. */
const RECORD = { isDeleted: -8, next: 4, key: 20 } as const
/** What holds an object weakly. Kind 0 is a record of a `WeakMap` or a `WeakSet`, whose value lies at `value`. */
const WEAK_USE = { kind: 0, next: 4, record: 8, value: 40 } as const
const BYTECODE = { closure: 28, counts: 40, context: 48, script: 56, line: 60 } as const
const RUNTIME = { inContext: 8, atoms: 568, classes: 584, classBytes: 24, ring: 596 } as const
/** The collector keeps all that it manages in one ring. The type of an object is 0. */
const MEMBER = { type: -8, previous: 0, next: 4 } as const
const BUFFER = { length: 0, data: 12 } as const
/** The classes of functions that have bytecode, beside that of a plain closure. */
const CLOSURES = new Set(['GeneratorFunction', 'AsyncFunction', 'AsyncGeneratorFunction'])
const VARIABLE_VALUE = 12
/** This bit of an object's flags is cleared when it is frozen or sealed. */
const EXTENSIBLE = 2
/** The upper bits of a property's flags are 1 if it has accessors, and more if it is made at its first use. */
const FIRST_SPECIAL_FLAG = 2 ** 30
const FIRST_ATTRIBUTE_BIT = 26
/** The upper two bits of the second word of an atom are 2 or 3 for a symbol. A private name is a symbol with this word. */
const PRIVATE_NAME = 0xc0000001
const FIRST_INDEX_ATOM = 2 ** 31
const MAX_KNOWN_KEYS = 10_000
/** glue.ts of @dwcp/program keeps the runtime's entry function here. */
const ENTRY_ADDRESS = 1024

/** The heap of a class. A value is given by its address, and so is an object. */
export class EngineHeap {
  readonly #blocks: Blocks
  readonly #entry: number
  readonly #runtime: number
  readonly #keys = new Map<number, string | null>()
  #index = -1
  #block: Buffer = Buffer.alloc(0)

  constructor(blocks: Blocks) {
    this.#blocks = blocks
    this.#entry = this.word(this.word(ENTRY_ADDRESS))
    this.#runtime = this.word(this.word(this.word(this.#entry + OBJECT.data) + BYTECODE.context) + RUNTIME.inContext)
  }

  word(address: number): number {
    return this.#blockAt(address).readUInt32LE(address & (BLOCK_BYTES - 1))
  }

  tag(value: number): number {
    return this.word(value + 4) | 0
  }

  /** The object that a value is, or else 0. */
  object(value: number | undefined): number {
    return value !== undefined && this.tag(value) === TAG.object ? this.word(value) : 0
  }

  /** They may be a view of the heap. */
  bytes(address: number, length: number): Buffer {
    const parts: Buffer[] = []
    for (let at = address; at < address + length; at += BLOCK_BYTES - (at % BLOCK_BYTES))
      parts.push(this.#blockAt(at).subarray(at % BLOCK_BYTES, Math.min(BLOCK_BYTES, (at % BLOCK_BYTES) + address + length - at)))
    return parts.length === 1 && parts[0] !== undefined ? parts[0] : Buffer.concat(parts)
  }

  /** A number, or undefined for any other value. */
  number(value: number): number | undefined {
    const tag = this.tag(value)
    if (tag === TAG.int) return this.word(value) | 0
    if (tag >= TAG.bigInt && tag <= TAG.shortBigInt) return undefined
    FLOAT.setUint32(0, tag + FLOAT_TAG_OFFSET)
    FLOAT.setUint32(4, this.word(value))
    return FLOAT.getFloat64(0)
  }

  /** A string, or undefined for any other value. The engine keeps ropes at most 60 levels deep. */
  text(value: number): string | undefined {
    const tag = this.tag(value)
    const at = this.word(value)
    if (tag === TAG.rope) return `${this.text(at + ROPE.left)}${this.text(at + ROPE.right)}`
    return tag === TAG.string ? this.string(at) : undefined
  }

  string(string: number): string {
    const head = this.word(string)
    const isWide = head >= 2 ** 31
    const length = isWide ? 2 * (head - 2 ** 31) : head
    const encoding = isWide ? 'utf16le' : 'latin1'
    const kind = (this.word(string + STRING.kind) >>> 28) & 3
    let at = string + STRING.data
    if (kind === STRING_KIND.slice) at = this.word(at) + STRING.data + this.word(string + STRING.sliceStart)
    else if (kind === STRING_KIND.indirect) at = this.word(at)
    const start = at % BLOCK_BYTES
    return start + length <= BLOCK_BYTES
      ? this.#blockAt(at).toString(encoding, start, start + length)
      : this.bytes(at, length).toString(encoding)
  }

  /** A long one is the number of its words, and then those in two's complement. */
  bigInt(value: number): bigint {
    const at = this.word(value)
    if (this.tag(value) === TAG.shortBigInt) return BigInt(at | 0)
    const bytes = Buffer.from(this.bytes(at + 4, 4 * this.word(at)).toReversed())
    return BigInt.asIntN(8 * bytes.length, BigInt(`0x${bytes.toString('hex')}`))
  }

  classOf(object: number): number {
    return this.word(object + OBJECT.flags) >>> 16
  }

  isExtensible(object: number): boolean {
    return (this.word(object + OBJECT.flags) & EXTENSIBLE) !== 0
  }

  /** The engine's name for the class, which no code can change. */
  className(id: number): string {
    return this.#key(this.word(this.word(this.#runtime + RUNTIME.classes) + id * RUNTIME.classBytes + 4)) ?? ''
  }

  prototypeOf(object: number): number {
    return this.word(this.word(object + OBJECT.shape) + SHAPE.prototype)
  }

  /** The own properties that hold a value and have a name. That of a private field begins with `#`. */
  *properties(object: number): Generator<readonly [key: string, value: number]> {
    for (const [key, value] of this.allProperties(object)) if (typeof key === 'string' && value !== undefined) yield [key, value]
  }

  /** The key of a symbol is its number. A property that has accessors, or is made at its first use, has no value. */
  *allProperties(object: number): Generator<readonly [key: string | number, value: number | undefined]> {
    const shape = this.word(object + OBJECT.shape)
    const first = this.#firstKeyOf(object)
    const values = this.word(object + OBJECT.values)
    for (let index = 0, count = this.word(shape + SHAPE.count); index < count; index++) {
      const atom = this.word(first + 8 * index + 4)
      if (atom !== 0)
        yield [this.#key(atom) ?? atom, this.word(first + 8 * index) < FIRST_SPECIAL_FLAG ? values + VALUE_BYTES * index : undefined]
    }
  }

  /** The attributes of its own properties that lack one, by their keys. An accessor counts as writable. */
  restrictedProperties(object: number): Map<string | number, number> {
    const restricted = new Map<string | number, number>()
    const first = this.#firstKeyOf(object)
    for (let index = 0, count = this.word(this.word(object + OBJECT.shape) + SHAPE.count); index < count; index++) {
      const flags = this.word(first + 8 * index)
      const atom = this.word(first + 8 * index + 4)
      const isAccessor = Math.floor(flags / FIRST_SPECIAL_FLAG) === 1
      const attributes = ((flags >>> FIRST_ATTRIBUTE_BIT) & ATTRIBUTE.all) | (isAccessor ? ATTRIBUTE.writable : 0)
      if (atom !== 0 && attributes !== ATTRIBUTE.all) restricted.set(this.#key(atom) ?? atom, attributes)
    }
    return restricted
  }

  /** The getters and setters of its own properties. */
  *accessors(object: number): Generator<number> {
    const first = this.#firstKeyOf(object)
    for (let index = 0, count = this.word(this.word(object + OBJECT.shape) + SHAPE.count); index < count; index++) {
      if (this.word(first + 8 * index + 4) === 0 || Math.floor(this.word(first + 8 * index) / FIRST_SPECIAL_FLAG) !== 1) continue
      const pair = this.word(object + OBJECT.values) + VALUE_BYTES * index
      yield* [this.word(pair), this.word(pair + 4)].filter(Boolean)
    }
  }

  property(object: number, name: string): number | undefined {
    for (const [key, value] of this.properties(object)) if (key === name) return value
    return undefined
  }

  /** Whether a `WeakMap` has a value for the object. */
  isWeakKey(object: number): boolean {
    return this.word(object + OBJECT.weakUses) !== 0 && this.weakValues(object).length > 0
  }

  /** The values that all `WeakMap`s have for the object. */
  weakValues(object: number): number[] {
    const values: number[] = []
    for (let use = this.word(object + OBJECT.weakUses); use !== 0; use = this.word(use + WEAK_USE.next))
      if (this.word(use + WEAK_USE.kind) === 0) values.push(this.word(use + WEAK_USE.record) + WEAK_USE.value)
    return values.filter((value) => this.tag(value) !== TAG.undefined)
  }

  /** The items of an array that has them side by side. */
  *items(array: number): Generator<number> {
    const first = this.word(array + OBJECT.items)
    for (let index = 0, count = this.word(array + OBJECT.count); index < count; index++) yield first + VALUE_BYTES * index
  }

  sizeOf(map: number): number {
    return this.word(this.word(map + OBJECT.data) + MAP.count)
  }

  /** The keys of a map or a set, in their order. In a map, each is followed by its value. */
  *keys(map: number): Generator<number> {
    const state = this.word(map + OBJECT.data)
    // The list is a ring. A record that was deleted stays in it while an iterator stands there.
    for (let link = this.word(state + MAP.first); link !== state + MAP.head; link = this.word(link + RECORD.next)) {
      if (link === 0) throw new RangeError('the records of a map break off')
      if ((this.word(link + RECORD.isDeleted) & 255) === 0) yield link + RECORD.key
    }
  }

  /** The content of an `ArrayBuffer`. */
  bufferOf(buffer: number): Buffer {
    const data = this.word(buffer + OBJECT.data)
    return this.bytes(this.word(data + BUFFER.data), this.word(data + BUFFER.length))
  }

  /** Whether an object is a function that was written in JavaScript. */
  isClosure(object: number): boolean {
    const classId = this.classOf(object)
    return classId === CLASS.closure || (classId > CLASS.closure && CLOSURES.has(this.className(classId)))
  }

  *closures(): Generator<number> {
    const head = this.#runtime + RUNTIME.ring
    for (let at = this.word(head + MEMBER.next); at !== head; at = this.word(at + MEMBER.next)) {
      if (!this.isLinked(at)) throw new RangeError('the ring of its objects breaks off')
      if (((this.word(at + MEMBER.type) >>> 24) & 15) === 0 && this.isClosure(at)) yield at
    }
  }

  /** Is false where an object was, and has been freed. */
  isLinked(object: number): boolean {
    return this.word(this.word(object + MEMBER.next) + MEMBER.previous) === object
  }

  /** Where the code of a closure begins. */
  placeOf(closure: number): { readonly script: string | null; readonly line: number } {
    const bytecode = this.word(closure + OBJECT.data)
    return { script: this.#key(this.word(bytecode + BYTECODE.script)), line: this.word(bytecode + BYTECODE.line) }
  }

  /** The variables of outer functions that a closure uses. */
  captured(closure: number): (readonly [name: string, value: number])[] {
    const bytecode = this.word(closure + OBJECT.data)
    return Array.from({ length: this.word(bytecode + BYTECODE.counts) >>> 16 }, (_, index) => [
      this.#key(this.word(this.word(bytecode + BYTECODE.closure) + 8 * index + 4)) ?? '',
      this.word(this.word(this.word(closure + OBJECT.items) + 4 * index) + VARIABLE_VALUE),
    ])
  }

  /** The values of the runtime's top-level variables, by their names. They are found through the closures of its functions. */
  variables(): ReadonlyMap<string, number> {
    const found = new Map<string, number>()
    const closures = new Set([this.#entry])
    for (const closure of closures) {
      if (this.classOf(closure) !== CLASS.closure) continue
      for (const [name, value] of this.captured(closure)) {
        if (!found.has(name)) found.set(name, value)
        for (const one of name === 'handlers' ? this.items(this.object(value)) : [value]) closures.add(this.object(one))
      }
    }
    return found
  }

  #firstKeyOf(object: number): number {
    const shape = this.word(object + OBJECT.shape)
    return shape + SHAPE.hashTable + 4 * (this.word(shape + SHAPE.hashMask) + 1)
  }

  /** The name of an atom. A symbol has none, and nor has a deleted property. */
  #key(atom: number): string | null {
    if (atom >= FIRST_INDEX_ATOM) return String(atom - FIRST_INDEX_ATOM)
    const known = atom === 0 ? null : this.#keys.get(atom)
    if (known !== undefined) return known
    const string = this.word(this.word(this.#runtime + RUNTIME.atoms) + 4 * atom)
    const kind = this.word(string + STRING.kind)
    const text = this.string(string)
    const isSymbol = kind >>> 30 >= 2 && !(kind === PRIVATE_NAME && text.startsWith('#'))
    if (this.#keys.size >= MAX_KNOWN_KEYS) this.#keys.clear()
    this.#keys.set(atom, isSymbol ? null : text)
    return isSymbol ? null : text
  }

  #blockAt(address: number): Buffer {
    const index = address >>> BLOCK_BITS
    if (index !== this.#index) {
      this.#block = this.#blocks(index)
      this.#index = index
    }
    return this.#block
  }
}

const FLOAT = new DataView(new ArrayBuffer(8))
