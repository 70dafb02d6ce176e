import { readFileLimited, readStreamLimited } from '@dwcp/base'
import { decodeFile } from '@dwcp/base/text'
import { whyNoEnvName } from '@dwcp/program/internal/wire'
import { usageError } from '../../errors.js'

const LIMIT = { maxBytes: 1 << 20, refuse: usageError }
const ASSIGNMENT = /[^\S\n]*(?:export[^\S\n]+)?([^\s=]+)[^\S\n]*=([^\S\n]*)/y
const QUOTED = /"((?:[^"\\]|\\[^])*)"|'([^']*)'|`([^`]*)`/y
const REST_OF_LINE = /[^\n]*\n?/y
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\', $: '$' }

/** Reads a file, or the standard input for `-`. @throws `ERR_CLI_USAGE` */
export async function readText(file: string, refuse: (message: string) => Error = usageError): Promise<string> {
  const name = file === '-' ? 'the standard input' : file
  return decodeFile(await (file === '-' ? readStreamLimited(process.stdin, name, LIMIT) : readFileLimited(file, LIMIT)), name, refuse)
}

/**
 * Reads the lines `NAME=value` of a `.env` file. The parsers of dotenv and Node skip a line that they cannot read, and this one refuses it.
 * No message repeats anything of the file, which may have secrets.
 *
 * @throws `ERR_CLI_USAGE`
 */
export function parseEnvFile(content: string, file: string): Map<string, string> {
  const text = content.replaceAll(/\r\n?/g, '\n')
  const values = new Map<string, string>()
  let at = 0
  const take = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at
    const found = pattern.exec(text)
    if (found) at = pattern.lastIndex
    return found
  }
  const restOfLine = (): string => take(REST_OF_LINE)?.[0] ?? ''
  while (at < text.length) {
    const start = at
    const mistake = (why: string): Error => usageError(`${file}, line ${text.slice(0, start).split('\n').length}: ${why}`)
    if (take(/[^\S\n]*(?:#[^\n]*)?(?:\n|$)/y)) continue
    const [, name, space = ''] = take(ASSIGNMENT) ?? []
    if (name === undefined) throw mistake('write NAME=value, or begin a comment with #. A value of several lines needs quotes')
    const why = whyNoEnvName(name)
    if (why !== undefined) throw mistake(why)
    if (/[“”„‘’]/.test(text.charAt(at))) throw mistake('the value begins with a typographic quote: write " or \' around it')
    if (!/["'`]/.test(text.charAt(at))) {
      values.set(name, (space + restOfLine()).replace(/\s#[^]*/, '').trim())
      continue
    }
    const quoted = take(QUOTED)
    if (quoted === null) throw mistake('the quote that begins the value is never closed')
    if (!/^\s*(#|$)/.test(restOfLine())) throw mistake('something follows the closing quote: put the whole value in quotes of another kind')
    const [, double, single, back] = quoted
    values.set(name, double?.replaceAll(/\\([^])/g, (both, letter: string) => ESCAPES[letter] ?? both) ?? single ?? back ?? '')
  }
  return values
}
