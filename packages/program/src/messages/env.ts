// What a class is told of its settings and secrets, and how it marks the lines of its log. The runtime shares this file.
import { nodeRequestHead } from '@dwcp/interface/internal'

/** A secret as a class gets it. The value with the highest `setMs` counts, and null says that it was deleted then. @public */
export interface EnvSecret {
  readonly setMs: number
  readonly value: string | null
}

/** A change of the `env` of a class. A secret hides a declared setting of its name, and that hides any other. @public */
export interface EnvChange {
  /** Is merged into the settings. Null deletes one. */
  readonly settings?: Readonly<Record<string, string | null>> | undefined
  /** Deletes the settings that `settings` does not name. */
  readonly replace?: boolean | undefined
  /** All settings of its spec. */
  readonly declared?: Readonly<Record<string, string>> | undefined
  readonly secrets?: Readonly<Record<string, EnvSecret>> | undefined
}

/** What a class says of its `env`. It has no values. @public */
export interface EnvState {
  /** Whether it has taken any change. */
  readonly isSet: boolean
  readonly settings: readonly string[]
  readonly declared: readonly string[]
  readonly secrets: Readonly<Record<string, { readonly setMs: number; readonly isDeleted: boolean }>>
}

/** The method of `console` that has written a line. `log` and the others are `info`. @public */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error'

/** One line that a program has logged. @public */
export interface LoggedLine {
  readonly level: LogLevel
  /** The name of the object whose code was running, up to 256 characters of it. It is empty for the main object. */
  readonly object: string
  readonly text: string
}

/** How many names the settings of a program may have, and how many its secrets. @public */
export const MAX_ENV_NAMES = 128
/** How many characters the names and values of its settings may have together, and how many those of its secrets. @public */
export const MAX_ENV_LENGTH = 65_536
/** How many characters of an object's name a line of the log has. @public */
export const LOGGED_NAME_LENGTH = 256

const LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error']
// oxlint-disable-next-line no-control-regex -- JSON has no control characters in a string.
const MARK = /^\[(debug|info|warn|error) ("(?:[^"\\\0-\x1f]|\\["\\bfnrt]|\\u[\da-f]{4})*")\] /

/** Says why a text cannot name a setting or a secret. It does not repeat the text, which may be a value in the wrong place. @public */
export function whyNoEnvName(name: string): string | undefined {
  if (!/^[A-Za-z_][\w.-]{0,127}$/.test(name)) return 'a name has up to 128 letters, digits and . _ -, and begins with a letter or _'
  return name in Object.prototype || name === 'prototype' ? `${name} is a property of every object, and cannot be a name` : undefined
}

/** Says why these are too many or too long, without any value. @public */
export function whyEnvIsTooLarge(what: string, values: Iterable<readonly [string, string]>): string | undefined {
  const all = [...values]
  const length = all.reduce((sum, [name, value]) => sum + name.length + value.length, 0)
  if (all.length > MAX_ENV_NAMES) return `these would be ${all.length} ${what}, and ${MAX_ENV_NAMES} are allowed`
  return length > MAX_ENV_LENGTH ? `the ${what} would have ${length} characters together, and ${MAX_ENV_LENGTH} are allowed` : undefined
}

/** The request that changes `env`, or without a change only asks. The result is an {@link EnvState}. Only a node may send it. @public */
export function encodeEnv(change?: EnvChange): Uint8Array {
  return new TextEncoder().encode(change === undefined ? nodeRequestHead('env') : nodeRequestHead('env', change))
}

/** The mark is readable, since older nodes print it. A line without one is information of the main object. */
export function encodeLogLine({ level, object, text }: LoggedLine): string {
  if (level === 'info' && object === '' && !MARK.test(text)) return text
  return `[${level} ${JSON.stringify(object.slice(0, LOGGED_NAME_LENGTH))}] ${text}`
}

/** Takes apart what a program has passed to the import `log`. @public */
export function decodeLogLine(line: string): LoggedLine {
  const [mark = '', name, quoted = '""'] = MARK.exec(line) ?? []
  return { level: LEVELS.find((level) => level === name) ?? 'info', object: JSON.parse(quoted), text: line.slice(mark.length) }
}
