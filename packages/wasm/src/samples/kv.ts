import { checkBytes, checkString, joinBytes } from '@dwcp/base'
import { invalidReply } from './messages.js'

/** An answer of the program `kv`. */
export interface KvReply {
  readonly status: 'done' | 'absent' | 'differs' | 'not-understood'
  /** The value that `get` found, or the one that `cas` found instead of the expected one. */
  readonly value: Uint8Array
}

const STATUSES = ['done', 'absent', 'differs', 'not-understood'] as const
const ABSENT = 0xffffffff
const NOTHING = new Uint8Array(0)

/**
 * Requests of the program `kv`, a key-value server. Keys have at most 65,535 bytes of UTF-8.
 *
 * @public
 */
export const kv = {
  get: (key: string): Uint8Array => encode(0, key),
  put: (key: string, value: Uint8Array): Uint8Array => encode(1, key, value),
  /** Stores `value` if the present value is `expected`; undefined means that there is none. */
  cas(key: string, expected: Uint8Array | undefined, value: Uint8Array): Uint8Array {
    const length = new Uint8Array(4)
    new DataView(length.buffer).setUint32(0, expected?.length ?? ABSENT, true)
    return encode(2, key, length, expected ?? NOTHING, value)
  },
  count: (): Uint8Array => encode(3, ''),
  delete: (key: string): Uint8Array => encode(4, key),
  /** Reads the reply to any of these. */
  decode(reply: Uint8Array): KvReply {
    checkBytes('reply', reply)
    const status = STATUSES[reply[0] ?? 255]
    if (status === undefined) throw invalidReply('kv', reply, 1)
    return { status, value: reply.slice(1) }
  },
  /** Reads the reply to `count`. */
  decodeCount(reply: Uint8Array): number {
    checkBytes('reply', reply)
    if (reply.length !== 5) throw invalidReply('kv', reply, 5)
    return new DataView(reply.buffer, reply.byteOffset).getUint32(1, true)
  },
} as const

function encode(operation: number, key: string, ...values: readonly Uint8Array[]): Uint8Array {
  // A number, such as the id of a row, stands for its digits.
  if (!Number.isFinite(key)) checkString('key', key)
  for (const value of values) checkBytes('value', value)
  const name = Buffer.from(typeof key === 'string' ? key : String(key))
  if (name.length > 0xffff) throw new RangeError(`a key of ${name.length} bytes; 65,535 are allowed`)
  return joinBytes([Uint8Array.of(operation, name.length, name.length >> 8), name, ...values])
}
