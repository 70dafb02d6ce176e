// A program that counts requests and can hold them. The first letter of a request says what it does; each answer is the count.

const i32 = (value: number): number[] => [0x41, value | 0x80, value >> 7]
const sized = (bytes: readonly number[]): number[] => [(bytes.length & 127) | 128, bytes.length >> 7, ...bytes]
const name = (text: string): number[] => sized([...Buffer.from(text)])
const list = (items: readonly number[][]): number[] => [items.length, ...items.flat()]
const when = (...then: number[]): number[] => [0x04, 0x40, ...then, 0x0b]

const AT = { count: 0, busy: 1, timer: 2, ticket: 3, request: 16, boom: 64, late: 80 }
const [RECEIVE, REPLY, WAKE, HOLD, ANSWER, FAIL] = [0, 1, 2, 3, 4, 5].map((index) => [0x10, index]) as [Code, Code, Code, Code, Code, Code]
type Code = number[]
const load = (at: number): Code => [...i32(at), 0x2d, 0, 0]
const store = (at: number, value: Code): Code => [...i32(at), ...value, 0x3a, 0, 0]
const raise = (at: number): Code => store(at, [...load(at), ...i32(1), 0x6a])
const COUNT = [...i32(AT.count), ...i32(1)]
const onLetterAt =
  (at: number) =>
  (word: string, ...then: Code): Code => [...load(at), ...i32(word.charCodeAt(0)), 0x46, ...when(...then)]
const on = onLetterAt(AT.request)
const onSecond = onLetterAt(AT.request + 1)

const HANDLE = [
  // Of the node's requests, `!result` ends the work under way, and the notice of a trap drops the timer.
  ...on('!', ...onSecond('result', ...store(AT.busy, i32(0))), ...onSecond('["trapped"]', ...store(AT.timer, i32(0)))),
  ...on('count', ...raise(AT.count)),
  ...on('hold', ...raise(AT.count), ...HOLD, 0x1a),
  ...on('work', ...store(AT.busy, i32(1))),
  ...on('release the oldest', ...load(AT.ticket), ...COUNT, ...ANSWER, ...raise(AT.ticket)),
  ...on('boom', ...raise(AT.count), ...i32(AT.boom), ...i32(4), ...FAIL),
  ...on('spin', 0x03, 0x40, 0x0c, 0, 0x0b),
  ...on('timer', ...store(AT.timer, i32(1))),
  ...COUNT,
  ...REPLY,
]
const STEP = [
  // A timer fires in a slice that finds no request.
  ...[...i32(0), ...i32(0), ...RECEIVE, 0x41, 0x7f, 0x46, ...load(AT.timer), 0x71, ...when(...i32(AT.late), ...i32(9), ...FAIL)],
  ...[0x03, 0x40, ...i32(AT.request), ...i32(40), ...RECEIVE, ...i32(0), 0x4e, ...when(...HANDLE, 0x0c, 1), 0x0b],
  ...[0x44, ...new Uint8Array(Float64Array.of(Number.POSITIVE_INFINITY).buffer), ...WAKE, ...load(AT.timer)],
]
export const FAIL_TO_LEAVE: Code = [...i32(AT.boom), ...i32(4), ...FAIL]

interface Variant {
  /** Makes it a class with this hash of its code, of which the digit is repeated. */
  readonly source?: string
  readonly leave?: Code
  /** Changes the module and nothing that it does, as a new version of the builder would. */
  readonly builder?: string
}

export function holding({ source, leave = [...COUNT, ...REPLY], builder = '' }: Variant = {}): Uint8Array {
  const types = [
    [2, 0x7f, 0x7f, 1, 0x7f],
    [2, 0x7f, 0x7f, 0],
    [1, 0x7c, 0],
    [0, 1, 0x7f],
    [3, 0x7f, 0x7f, 0x7f, 0],
    [1, 0x7f, 1, 0x7f],
    [0, 0],
  ]
  const imports = Object.entries({ receive: 0, reply: 1, wake: 2, hold: 3, answer: 4, fail: 1 })
  const bodies = { step: STEP, leave, enter: [...COUNT, ...RECEIVE, 0x1a], busy: load(AT.busy) }
  const sections: (readonly [number, number[]])[] = [
    [1, list(types.map((type) => [0x60, ...type]))],
    [2, list(imports.map(([field, type]) => [...name('dwcp'), ...name(field), 0, type]))],
    [3, list([[5], [6], [6], [3]])],
    [5, list([[0, 1]])],
    [7, list(Object.keys(bodies).map((field, at) => [...name(field), 0, imports.length + at]))],
    [10, list(Object.values(bodies).map((body) => sized([0, ...body, 0x0b])))],
    [11, list([[0, ...i32(AT.boom), 0x0b, ...name(`${'boom'.padEnd(AT.late - AT.boom)}late\0note`)]])],
    [0, name(`builder ${builder}`)],
  ]
  if (source) sections.push([0, [...name('dwcp.program'), ...Buffer.from(JSON.stringify({ format: 1, source: source.repeat(64) }))]])
  return Uint8Array.from([0, 0x61, 0x73, 0x6d, 1, 0, 0, 0, ...sections.flatMap(([id, bytes]) => [id, ...sized(bytes)])])
}
