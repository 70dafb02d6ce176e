import { messageOf } from './error-text.js'

/** Parses JSON that somebody wrote with an editor. `refuse` gets the reason on one line, with the line number where it is known. */
export function parseJsonText(text: string, refuse: (reason: string, cause: unknown) => Error): unknown {
  try {
    // Editors of Windows begin files with a byte order mark.
    return JSON.parse(text.replace(/^\uFEFF/, ''))
  } catch (cause) {
    throw refuse(messageOf(cause).replaceAll(/\s+/g, ' '), cause)
  }
}
