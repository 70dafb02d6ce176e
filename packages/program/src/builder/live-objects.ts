// Lists objects of the engine by their kind. Only so can the builder find the classes that a library keeps inside a function.
// The numbers are those of quickjs-ng 0.18 as quickjs-wasi 3.7.1 compiles it.

/** The collector keeps all that it manages in one ring, whose head lies this far into the runtime. */
const RING_IN_RUNTIME = 596
/** Where these lie, from the address of a member of the ring. The type of an object is 0. */
const MEMBER = { type: -5, next: 4, classId: 10 } as const
const CLASS = { closure: 13, weakMap: 38, weakSet: 39 } as const
const WANTED: ReadonlySet<number> = new Set(Object.values(CLASS))
const OBJECT_TAG = -1

/** Gives each function, `WeakMap` and `WeakSet` as the bytes of a value of the engine. They hold no reference. */
export function functionsAndWeakMaps(memory: Buffer, runtime: number): Uint8Array[] {
  const head = runtime + RING_IN_RUNTIME
  const values: Uint8Array[] = []
  for (let at = memory.readUInt32LE(head + MEMBER.next); at !== head; at = memory.readUInt32LE(at + MEMBER.next)) {
    const isObject = (memory.readUInt8(at + MEMBER.type) & 15) === 0
    if (isObject && WANTED.has(memory.readUInt16LE(at + MEMBER.classId))) values.push(new Uint8Array(Int32Array.of(at, OBJECT_TAG).buffer))
  }
  return values
}
