import { messageOf } from './error-text.js'

/** Parses JSON that somebody wrote with an editor. `refuse` gets the reason on one line, with the line number where it is known. */
export function parseJsonText(text: string, refuse: (reason: string, cause: unknown) => Error): unknown {
  try {
    // Editors of Windows begin files with a byte order mark.
    return JSON.parse(text.replace(/^\uFEFF/, ''))
  } catch (cause) {
    const reason = messageOf(cause).replaceAll(/\s+/g, ' ')
    // Node 20 gives only the position.
    const [, position] = /at position (\d+)$/.exec(reason) ?? []
    throw refuse(position === undefined ? reason : `${reason} (line ${text.slice(0, Number(position)).split('\n').length})`, cause)
  }
}
