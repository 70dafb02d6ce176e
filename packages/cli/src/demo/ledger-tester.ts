import { kv } from '@dwcp/core/samples'
import { formatBytes, formatCount } from '../units.js'
import type { WorkloadTester } from './workload-tester.js'

const KEY = 'balance'
const VALUE_BYTES = 32 * 1024

/**
 * Increments a number by compare-and-swap. It equals the client's own count only if each request was done exactly once. The store also
 * contains `bytes` of other values, which must not change.
 */
export function createLedgerTester(bytes: number): WorkloadTester {
  const values = Math.ceil(bytes / VALUE_BYTES)
  let count = 0
  return {
    async prepare(ask, onProgress) {
      for (let index = 0; index < values; index++) {
        await ask(kv.put(`value-${index}`, valueOf(index)))
        onProgress((index + 1) * VALUE_BYTES, values * VALUE_BYTES)
      }
    },
    next: () => kv.cas(KEY, count === 0 ? undefined : numberBytes(count), numberBytes(count + 1)),
    judge(reply) {
      const { status, value } = kv.decode(reply)
      if (status === 'done') {
        count++
        return 'right'
      }
      if (status !== 'differs' || numberIn(value) !== count + 1) return 'wrong'
      count++
      return 'repeated'
    },
    async verify(ask, onProgress) {
      const found = numberIn(kv.decode(await ask(kv.get(KEY))).value)
      let unchanged = 0
      for (let index = 0; index < values; index++) {
        const { value } = kv.decode(await ask(kv.get(`value-${index}`)))
        if (Buffer.compare(value, valueOf(index)) === 0) unchanged++
        onProgress((index + 1) * VALUE_BYTES, values * VALUE_BYTES)
      }
      const valuesText = unchanged === values ? `all ${formatBytes(values * VALUE_BYTES)}` : `only ${unchanged} of ${values} values`
      return {
        verified: found === count && unchanged === values,
        text: `${formatCount(count)} raises, the number is ${formatCount(found)}${values > 0 ? `; ${valuesText} beside it as written` : ''}`,
      }
    },
  }
}

function numberBytes(value: number): Uint8Array {
  const bytes = new Uint8Array(8)
  new DataView(bytes.buffer).setFloat64(0, value)
  return bytes
}

/** Decodes the number; -1 if the bytes are not one. */
function numberIn(bytes: Uint8Array): number {
  return bytes.length === 8 ? new DataView(bytes.buffer, bytes.byteOffset).getFloat64(0) : -1
}

/** Computes a value from its index by xorshift32, so that all values differ. */
function valueOf(index: number): Uint8Array {
  const words = new Uint32Array(VALUE_BYTES / 4)
  let state = Math.imul(index + 1, 0x9e3779b1) | 1
  for (let word = 0; word < words.length; word++) {
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
    words[word] = state
  }
  return new Uint8Array(words.buffer)
}
