import { EXTENSION } from '../reuse/protocol.js'

/** What an export knows of this node, its link and its target. */
export interface PageFacts {
  /** The extensions of the target. One that cannot reply has none. */
  readonly extensions: readonly string[]
  readonly hasPipe: boolean
  readonly hasAddon: boolean
  readonly isPrefetch: boolean
  /** Whether this node has space for baseline files. */
  readonly keepsBaselineFiles: boolean
}

export interface PagePath {
  /**
   * How the pages are left out that the target's files have. With `names` the target searches for them. With `references` this node says
   * where they lie, and falls back on names if it cannot list its disks.
   */
  readonly reuse: 'none' | 'names' | 'references'
  /**
   * What carries the pages that the target lacks. An encoder keeps a shadow copy of what it has sent, to send changed pages as differences.
   * Only a target with the extension `notes` can decode pages that bypass a `bounded shadow`.
   */
  readonly carrier: 'pipe' | 'bounded shadow' | 'whole shadow'
  /** What this node copies the memory into after the move, for the way back. A shadow copy that has all pages makes that needless. */
  readonly baseline: 'file' | 'codec' | 'none'
}

/** Decides how the memory of a machine gets to its target, and what stays for the way back. */
export function choosePagePath({ extensions, hasAddon, hasPipe, isPrefetch, keepsBaselineFiles }: PageFacts): PagePath {
  const takesMessages = extensions.includes(EXTENSION.notes)
  const reuse = hasPipe && extensions.includes(EXTENSION.references) ? 'references' : 'names'
  const carrier = takesMessages ? 'bounded shadow' : 'whole shadow'
  // A target without the extension `notes` could not use a file on the way back.
  const baseline = takesMessages && keepsBaselineFiles ? 'file' : hasPipe ? 'codec' : 'none'
  return {
    reuse: hasAddon && !isPrefetch && extensions.includes(EXTENSION.names) ? reuse : 'none',
    carrier: hasPipe ? 'pipe' : carrier,
    baseline: hasAddon ? baseline : 'none',
  }
}
