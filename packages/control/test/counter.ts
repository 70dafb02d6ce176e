// A program that answers with its count and its version. The length of a request says what it does after that.
export const COUNT: Uint8Array = new Uint8Array(1)
export const TRAP: Uint8Array = new Uint8Array(2)
export const GROW: Uint8Array = new Uint8Array(3)
export const FINISH: Uint8Array = new Uint8Array(4)

const sized = (...bytes: number[]): number[] => [
  ...(bytes.length < 128 ? [bytes.length] : [bytes.length | 128, bytes.length >> 7]),
  ...bytes,
]
const name = (text: string): number[] => sized(...Buffer.from(text))
const onLength = (length: number, ...then: number[]): number[] => [0x20, 0, 0x41, length, 0x46, 0x04, 0x40, ...then, 0x0b]
const reply = (bytes: number): number[] => [0x41, 0, 0x41, bytes, 0x10, 1]

/** `paddingMiB` makes the module larger than a value of the store. */
export function counter(
  version: number,
  { refusesState = false, paddingMiB = 0 }: { refusesState?: boolean; paddingMiB?: 0 | 2 } = {},
): Uint8Array {
  const receive = [0x41, 8, 0x41, 8, 0x10, 0, 0x21, 0, ...onLength(0x7f, 0x41, 0, 0x0f)]
  const count = [0x41, 0, 0x41, 0, 0x2d, 0, 0, 0x41, 1, 0x6a, 0x3a, 0, 0, 0x41, 1, 0x41, version, 0x3a, 0, 0]
  // 48 pages are 3 MiB.
  const endings = [...onLength(2, 0), ...onLength(3, 0x41, 48, 0x40, 0, 0x1a), ...onLength(4, 0x41, 2, 0x0f)]
  const step = [...receive, ...count, ...reply(2), ...endings, 0x41, 1]
  const enter = refusesState ? [0] : [0x41, 0, 0x41, 1, 0x10, 0, 0x1a]
  const sections = {
    1: [4, 0x60, 2, 0x7f, 0x7f, 1, 0x7f, 0x60, 2, 0x7f, 0x7f, 0, 0x60, 1, 0x7f, 1, 0x7f, 0x60, 0, 0],
    2: [2, ...name('dwcp'), ...name('receive'), 0, 0, ...name('dwcp'), ...name('reply'), 0, 1],
    3: [3, 2, 3, 3],
    5: [1, 0, 1],
    7: [3, ...name('step'), 0, 2, ...name('leave'), 0, 3, ...name('enter'), 0, 4],
    10: [3, ...[step, reply(1), enter].flatMap((body) => sized(0, ...body, 0x0b))],
  }
  const module = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0, ...Object.entries(sections).flatMap(([id, bytes]) => [Number(id), ...sized(...bytes)])]
  const padding = paddingMiB === 0 ? [] : [Uint8Array.of(0, 0x80, 0x80, 0x80, 1), new Uint8Array(1 << 21)]
  return Buffer.concat([Uint8Array.from(module), ...padding])
}
