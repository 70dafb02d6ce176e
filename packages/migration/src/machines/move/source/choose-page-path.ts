import { EXTENSION } from '../reuse/notes.js'

/** What an export knows of this node, its link and its target. */
export interface PageFacts {
  /** The extensions of the target. One that cannot reply has none. */
  readonly extensions: readonly string[]
  readonly hasPipe: boolean
  readonly hasAddon: boolean
  readonly isPrefetch: boolean
  /** Whether this node has room for baselines that are files. */
  readonly keepsBaselineFiles: boolean
}

export interface PagePath {
  /** For which pages the target is asked whether its files have them: `none`, those that this node's disks have, or `all`. */
  readonly hints: 'none' | 'on own disks' | 'all'
  /**
   * What carries the pages that the target lacks. An encoder keeps an image of what it has sent, to send changed pages as differences.
   * Only a target that takes notes can decode pages that pass a `bounded image`.
   */
  readonly carrier: 'pipe' | 'bounded image' | 'whole image'
  /** What this node copies the memory into after the move, for the way back. An image that has all pages makes that needless. */
  readonly baseline: 'file' | 'codec' | 'none'
}

/** Decides how the memory of a machine gets to its target, and what stays for the way back. */
export function choosePagePath({ extensions, hasAddon, hasPipe, isPrefetch, keepsBaselineFiles }: PageFacts): PagePath {
  const takesNotes = extensions.includes(EXTENSION.notes)
  const hints = extensions.includes(EXTENSION.disksOnly) ? 'on own disks' : 'all'
  const carrier = takesNotes ? 'bounded image' : 'whole image'
  // A target that takes no notes could not use a file on the way back.
  const baseline = takesNotes && keepsBaselineFiles ? 'file' : hasPipe ? 'codec' : 'none'
  return {
    hints: hasAddon && !isPrefetch && extensions.includes(EXTENSION.names) ? hints : 'none',
    carrier: hasPipe ? 'pipe' : carrier,
    baseline: hasAddon ? baseline : 'none',
  }
}
