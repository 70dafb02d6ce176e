import { toJson } from '../src/messages/values.js'
import { host, LOG } from './host.js'
import { errorText } from './stack.js'

/** What stands behind a proxy that notes which fields are read. A line of the log is no such use. */
export const unwatched: Map<unknown, object> = new Map()

/** Writes one line of the workload's log. */
export function log(...values: unknown[]): void {
  const [first, ...rest] = values
  const filled = (mark: string): string => (rest.length === 0 ? mark : show(rest.shift()))
  const start = typeof first === 'string' ? first.replaceAll(/%[sdifoOj]/g, filled) : values.length === 0 ? '' : show(first)
  host(LOG, [start, ...rest.map(show)].join(' '))
}

const nothing = (): void => {}

export const console: object = {
  ...Object.fromEntries(['log', 'info', 'warn', 'error', 'debug', 'dir', 'table', 'group'].map((name) => [name, log])),
  ...Object.fromEntries(['groupEnd', 'time', 'timeEnd', 'count'].map((name) => [name, nothing])),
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
