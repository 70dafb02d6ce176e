// A console's history travels in two opaque chunks of a move: what there is at its beginning, and what was added until the guest stopped.
import type { StateChunk } from '@dwcp/interface'
import { ConsoleHistory, HISTORY_BYTES } from '../console-history.js'

/** The extension by which a target says that it takes these chunks. */
export const CONSOLE_EXTENSION = 'console'
/** No other opaque chunk begins so. The position of the output follows in 6 bytes. */
const MAGIC = Buffer.from('console ')
const HEAD_BYTES = MAGIC.length + 6

/** Adds the history to the chunks of an export, after the first one and after the stop. */
export async function* withConsole(chunks: AsyncIterable<StateChunk>, directory: string): AsyncGenerator<StateChunk, void, undefined> {
  const history = new ConsoleHistory(directory)
  let sent: number | undefined
  for await (const chunk of chunks) {
    yield chunk
    if (sent !== undefined && chunk.kind !== 'stopped') continue
    const { bytes, position } = history.read(sent, HISTORY_BYTES)
    sent = position + bytes.length
    const head = Buffer.concat([MAGIC], HEAD_BYTES)
    head.writeUIntBE(position, MAGIC.length, 6)
    yield { kind: 'opaque', bytes: Buffer.concat([head, bytes]) }
  }
}

/** Returns the function that stores a chunk if it is one of the history, and says whether it was. */
export function consoleReceiver(directory: string): (chunk: StateChunk) => boolean {
  const history = new ConsoleHistory(directory)
  let isFirst = true
  return (chunk) => {
    if (chunk.kind !== 'opaque' || chunk.bytes.length < HEAD_BYTES || !MAGIC.equals(chunk.bytes.subarray(0, MAGIC.length))) return false
    const bytes = Buffer.from(chunk.bytes)
    history.take({ position: bytes.readUIntBE(MAGIC.length, 6), bytes: bytes.subarray(HEAD_BYTES).subarray(0, HISTORY_BYTES) }, isFirst)
    isFirst = false
    return true
  }
}
