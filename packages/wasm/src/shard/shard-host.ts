import type { EngineMemory, Imports } from '../module/engine-types.js'
import { WASI_MODULE } from '../module/host-functions.js'
import { WASM_PAGE_BYTES } from '../module/module-check.js'

/** What a shard has of the world: the imports of docs/internals/wasm-abi.md, with bytes in the place of pointers. */
export interface ShardHost {
  now(): number
  /** How far `now` is ahead of the time of day. */
  lead(): number
  random(): number
  secretBytes(lengthBytes: number): Buffer
  crypto(request: Uint8Array): Uint8Array
  receive(): Buffer | undefined
  hold(): number
  /** The ticket -1 stands for the request that is open. */
  answer(ticket: number, payload: Uint8Array | string): void
  wake(atMs: number): void
  /** Says what the shard works on. Without a text that is the request which it has received last. */
  note(text: string): void
  log(text: Uint8Array | string): void
  /** Throws the error that ends the whole program. */
  fail(reason: string): void
}

/** The error that a class answers with. */
export function failureAnswer(
  code: string,
  message: string,
  { stack = '', details = {} }: { stack?: string; details?: object } = {},
): string {
  return `E${JSON.stringify({ code, name: 'ProgramError', message, stack, details })}`
}

export const badRequest = (message: string): string => failureAnswer('ERR_PROGRAM_BAD_REQUEST', message)

/** The caller may ask again later. */
export const tooMany = (message: string): string => failureAnswer('ERR_PROGRAM_BAD_REQUEST', message, { details: { isFull: true } })

/** Calls the imports of a program, with `memory` for the bytes that they take and give. */
export function hostOver(imports: Imports, memory: EngineMemory, lead: () => number): ShardHost {
  const imported = (name: string, from = 'dwcp'): ((...values: number[]) => number) => Object(imports[from]?.[name])
  const receive = imported('receive')
  const reply = imported('reply')
  const answer = imported('answer')
  const note = imported('note')
  const log = imported('log')
  let bytes = Buffer.from(memory.buffer)
  const reach = (lengthBytes: number): void => {
    if (lengthBytes <= bytes.length) return
    memory.grow(Math.ceil((lengthBytes - bytes.length) / WASM_PAGE_BYTES))
    bytes = Buffer.from(memory.buffer)
  }
  const place = (content: Uint8Array | string): number => {
    reach(typeof content === 'string' ? 3 * content.length : content.length)
    if (typeof content === 'string') return bytes.write(content)
    bytes.set(content)
    return content.length
  }
  return {
    now: imported('now'),
    lead,
    random: imported('random'),
    hold: imported('hold'),
    wake: imported('wake'),
    secretBytes(lengthBytes) {
      imported('random_get', WASI_MODULE)(0, lengthBytes)
      return Buffer.from(bytes.subarray(0, lengthBytes))
    },
    crypto(request) {
      const lengthBytes = imported('crypto')(0, place(request))
      return new Uint8Array(bytes.subarray(0, lengthBytes))
    },
    receive() {
      let lengthBytes = receive(0, bytes.length)
      if (lengthBytes < -1) {
        reach(-lengthBytes)
        lengthBytes = receive(0, bytes.length)
      }
      return lengthBytes < 0 ? undefined : Buffer.from(bytes.subarray(0, lengthBytes))
    },
    answer: (ticket, payload) => void (ticket < 0 ? reply(0, place(payload)) : answer(ticket, 0, place(payload))),
    note: (text) => void note(0, place(text)),
    log: (text) => void log(0, place(text)),
    fail: (reason) => void imported('fail')(0, place(reason)),
  }
}
