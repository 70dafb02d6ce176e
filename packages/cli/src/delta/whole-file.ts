import { open } from 'node:fs/promises'
import { writeWholeFile } from '@dwcp/base'
import { usageError } from '../errors.js'
import { requireUtf8 } from '../typed-bytes.js'

/** Writes a file that appears only when it is complete, or the standard output. */
export async function writeWhole(
  path: string,
  parts: AsyncIterable<Uint8Array>,
  { force = false }: { readonly force?: boolean },
): Promise<void> {
  if (path === STANDARD_STREAM) return writeToStandardOutput(parts)
  await writeWholeFile(requireUtf8(path), parts, { force, refuse: usageError })
}

/** The path that stands for the standard input or output. */
export const STANDARD_STREAM = '-'

const READ_BYTES = 1 << 20

export async function openParts(path: string): Promise<AsyncIterable<Uint8Array>> {
  return path === STANDARD_STREAM ? process.stdin : (await open(requireUtf8(path))).createReadStream({ highWaterMark: READ_BYTES })
}

/** Where a command prints its report. It is the standard error if the output itself goes to the standard output. */
export function reportScreen(outputPath: string): NodeJS.WriteStream {
  return outputPath === STANDARD_STREAM ? process.stderr : process.stdout
}

/** Writes the parts to the standard output, and waits for a slow reader. */
async function writeToStandardOutput(parts: AsyncIterable<Uint8Array>): Promise<void> {
  const { stdout } = process
  if (stdout.isTTY) throw usageError('-o -: the output is binary, and this is a terminal; redirect it')
  for await (const part of parts) {
    await new Promise<void>((resolve, reject) => stdout.write(part, (error) => (error ? reject(error) : resolve())))
  }
}
