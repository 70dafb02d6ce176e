import { isUint8Array } from 'node:util/types'
import { type ByteReader, ByteWriter } from '@dwcp/base'
import { checkSize, readerOf, wellFormed } from './reading.js'

/** What the state can hold: everything that JSON can, and bytes. @public */
export type Value = null | boolean | number | string | Uint8Array | readonly Value[] | Fields

/** An object in the state. @public */
export interface Fields {
  readonly [field: string]: Value
}

const MAX_DEPTH = 32
/** No value of this size is accepted. Stopping here keeps a list that holds one list many times over from filling the memory. */
const MAX_ENCODED_BYTES = 2 ** 24
const NULL = 0
const FALSE = 1
const TRUE = 2
const INTEGER = 3
const FLOAT = 4
const TEXT = 5
const BYTES = 6
const LIST = 7
const OBJECT = 8

export function isFields(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

/** Fields that are undefined are left out, as in JSON. @throws TypeError for anything else that would not come back as it is. */
export function encodeValue(value: unknown): Uint8Array {
  return write(new ByteWriter(), value, 0).finish()
}

/** The result shares no memory with `bytes`. @throws `ERR_ASS_MALFORMED` */
export function decodeValue(bytes: Uint8Array, start = 0, end: number = bytes.length): Value {
  const reader = readerOf(bytes, start, end)
  const value = read(reader, 0)
  reader.end()
  return value
}

function write(writer: ByteWriter, value: unknown, depth: number): ByteWriter {
  if (depth > MAX_DEPTH) throw new TypeError(`a value contains itself, or is nested more than ${MAX_DEPTH} levels deep`)
  checkSize('the start of a value', writer.length, MAX_ENCODED_BYTES)
  if (value === null) return writer.u8(NULL)
  if (typeof value === 'boolean') return writer.u8(value ? TRUE : FALSE)
  if (typeof value === 'string') return writer.u8(TEXT).text(wellFormed(value))
  if (typeof value === 'number' && Number.isFinite(value)) {
    const isShort = Number.isInteger(value) && Math.abs(value) < 2 ** 48 && !Object.is(value, -0)
    return isShort ? writer.u8(INTEGER).zigzag(value) : writer.u8(FLOAT).float64(value)
  }
  if (isUint8Array(value)) return writer.u8(BYTES).varint(value.length).raw(value)
  if (Array.isArray(value)) return writer.u8(LIST).list(value, (item) => write(writer, item, depth + 1))
  if (!isFields(value)) throw new TypeError(`the state holds JSON values and bytes, but not ${describe(value)}`)
  const fields = Object.entries(value).filter(([, item]) => item !== undefined)
  return writer.u8(OBJECT).list(fields, ([field, item]) => write(writer.text(wellFormed(field)), item, depth + 1))
}

function describe(value: unknown): string {
  return value === undefined || typeof value === 'number' ? String(value) : `a ${Object(value).constructor?.name}`
}

function read(reader: ByteReader, depth: number): Value {
  if (depth > MAX_DEPTH) throw reader.error(`a value is nested more than ${MAX_DEPTH} levels deep`)
  const type = reader.u8()
  switch (type) {
    case NULL:
      return null
    case FALSE:
    case TRUE:
      return type === TRUE
    case INTEGER:
      return reader.zigzag()
    case FLOAT: {
      const value = reader.float64()
      if (!Number.isFinite(value)) throw reader.error('a number is not finite')
      return value
    }
    case TEXT:
      return reader.utf8(reader.varint())
    case BYTES:
      return new Uint8Array(reader.take(reader.varint()))
    case LIST:
      return reader.list(() => read(reader, depth + 1))
    case OBJECT:
      // Unlike an assignment, fromEntries makes `__proto__` a field like any other.
      return Object.fromEntries(reader.list((): [string, Value] => [reader.utf8(reader.varint()), read(reader, depth + 1)]))
    default:
      throw reader.error(`${type} is not a type of value`)
  }
}
