// A call that a class makes has a body: the time at which its chain of calls began, in digits. An upgrade holds only new chains back,
// since the work that it waits for may need the others. docs/internals/wire/requests.md has the rules.
import { CLASS_REQUEST } from '@dwcp/interface'

const CALL_LETTERS = CLASS_REQUEST.jsonCall + CLASS_REQUEST.plainCall + CLASS_REQUEST.typedCall
const OLDEST_CHAIN = Buffer.from('\x000')

/** When the chain of a call began. It is undefined for any request that no class has made. */
export function chainStartOf(request: Uint8Array): number | undefined {
  const zero = CALL_LETTERS.includes(String.fromCharCode(request[0] ?? 0)) ? request.indexOf(0) : -1
  return zero < 0 ? undefined : Number(new TextDecoder().decode(request.subarray(zero + 1))) || 0
}

/** Makes a call one that no upgrade holds back. */
export function inOldestChain(call: Uint8Array): Uint8Array {
  const zero = call.indexOf(0)
  return Buffer.concat([zero < 0 ? call : call.subarray(0, zero), OLDEST_CHAIN])
}
