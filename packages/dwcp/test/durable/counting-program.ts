// A program that counts its requests and answers with the count. The length of a request says what it does after that.
import type { WasmWorkload } from '@dwcp/wasm'

export const COUNT = 1
export const TRAP = 2
export const SPIN = 3
export const FINISH = 4
export const RECURSE = 6
export const RAISE_FIRST_BYTE: number[] = [0x41, 0, 0x41, 0, 0x2d, 0, 0, 0x41, 1, 0x6a, 0x3a, 0, 0]
export const REPLY_FIRST_BYTE: number[] = [0x41, 0, 0x41, 1, 0x10, 1]
export const RECEIVE_FIRST_BYTE: number[] = [0x41, 0, 0x41, 1, 0x10, 0, 0x1a]

const sized = (...bytes: number[]): number[] => [
  ...(bytes.length < 128 ? [bytes.length] : [bytes.length | 128, bytes.length >> 7]),
  ...bytes,
]
const name = (text: string): number[] => sized(...Buffer.from(text))
const onLength = (length: number, ...then: number[]): number[] => [0x20, 0, 0x41, length, 0x46, 0x04, 0x40, ...then, 0x0b]
const RECEIVE_OR_RETURN = [0x41, 8, 0x41, 8, 0x10, 0, 0x21, 0, ...onLength(0x7f, 0x41, 0, 0x0f)]
const CALL_RECURSION = [0x10, 7]
/** `wake(now() + ms)` */
const wakeAfter = (ms: number): number[] => [0x10, 3, 0x44, ...new Uint8Array(Float64Array.of(ms).buffer), 0xa0, 0x10, 2]

interface Variant {
  readonly leave?: number[]
  readonly enter?: number[]
  readonly entry?: string
  /** With this, it waits so long for the next request in the slice in which it has answered. Without, it asks for another slice. */
  readonly waitMs?: number
}

export function counting({ leave = REPLY_FIRST_BYTE, enter = RECEIVE_FIRST_BYTE, entry = 'enter', waitMs }: Variant = {}): Uint8Array {
  const endings = [
    ...onLength(TRAP, 0),
    ...onLength(SPIN, 0x03, 0x40, 0x0c, 0, 0x0b),
    ...onLength(FINISH, 0x41, 2, 0x0f),
    ...onLength(RECURSE, ...CALL_RECURSION),
  ]
  const [wake, status] = waitMs === undefined ? [[], 1] : [wakeAfter(waitMs), 0]
  const step = [...wake, ...RECEIVE_OR_RETURN, ...RAISE_FIRST_BYTE, ...REPLY_FIRST_BYTE, ...endings, 0x41, status]
  const types = [
    [2, 0x7f, 0x7f, 1, 0x7f],
    [2, 0x7f, 0x7f, 0],
    [1, 0x7f, 1, 0x7f],
    [0, 0],
    [1, 0x7c, 0],
    [0, 1, 0x7c],
  ]
  const imports = Object.entries({ receive: 0, reply: 1, wake: 4, now: 5 })
  const sections = {
    1: [types.length, ...types.flatMap((type) => [0x60, ...type])],
    2: [imports.length, ...imports.flatMap(([field, type]) => [...name('dwcp'), ...name(field), 0, type])],
    3: [4, 2, 3, 3, 3],
    5: [1, 0, 1],
    7: [3, ...name('step'), 0, 4, ...name('leave'), 0, 5, ...name(entry), 0, 6],
    10: [4, ...[step, leave, enter, CALL_RECURSION].flatMap((body) => sized(0, ...body, 0x0b))],
  }
  const head = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0]
  return Uint8Array.from([...head, ...Object.entries(sections).flatMap(([id, bytes]) => [Number(id), ...sized(...bytes)])])
}

export const ask = async (workload: WasmWorkload, client: string, what: number, sequence = 1): Promise<number | undefined> =>
  (await workload.request({ client, sequence, payload: new Uint8Array(what) }))[0]
