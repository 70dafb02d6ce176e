// A terminal's bytes pass through busybox's telnetd (RFC 854). Texts here have one character for each byte.
import { machineError } from '../../errors.js'

const IAC = '\xff'
const NO_OPERATION = `${IAC}\xf1`

/** Escapes keys. telnetd would drop what follows a carriage return, and a null at the end of what it has read. */
export function toTelnet(keys: Buffer): Buffer {
  const text = keys.toString('latin1').replaceAll(IAC, IAC + IAC)
  return Buffer.from(text.replaceAll('\r', `\r${NO_OPERATION}`).replaceAll('\0', `\0${NO_OPERATION}`), 'latin1')
}

/**
 * Gives what a terminal shows between two marks. telnetd adds a greeting before the first, and may lose output when it ends by itself.
 *
 * @throws `ERR_MACHINE_STATE` if the connection ends before the second mark
 */
export async function* fromTelnet(chunks: AsyncIterable<Buffer>, mark: string): AsyncGenerator<Buffer, void, undefined> {
  let hasBegun = false
  let held = ''
  for await (const chunk of chunks) {
    const parts = (held + chunk.toString('latin1')).split(mark)
    if (!hasBegun && parts.length > 1) {
      hasBegun = true
      parts.shift()
    }
    const [text = ''] = parts
    const isLast = parts.length > 1
    const length = isLast ? text.length : wholeLength(text, mark)
    held = text.slice(length)
    if (hasBegun && length > 0) yield Buffer.from(text.slice(0, length).replaceAll(IAC + IAC, IAC), 'latin1')
    if (isLast) return
  }
  throw machineError('ERR_MACHINE_STATE', 'the terminal was closed before the command had ended')
}

/** How much of a text is left without the beginning of a mark or of an escape at its end. */
function wholeLength(text: string, mark: string): number {
  const markAt = text.lastIndexOf(mark.charAt(0))
  if (markAt >= 0 && mark.startsWith(text.slice(markAt))) return markAt
  let escapes = 0
  while (text[text.length - 1 - escapes] === IAC) escapes++
  return text.length - (escapes % 2)
}
