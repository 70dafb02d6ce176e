// Turns places in the bundle into places in the user's source, so that no caller and no log needs a source map.
import { shared } from './host.js'

/** A frame of this bundle, or one that a callee has translated already. Those end in the name of its workload. */
const FRAME = /^\s*at (?:(.*) \(program\.js:(\d+):(\d+)\)|.* \[.*\])$/gm
/** Line and column in the bundle, file, and line and column in it. */
const WORDS = 5

/** The frames of the user's code in a stack, one on each line. */
export function framesOf(error: unknown): string {
  const stack = error instanceof Error ? String(error.stack) : ''
  const frames = [...stack.matchAll(FRAME)].flatMap(([frame, name, line, column]) => {
    if (name === undefined) return frame
    const place = placeOf(Number(line) - 1, Number(column) - 1)
    if (place === undefined) return []
    return name === '<anonymous>' ? `    at ${place}` : `    at ${name} (${place})`
  })
  return frames.join('\n')
}

/**
 * An error with the present stack, for a program that is about to trap. The engine knows no line for a function that has called nothing
 * yet, as in a tight loop, so that frame gets the line where the function begins.
 */
export function lastError(): Error {
  const frames = String(new Error().stack).split('\n')
  Error.prepareStackTrace = (_error, sites) => {
    const startOf = (run: unknown): string => ['fileName', 'lineNumber', 'columnNumber'].map((key) => Object(run)[key]).join(':')
    return frames.map((frame, index) => frame.replace('(missing)', `(${startOf(sites[index]?.getFunction())})`)).join('\n')
  }
  return new Error()
}

/** An error as a log shows it. */
export function errorText(error: unknown): string {
  const text = `${String(error)}\n${framesOf(error)}`.trimEnd()
  return error instanceof Error && error.cause instanceof Error ? `${text}\ncaused by ${String(error.cause)}` : text
}

function placeOf(line: number, column: number): string | undefined {
  const table = new Uint32Array(shared.lines ?? new ArrayBuffer(0))
  const word = (entry: number, index: number): number => table[entry * WORDS + index] ?? -1
  let low = 0
  let high = table.length / WORDS
  while (low < high) {
    const middle = (low + high) >> 1
    if (word(middle, 0) < line || (word(middle, 0) === line && word(middle, 1) <= column)) low = middle + 1
    else high = middle
  }
  const entry = word(low - 1, 0) === line ? low - 1 : low
  const file = word(entry, 0) === line ? shared.files?.split('\n')[word(entry, 2)] : undefined
  return file ? `${file}:${word(entry, 3) + 1}:${word(entry, 4) + 1}` : undefined
}
