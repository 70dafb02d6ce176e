import { encodeLogLine, type LogLevel } from '../src/messages/env.js'
import { toJson } from '../src/messages/values.js'
import { steadyMs } from './clock.js'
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

/** A shorter secret is not hidden, since it would be found in much that has nothing to do with it. */
const SHORTEST_HIDDEN = 8
/** Escaping a longer secret would take too many steps for one turn. */
const LONGEST_IN_URL = 1024

/** Gives the name of the object whose code runs. The runtime sets it. */
export const speaker = { name: (): string => '' }

let hidden: readonly (readonly [text: string, name: string])[] = []

/** Names the secrets that {@link withoutSecrets} hides, as they are and as JSON or a URL writes them. */
export function hideFromLog(secrets: readonly (readonly [name: string, value: string])[]): void {
  hidden = secrets
    .filter(([, value]) => value.length >= SHORTEST_HIDDEN)
    .flatMap(([name, value]) =>
      [...new Set([value, JSON.stringify(value).slice(1, -1), ...inUrls(value)])].map((text) => [text, name] as const),
    )
    .toSorted(([one], [other]) => other.length - one.length)
}

/** How `encodeURIComponent`, `URLSearchParams` and the query of a `URL` write a text. */
function inUrls(text: string): string[] {
  if (text.length > LONGEST_IN_URL || /\p{Cs}/u.test(text)) return []
  const escape = (one: string): string =>
    /[!'()~]/.test(one) ? `%${one.charCodeAt(0).toString(16).toUpperCase()}` : encodeURIComponent(one)
  const inQuery = text.replaceAll(/[\t\n\r]/g, '').replaceAll(/[^!-~]|["'<>]/gu, escape)
  const all = [encodeURIComponent(text), text.replaceAll(/[^\w*.-]/gu, escape).replaceAll('%20', '+'), inQuery]
  return all.filter((one) => one.length >= SHORTEST_HIDDEN)
}

export const withoutSecrets = (text: string): string => hidden.reduce((rest, [one, name]) => rest.replaceAll(one, `[secret ${name}]`), text)

/** Each of these writes one line of the workload's log. */
export const log = (...values: unknown[]): void => write('info', values)
export const logWarning = (...values: unknown[]): void => write('warn', values)
export const logError = (...values: unknown[]): void => write('error', values)

function write(level: LogLevel, values: readonly unknown[]): void {
  const [first, ...rest] = values
  const filled = (mark: string): string => (mark === '%%' ? '%' : rest.length === 0 ? mark : show((MARKS[mark] ?? same)(rest.shift())))
  const start =
    typeof first === 'string' && rest.length > 0 ? first.replaceAll(/%[sdifoOjc%]/g, filled) : values.length === 0 ? '' : show(first)
  host(LOG, encodeLogLine({ level, object: speaker.name(), text: withoutSecrets([start, ...rest.map(show)].join(' ')) }))
}

const nothing = (): void => {}
const counts = new Map<string, number>()
const startsMs = new Map<string, number>()

function timeLog(label = 'default', ...values: unknown[]): void {
  const startMs = startsMs.get(label)
  log('%s', startMs === undefined ? `console.time has no label ${label}` : `${label}: ${steadyMs() - startMs}ms`, ...values)
}

export const console: object = {
  ...Object.fromEntries(['log', 'info', 'dir', 'table', 'group', 'groupCollapsed', 'dirxml'].map((name) => [name, log])),
  debug: (...values: unknown[]) => write('debug', values),
  warn: logWarning,
  error: logError,
  ...Object.fromEntries(['groupEnd', 'clear'].map((name) => [name, nothing])),
  count: (label = 'default') => log(`${label}: ${counts.set(label, (counts.get(label) ?? 0) + 1).get(label)}`),
  countReset: (label = 'default') => void counts.delete(label),
  time: (label = 'default') => void startsMs.set(label, steadyMs()),
  timeLog,
  timeEnd(label = 'default') {
    timeLog(label)
    startsMs.delete(label)
  },
  trace: (...values: unknown[]) => log(...values, new Error('trace')),
  assert: (isTrue: unknown, ...values: unknown[]) => (isTrue ? undefined : logError('Assertion failed', ...values)),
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
