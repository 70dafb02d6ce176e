/** The wire type of fields of bytes. This file has only what etcd's messages need: such fields, and numbers that are only compared. */
const BYTES = 2

export function bytesField(number: number, value: Uint8Array): Buffer {
  return Buffer.concat([varint((number << 3) | BYTES), varint(value.byteLength), value])
}

/** Returns all fields with this number, in order. A numeric field is returned as its encoded bytes. */
export function fieldsOf(message: Buffer, number: number): readonly Buffer[] {
  const found: Buffer[] = []
  for (let at = 0; at < message.length;) {
    const key = readVarint(message, at)
    const start = key.end
    const value = readVarint(message, start)
    const isBytes = (key.value & 7) === BYTES
    at = isBytes ? value.end + value.value : value.end
    if (key.value >>> 3 === number) found.push(message.subarray(isBytes ? value.end : start, at))
  }
  return found
}

function varint(value: number): Buffer {
  const bytes: number[] = []
  let rest = value
  for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80)
  return Buffer.from([...bytes, rest])
}

function readVarint(message: Buffer, from: number): { readonly value: number; readonly end: number } {
  let value = 0
  let end = from
  // The loop ends with the number, or throws where the message ends.
  for (let scale = 1; ; scale *= 0x80, end += 1) {
    const byte = message[end]
    if (byte === undefined) throw new RangeError('a message of etcd ends within a number')
    value += (byte & 0x7f) * scale
    if (byte < 0x80) return { value, end: end + 1 }
  }
}
