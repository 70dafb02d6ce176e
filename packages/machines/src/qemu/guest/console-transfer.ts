// A console's history travels in two messages of a move: what there is at its beginning, and what was added until the guest stopped.
import type { StateChunk } from '@dwcp/interface'
import { encodeMessage } from '../../move/reuse/messages.js'
import { ConsoleHistory, type ConsoleOutput, HISTORY_BYTES } from '../console-history.js'

/** The extension by which a target says that it takes these messages. */
export const CONSOLE_EXTENSION = 'console'

/** Adds the history to the chunks of an export, after the first one and after the stop. */
export async function* withConsole(chunks: AsyncIterable<StateChunk>, directory: string): AsyncGenerator<StateChunk, void, undefined> {
  const history = new ConsoleHistory(directory)
  let sent: number | undefined
  for await (const chunk of chunks) {
    yield chunk
    if (sent !== undefined && chunk.kind !== 'stopped') continue
    const output = history.read(sent, HISTORY_BYTES)
    sent = output.position + output.bytes.length
    yield encodeMessage({ type: 'console', output })
  }
}

/** Returns the function that stores the output of each such message. */
export function consoleReceiver(directory: string): (output: ConsoleOutput) => void {
  const history = new ConsoleHistory(directory)
  let isFirst = true
  return ({ bytes, position }) => {
    history.take({ position, bytes: bytes.subarray(0, HISTORY_BYTES) }, isFirst)
    isFirst = false
  }
}
