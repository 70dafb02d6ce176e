// Journals and a group's log store the end of a workload as one text, and nodes of all versions must read the same records. So the text
// is also the stored form of the cause. Only this file writes a cause into that text or reads one from it.

/**
 * Why a workload has ended:
 * - `ordered`: a person or a program has ended it, with any reason.
 * - `stopped`: `stop` has turned it off, and it stays off until somebody starts it.
 * - `finished`: its program has done its work.
 * - `exited`: it has stopped by itself and left nothing, as a guest that shuts down.
 * - `failed`: it has failed while it ran.
 * - `not-started`: it could not begin.
 * - `lost`: its state was lost, as with the process that ran it.
 * - `node-closed`: its node was closed.
 * - `node-dead`: its node was declared dead.
 * - `handed-over`: another cluster runs it now.
 */
export type EndCause =
  'ordered' | 'stopped' | 'finished' | 'exited' | 'failed' | 'not-started' | 'lost' | 'node-closed' | 'node-dead' | 'handed-over'

/** The end of a workload. */
export interface Ending {
  readonly cause: EndCause
  /** The sentence for people. Programs decide by `cause`. */
  readonly reason: string
  /** What was given to {@link encodeEnding}, such as the cluster of a hand-over. */
  readonly detail: string
}

interface Form {
  /** What the stored text begins with. Released nodes read these words, so they never change. */
  readonly prefix: string
  /** Whole texts that have this cause without the prefix. They are stored as they are. */
  readonly whole?: RegExp
}

const FORMS: Readonly<Record<Exclude<EndCause, 'ordered'>, Form>> = {
  stopped: { prefix: 'stopped: ' },
  finished: { prefix: 'finished: ', whole: /^finished$/ },
  exited: { prefix: 'exited: ', whole: /^(the guest has shut down|QEMU was told to end)$/ },
  failed: { prefix: 'failed: ' },
  'not-started': { prefix: 'could not begin: ' },
  lost: { prefix: 'lost: ' },
  'node-closed': { prefix: 'ended with its node: ', whole: /^ended with its node$/ },
  'node-dead': { prefix: 'its node was declared dead: ', whole: /^".*" was declared dead by ".*"$/ },
  'handed-over': { prefix: 'it was handed over to the cluster ' },
}

/** It is put before an operator's reason that would be read as another cause. */
const ORDERED_PREFIX = 'ended by its operator: '

const isCause = (name: string): name is keyof typeof FORMS => Object.hasOwn(FORMS, name)

/** Returns the text that `Ownership.end` stores for a cause. {@link decodeEnding} gives that cause again, whatever `detail` says. */
export function encodeEnding(cause: EndCause, detail: string): string {
  if (cause === 'ordered') return decodeEnding(detail).cause === cause ? detail : ORDERED_PREFIX + detail
  const { prefix, whole } = FORMS[cause]
  return whole?.test(detail) ? detail : prefix + detail
}

/** Reads the `ended` of a grant, whichever version has written it. */
export function decodeEnding(text: string): Ending {
  for (const cause of Object.keys(FORMS).filter(isCause)) {
    const { prefix, whole } = FORMS[cause]
    if (whole?.test(text)) return { cause, reason: text, detail: text }
    if (!text.startsWith(prefix)) continue
    const detail = text.slice(prefix.length)
    // A driver's reason for an exit is a whole sentence.
    return { cause, reason: cause === 'exited' ? detail : text, detail }
  }
  return { cause: 'ordered', reason: text, detail: text }
}

/** The stored end of a workload that was in the memory of a process that has ended. */
export const LOST_WITH_PROCESS: string = 'lost: the process that ran it ended'
