import { unsupported } from '../errors.js'
import type { ModuleReader } from './module-reader.js'
import { BULK, type Immediate, PLAIN, SIMD } from './opcodes.js'

const END = 0x0b
const EMPTY_BLOCK = 0x40
const REFERENCE_TYPES: ReadonlyMap<number, string> = new Map([
  [0x70, 'funcref'],
  [0x6f, 'externref'],
])
const VALUE_TYPES: ReadonlyMap<number, string> = new Map([
  [0x7f, 'i32'],
  [0x7e, 'i64'],
  [0x7d, 'f32'],
  [0x7c, 'f64'],
  [0x7b, 'v128'],
  ...REFERENCE_TYPES,
])

/** Reads a function's code to its end and throws `ERR_MIGRATION_UNSUPPORTED` at the first instruction that cannot be carried. */
export function scanBody(reader: ModuleReader): void {
  let opcode = -1
  while (!reader.isAtEnd) opcode = scanInstruction(reader)
  if (opcode !== END) throw reader.error('a function does not end with `end`')
}

/** Reads a constant expression with its `end`. */
export function scanExpression(reader: ModuleReader): void {
  while (scanInstruction(reader) !== END);
}

function scanInstruction(reader: ModuleReader): number {
  const offset = reader.offset
  const opcode = reader.u8()
  const second = opcode === 0xfc || opcode === 0xfd ? reader.index() : undefined
  const instruction = second === undefined ? PLAIN.get(opcode) : (opcode === 0xfc ? BULK : SIMD).get(second)
  if (typeof instruction === 'string') {
    READ[instruction](reader)
    return opcode
  }
  const name = `0x${opcode.toString(16)}${second === undefined ? '' : ` ${second}`}`
  if (instruction === undefined) throw unsupported(`unknown instruction ${name} at byte ${offset}`, { opcode: name, offset })
  throw unsupported(`${instruction.refused} (instruction ${name} at byte ${offset})`, { opcode: name, offset })
}

/** Reads what follows an opcode. */
const READ: Readonly<Record<Immediate, (reader: ModuleReader) => unknown>> = {
  none: () => undefined,
  blocktype: blockType,
  index: (reader) => reader.index(),
  indices: (reader) => [reader.index(), reader.index()],
  memory: onlyMemory,
  'memory-memory': (reader) => [onlyMemory(reader), onlyMemory(reader)],
  'index-memory': (reader) => [reader.index(), onlyMemory(reader)],
  'branch-table': (reader) => {
    for (let left = reader.count(); left >= 0; left--) reader.index()
  },
  memarg: memoryArgument,
  'memarg-lane': (reader) => [memoryArgument(reader), reader.u8()],
  lane: (reader) => reader.u8(),
  i32: (reader) => reader.skipSigned(5),
  i64: (reader) => reader.skipSigned(10),
  bytes4: (reader) => reader.take(4),
  bytes8: (reader) => reader.take(8),
  bytes16: (reader) => reader.take(16),
  types: (reader) => {
    for (let left = reader.count(); left > 0; left--) valueType(reader)
  },
  'reference-type': (reader) => valueType(reader, REFERENCE_TYPES),
}

function blockType(reader: ModuleReader): void {
  const first = reader.bytes[reader.offset] ?? 0
  // A single byte with bit 6 set is a negative number, which is how a type is told from an index.
  if (first < 0x80 && (first & 0x40) !== 0) {
    if (first !== EMPTY_BLOCK && !VALUE_TYPES.has(first)) throw unsupported(`a block has the unknown type 0x${first.toString(16)}`)
    reader.u8()
  } else {
    reader.skipSigned(5)
  }
}

/** Reads the code of a type, and returns its name. */
export function valueType(reader: ModuleReader, known: ReadonlyMap<number, string> = VALUE_TYPES): string {
  const type = reader.u8()
  const name = known.get(type)
  if (name === undefined) throw unsupported(`it uses the unknown type 0x${type.toString(16)}`)
  return name
}

function memoryArgument(reader: ModuleReader): void {
  const alignment = reader.index()
  if (alignment >= 0x40) throw unsupported('it addresses several memories')
  reader.index()
}

function onlyMemory(reader: ModuleReader): void {
  if (reader.index() !== 0) throw unsupported('it addresses several memories')
}
