import { checkNumber } from '@dwcp/base'

/** The error for a reply of the wrong length, which another program must have given. */
export function invalidReply(program: string, reply: Uint8Array, lengthBytes: number): TypeError {
  return new TypeError(`a reply of ${program} has ${lengthBytes} bytes, this one has ${reply.length}; is the workload another program?`)
}

/** Encodes a request: its operation (1 byte) and its numbers (u32 each, the lowest byte first). */
export function encodeNumbers(operation: number, fields: Readonly<Record<string, number>>): Uint8Array {
  for (const [name, number] of Object.entries(fields)) checkNumber(name, number, { min: 0, max: 2 ** 32 - 1 })
  const numbers = Object.values(fields)
  const bytes = new Uint8Array(1 + 4 * numbers.length)
  const view = new DataView(bytes.buffer)
  bytes[0] = operation
  for (const [index, number] of numbers.entries()) view.setUint32(1 + 4 * index, number, true)
  return bytes
}
