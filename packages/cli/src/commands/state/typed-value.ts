import { isUtf8 } from 'node:buffer'
import { readFileSync } from 'node:fs'
import { system } from '@dwcp/base'
import { usageError } from '../../errors.js'

/** The state holds 32 levels, below which an empty list or object is still a value. */
const BRACKETS_MAX = 33
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|-?\d[\d.eE+-]*/g

/** @throws `ERR_CLI_USAGE` for bytes that are not UTF-8. */
export function textOf(bytes: Buffer): string {
  if (!isUtf8(bytes)) throw usageError('the value is not UTF-8: convert it, or store its bytes with dwcp kv put')
  return bytes.toString()
}

/** Reads a value as JSON, or else as text. @throws `ERR_CLI_USAGE` for JSON that would not come back as it is. */
export function parseValue(text: string): unknown {
  const isNested = /^\s*[[{]/.test(text)
  let value: unknown
  try {
    value = JSON.parse(isNested ? text.trimStart() : text)
  } catch (cause) {
    if (isNested) throw usageError('the value begins like JSON and is not: fix it, or store it as it is with --text', cause)
    return text
  }
  if (isNested) checkTokens(text)
  // A version such as 1.10, or a long id, would not come back as it was typed.
  return typeof value === 'number' && String(value) !== text.trim() ? text : value
}

/** Node replaces the bytes of an argument that are not UTF-8 by U+FFFD. Only Linux shows whether that has happened. */
export function refuseAlteredArguments(): void {
  if (system().isLinux && process.argv.some((word) => word.includes('\uFFFD')) && !isUtf8(readFileSync('/proc/self/cmdline')))
    throw usageError(
      'an argument is not UTF-8, so it would not be stored as it is: convert it, or give dwcp kv put the value on standard input',
    )
}

function checkTokens(json: string): void {
  let depth = 0
  for (const [token] of json.matchAll(TOKENS)) {
    if (token === '[' || token === '{') depth += 1
    else if (token === ']' || token === '}') depth -= 1
    else if (!token.startsWith('"') && !isExact(token))
      throw usageError(`the number ${token.slice(0, 40)} would become ${Number(token)}: put it in quotes, or store the value with --text`)
    if (depth > BRACKETS_MAX) throw usageError('the value is nested more than 32 levels deep: flatten it, or store it with --text')
  }
}

/** Some programs print a fraction with 17 digits, of which the last ones only say which double they mean. */
function isExact(token: string): boolean {
  const number = Number(token)
  const digits = digitsOf(token)
  if (!Number.isFinite(number)) return false
  return digits === digitsOf(String(number)) || (/[.eE]/.test(token) && digits === digitsOf(number.toPrecision(17)))
}

const digitsOf = (number: string): string => /[1-9](?:\d*[1-9])?/.exec(number.replace(/[eE].*|\./g, ''))?.[0] ?? ''
