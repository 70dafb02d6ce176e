// An option that nothing reads would pass for one that holds, as a misspelt `durable` would.
import { type Logger, silentLogger } from '@dwcp/interface'
import { similarWord } from '../nearest-word.js'

type Words<Text> = Text extends `${infer First} ${infer Rest}` ? First | Words<Rest> : Text

/** Does not compile unless `Lines` name each key of `Options`, so that a new option cannot be forgotten. */
type Naming<Options, Lines extends string> = readonly Lines[] &
  ([Exclude<keyof Options, Words<Lines>>] extends [never] ? unknown : { readonly lacks: Exclude<keyof Options, Words<Lines>> })

const WARNINGS_MAX = 256
const warned = new Set<string>()
const wordsOfLine = new Map<string, readonly string[]>()

/**
 * Throws a `TypeError` for a key of `options` that is not known and has a value.
 *
 * @param what - Names the function, or the option that `options` is.
 * @param known - The keys, with blanks between them.
 */
export function refuseUnknown<Options extends object, const Lines extends string>(
  what: string,
  options: Options | null | undefined,
  known: Naming<Options, Lines>,
): void {
  if (typeof options !== 'object' || options === null) return
  for (const [key, value] of Object.entries(options)) {
    if (value === undefined || known.some((line) => wordsOf(line).includes(key))) continue
    const meant = similarWord(key, known.flatMap(wordsOf))
    throw new TypeError(`${what} has no option ${JSON.stringify(key.slice(0, 64))}: ${meant ? `did you mean "${meant}"?` : 'leave it out'}`)
  }
}

/** Without a logger it becomes a warning of the process, which Node prints. That happens once for each text. */
export function warnApplication(logger: Logger | undefined, fields: Readonly<Record<string, unknown>>, message: string): void {
  if (typeof logger?.warn === 'function' && logger.warn !== silentLogger.warn) return logger.warn(fields, message)
  if (warned.has(message) || warned.size >= WARNINGS_MAX) return
  warned.add(message)
  process.emitWarning(message, { type: 'DwcpWarning' })
}

/** Each request is checked, so a line is split only once. */
function wordsOf(line: string): readonly string[] {
  const words = wordsOfLine.get(line) ?? line.split(' ')
  wordsOfLine.set(line, words)
  return words
}
