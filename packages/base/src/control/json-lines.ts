import type { Readable } from 'node:stream'
import { controlError } from './control-errors.js'

const NEWLINE = 0x0a

/**
 * Parses one JSON value from each line of `stream`, and does not close the stream. No more than `maxLineBytes` of a line are kept in
 * memory.
 *
 * @throws `ERR_CLI_CONTROL` if a line is too long or is not JSON.
 */
export async function* readJsonLines(stream: Readable, maxLineBytes: number): AsyncGenerator<unknown, void, undefined> {
  let parts: Buffer[] = []
  let heldBytes = 0
  for await (const chunk of stream.iterator({ destroyOnReturn: false })) {
    let rest = Buffer.from(chunk)
    for (let end = rest.indexOf(NEWLINE); end >= 0; end = rest.indexOf(NEWLINE)) {
      if (heldBytes + end > maxLineBytes) throw tooLong(maxLineBytes)
      const line = Buffer.concat([...parts, rest.subarray(0, end)]).toString('utf8')
      parts = []
      heldBytes = 0
      rest = rest.subarray(end + 1)
      if (line.trim() !== '') yield parse(line)
    }
    heldBytes += rest.length
    if (heldBytes > maxLineBytes) throw tooLong(maxLineBytes)
    if (rest.length > 0) parts.push(rest)
  }
}

function parse(line: string): unknown {
  try {
    return JSON.parse(line)
  } catch (cause) {
    throw controlError('ERR_CLI_CONTROL', `a line that is not JSON: ${line.slice(0, 80)}`, cause)
  }
}

function tooLong(maxLineBytes: number): Error {
  return controlError('ERR_CLI_CONTROL', `a message of more than ${maxLineBytes} bytes, which is the limit for one line of JSON`)
}
