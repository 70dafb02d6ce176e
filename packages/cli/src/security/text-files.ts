import { open, readFile, writeFile } from 'node:fs/promises'
import { messageOf } from '@dwcp/base'
import { decodeText } from '@dwcp/interface'
import { usageError } from '../errors.js'
import type { Output } from '../output.js'

const INPUT_BYTES_MAX = 16 << 20

/** Reads a text file, or the standard input for `-`, of at most 16 MiB. @throws `ERR_CLI_USAGE` */
export async function readText(path: string, name: string): Promise<string> {
  try {
    return plainLines(decodeText(path === '-' ? await readInput(INPUT_BYTES_MAX) : await readBounded(path)))
  } catch (cause) {
    throw usageError(`${name} ${path}: ${messageOf(cause)}`, cause)
  }
}

/** Removes the blanks that terminals and mail programs leave at the ends of lines, since certificates cannot be read with them. */
const plainLines = (text: string): string => text.replaceAll(/[ \t]*(?:\r\n?|\n)/g, '\n')

/** Writes to a file, or to the standard output if no file is named. With `--json` the text is part of the record instead. */
export async function writeText(text: string, path: string | undefined, output: Output): Promise<void> {
  if (path !== undefined) await writeFile(path, text)
  else output.value(text.trimEnd())
}

async function readBounded(path: string): Promise<Buffer> {
  const file = await open(path)
  try {
    const { size } = await file.stat()
    if (size > INPUT_BYTES_MAX) throw new RangeError(`it is longer than ${INPUT_BYTES_MAX} bytes`)
    return await readFile(file)
  } finally {
    await file.close()
  }
}

/** Reads the standard input. @throws `ERR_CLI_USAGE` as soon as the limit is exceeded, because the input may be endless. */
export async function readInput(mostBytes: number): Promise<Buffer> {
  const parts: Buffer[] = []
  let lengthBytes = 0
  for await (const part of process.stdin) {
    parts.push(Buffer.from(part))
    lengthBytes += part.length
    if (lengthBytes > mostBytes) throw usageError(`standard input has more than ${mostBytes} bytes`)
  }
  return Buffer.concat(parts)
}
