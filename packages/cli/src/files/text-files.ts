import { writeFile } from 'node:fs/promises'
import { messageOf, readFileLimited, readStreamLimited } from '@dwcp/base'
import { decodeFile } from '@dwcp/base/text'
import { usageError } from '../errors.js'
import type { Output } from '../terminal/output.js'

/** The bundle of a full trust store fits. Reading a table takes about a hundred times its size in memory. */
const INPUT_BYTES_MAX = 32 << 20

/** Reads a text file, or the standard input for `-`, of at most 32 MiB. @throws `ERR_CLI_USAGE` */
export async function readText(path: string, name: string): Promise<string> {
  try {
    return plainLines(await readDecoded(path, INPUT_BYTES_MAX))
  } catch (cause) {
    throw usageError(`${name} ${path}: ${messageOf(cause)}`, cause)
  }
}

/** Reads the text of a table, or the standard input for `-`. @throws `ERR_CLI_USAGE` past the limit, or if it is no text; the system's error */
export const readTableText = (path: string): Promise<string> => readDecoded(path, INPUT_BYTES_MAX)

/** Removes the blanks that terminals and mail programs leave at the ends of lines, since certificates cannot be read with them. */
const plainLines = (text: string): string => text.replaceAll(/[ \t]*(?:\r\n?|\n)/g, '\n')

/** Writes to a file, or to the standard output if no file is named. With `--json` the text is part of the record instead. */
export async function writeText(text: string, path: string | undefined, output: Output): Promise<void> {
  if (path !== undefined) await writeFile(path, text)
  else output.value(text.trimEnd())
}

async function readDecoded(path: string, maxBytes: number): Promise<string> {
  if (path === '-') return decodeFile(await readInput(maxBytes), 'the standard input', usageError)
  return decodeFile(await readFileLimited(path, { maxBytes, refuse: usageError }), path, usageError)
}

/** Reads the standard input. @throws `ERR_CLI_USAGE` as soon as the limit is exceeded, because the input may be endless. */
export function readInput(maxBytes: number): Promise<Buffer> {
  return readStreamLimited(process.stdin, 'the standard input', { maxBytes, refuse: usageError })
}
