import { inspect } from 'node:util'
import { isRecord, messageOf } from '@dwcp/base'
import type { Logger } from '@dwcp/interface'
import { type Output, outputFor } from './output.js'

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

/** What a node prints while it runs. Each line has a time and a level. */
export interface NodeLog {
  /** For the node's components. A warning or an error that is repeated is printed once a minute. */
  readonly logger: Logger
  /** Prints an event, unless its text is the same as that of the last one about `topic`. A person also gets the lines of `details`. */
  readonly tell: (topic: string, level: LogLevel, text: string, record: object, details?: readonly string[]) => void
  /** Prints what was held back so far, and from now on each line at once. */
  readonly open: () => void
}

const REPEAT_MS = 60_000
/** How many topics and subjects are remembered. Beyond that, a line may be printed again. */
const MAX_REMEMBERED = 10_000
const MAX_WARNINGS_OF_SUBJECT = 100
/** Printing blocks the node, and a program can log in a loop. Warnings and errors do not count. */
const LINES_PER_SECOND = 1000
/** The fields that say what a line is about, best first. */
const SUBJECTS = ['workload', 'peer', 'member', 'fleet']

/** Gives an event the time and the level that each line of a log has. */
export const stamped = (level: LogLevel, record: object): object => ({ ...record, time: new Date().toISOString(), level })

/** For each level, an output that gives its lines the time and that level, or drops them. */
export type ServeLog = Readonly<Record<Exclude<LogLevel, 'debug'>, Output>>

/** An output whose lines become entries of a log, so that nothing else is among them. */
export function outputTo(logger: Logger): Output {
  const line = (text = ''): void => void (text === '' || logger.info({}, text))
  return { ...outputFor(false, { write: () => undefined }), line, value: line }
}

/** Programs take a node's first line for its address, so nothing is printed before `open`. */
export function createNodeLog(output: Output, lowest: LogLevel, jsonLog?: Logger): NodeLog {
  const { dim, red, yellow } = output.palette
  const paint = { debug: dim, info: String, warn: yellow, error: red }
  const isShown = (level: LogLevel): boolean => LOG_LEVELS.indexOf(level) >= LOG_LEVELS.indexOf(lowest)
  let held: (() => void)[] | undefined = []
  const print = (level: LogLevel, text: string, record: object, details: readonly string[] = []): void => {
    const time = new Date().toISOString()
    const write = (): void => {
      if (jsonLog !== undefined) return jsonLog[level]({ ...record }, text)
      output.tell(`${dim(time)} ${paint[level](`${level.padEnd(5)}  ${text}`)}`, { ...record, time, level })
      output.lines(details)
    }
    if (held === undefined) write()
    else if (held.length < MAX_REMEMBERED) held.push(write)
  }
  /** When each warning was printed last, by its subject. */
  const said = new Map<unknown, Map<string, number>>()
  const isRepeated = (subject: unknown, text: string): boolean => {
    const nowMs = performance.now()
    const saidMs = said.get(subject) ?? new Map<string, number>()
    if (nowMs - (saidMs.get(text) ?? -REPEAT_MS) < REPEAT_MS) return true
    remember(saidMs, text, nowMs, MAX_WARNINGS_OF_SUBJECT)
    remember(said, subject, saidMs)
    return false
  }
  const hasRoom = limitLines((count) => log('warn')({ count }, `lines were left out, since more than ${LINES_PER_SECOND} came in a second`))
  const log =
    (level: LogLevel): Logger['warn'] =>
    (given, message) => {
      const about = SUBJECTS.find((name) => typeof given[name] === 'string')
      const subject = about && given[about]
      // This may be the news that a trouble is over. If that comes back, the log must not end with the good news.
      if (level === 'info') said.delete(subject)
      const isWarning = level === 'warn' || level === 'error'
      if (!isShown(level) || (!isWarning && !hasRoom())) return
      const fields = Object.fromEntries(Object.entries(given).map(([name, value]) => [name, plain(name, value)]))
      const text = textOf(about, fields, message)
      if (!isWarning || !isRepeated(subject, text)) print(level, text, { ...fields, event: 'log', message })
    }
  const told = new Map<string, string>()
  return {
    logger: { debug: log('debug'), info: log('info'), warn: log('warn'), error: log('error') },
    tell(topic, level, text, record, details) {
      if (told.get(topic) === text) return
      remember(told, topic, text)
      if (isShown(level)) print(level, text, record, details)
    },
    open() {
      for (const write of held ?? []) write()
      held = undefined
    },
  }
}

/** Returns a function that says whether one more line may be printed. `report` gets the number of refusals at the end of their second. */
function limitLines(report: (count: number) => void): () => boolean {
  let lines = 0
  const endSecond = (): void => {
    if (lines > LINES_PER_SECOND) report(lines - LINES_PER_SECOND)
    lines = 0
  }
  return () => {
    if (lines === 0) setTimeout(endSecond, 1000).unref()
    return ++lines <= LINES_PER_SECOND
  }
}

/** JSON would print an error as `{}`, and throw at a bigint. */
function plain(name: string, value: unknown): unknown {
  if (typeof value === 'bigint') return String(value)
  return (name === 'error' || name === 'cause') && isRecord(value) ? messageOf(value) : value
}

function textOf(about: string | undefined, { error, ...fields }: Readonly<Record<string, unknown>>, message: string): string {
  const subject = about && `${about === 'fleet' ? 'fleet ' : ''}${String(fields[about])}`
  const facts = Object.entries(fields)
    .filter(([name, value]) => name !== about && value !== undefined)
    .map(([name, value]) => `${name}=${typeof value === 'string' ? value : inspect(value, { breakLength: Infinity, compact: true })}`)
  const sentence = [subject, message, error === undefined ? undefined : messageOf(error)].filter((part) => part !== undefined).join(': ')
  return facts.length === 0 ? sentence : `${sentence} (${facts.join(', ')})`
}

function remember<Key, Value>(map: Map<Key, Value>, key: Key, value: Value, most = MAX_REMEMBERED): void {
  map.delete(key)
  map.set(key, value)
  const [oldest = key] = map.keys()
  if (map.size > most) map.delete(oldest)
}

export function createServeLog(output: Output, lowest: LogLevel): ServeLog {
  const at = (level: LogLevel): Output =>
    LOG_LEVELS.indexOf(level) < LOG_LEVELS.indexOf(lowest)
      ? { ...output, line: () => undefined, record: () => undefined }
      : {
          ...output,
          line: (text) => output.line(`${output.palette.dim(new Date().toISOString())} ${level.padEnd(5)}  ${text}`),
          record: (record) => output.record(stamped(level, record)),
        }
  return { info: at('info'), warn: at('warn'), error: at('error') }
}
