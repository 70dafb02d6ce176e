import { toJson } from '../src/messages/values.js'
import { host, LOG } from './host.js'
import { errorText } from './stack.js'

/** What stands behind a proxy that notes which fields are read. A line of the log is no such use. */
export const unwatched: Map<unknown, object> = new Map()

const same = (value: unknown): unknown => value
/** What the marks of a format make of their values. */
const MARKS: Readonly<Record<string, (value: unknown) => unknown>> = {
  '%d': (value) => (typeof value === 'bigint' ? value : Number(value)),
  '%i': (value) => Number.parseInt(show(value), 10),
  '%f': (value) => Number.parseFloat(show(value)),
  '%j': toJson,
  '%c': () => '',
}

/** Writes one line of the workload's log. */
export function log(...values: unknown[]): void {
  const [first, ...rest] = values
  const filled = (mark: string): string => (mark === '%%' ? '%' : rest.length === 0 ? mark : show((MARKS[mark] ?? same)(rest.shift())))
  const start =
    typeof first === 'string' && rest.length > 0 ? first.replaceAll(/%[sdifoOjc%]/g, filled) : values.length === 0 ? '' : show(first)
  host(LOG, [start, ...rest.map(show)].join(' '))
}

const nothing = (): void => {}
const counts = new Map<string, number>()
const startsMs = new Map<string, number>()

function timeLog(label = 'default', ...values: unknown[]): void {
  const startMs = startsMs.get(label)
  log('%s', startMs === undefined ? `console.time has no label ${label}` : `${label}: ${Date.now() - startMs}ms`, ...values)
}

export const console: object = {
  ...Object.fromEntries(
    ['log', 'info', 'warn', 'error', 'debug', 'dir', 'table', 'group', 'groupCollapsed', 'dirxml'].map((name) => [name, log]),
  ),
  ...Object.fromEntries(['groupEnd', 'clear'].map((name) => [name, nothing])),
  count: (label = 'default') => log(`${label}: ${counts.set(label, (counts.get(label) ?? 0) + 1).get(label)}`),
  countReset: (label = 'default') => void counts.delete(label),
  time: (label = 'default') => void startsMs.set(label, Date.now()),
  timeLog,
  timeEnd(label = 'default') {
    timeLog(label)
    startsMs.delete(label)
  },
  trace: (...values: unknown[]) => log(...values, new Error('trace')),
  assert: (isTrue: unknown, ...values: unknown[]) => (isTrue ? undefined : log('Assertion failed', ...values)),
}

function show(value: unknown): string {
  if (value instanceof Error) return errorText(value)
  if (typeof value === 'function') return `[Function ${value.name}]`
  // oxlint-disable-next-line typescript/no-base-to-string -- It is no object.
  if (typeof value !== 'object') return String(value)
  try {
    return toJson(unwatched.get(value) ?? value)
  } catch {
    return `{ ${Object.keys(value ?? {}).join(', ')} } (contains itself)`
  }
}
