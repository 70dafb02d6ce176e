import { readFileSync } from 'node:fs'
import { usageError } from '../errors.js'

const REPLACEMENT_CHARACTER = '\ufffd'

/**
 * Gives words of this process's command line, with each that is not UTF-8 as its original bytes. Node replaces invalid characters, so such
 * a path would not be found.
 */
export function withRawBytes(words: readonly string[]): readonly (string | Buffer)[] {
  if (!words.some((word) => word.includes(REPLACEMENT_CHARACTER))) return words
  const typed = rawCommandLine()
  return words.map((word) => {
    const at = word.includes(REPLACEMENT_CHARACTER) ? typed.findIndex((bytes) => bytes.toString() === word) : -1
    // Each original word is used once, since two of them may look the same after the replacement.
    const [bytes] = at < 0 ? [] : typed.splice(at, 1)
    return bytes === undefined || bytes.equals(Buffer.from(word)) ? word : bytes
  })
}

/** Returns a word that is valid UTF-8. @throws `ERR_CLI_USAGE` */
export function requireUtf8(word: string): string {
  if (withRawBytes([word])[0] === word) return word
  throw usageError(`${word} is no UTF-8: only paths that are sent, or got from dwcp://, may contain other bytes`)
}

/** @returns an empty list if the system has no /proc. */
function rawCommandLine(): Buffer[] {
  try {
    const line = readFileSync('/proc/self/cmdline')
    const words: Buffer[] = []
    for (let start = 0, end = line.indexOf(0); end >= 0; start = end + 1, end = line.indexOf(0, start))
      words.push(line.subarray(start, end))
    return words
  } catch {
    return []
  }
}
