import type { Digest } from '@dwcp/interface'
import type { OldCopy } from '../../disks/old-copy.js'

/** What the target of a live move has, and what the source offers. */
export interface ArrivalFacts {
  /** Whether this node is a replica that the source keeps current. */
  readonly hasCurrentReplica: boolean
  /** The disks in the machine's directory. Those of another machine with its name are not `isOfSameDisks`. */
  readonly oldCopy: (OldCopy & { readonly isOfSameDisks: boolean }) | undefined
  /** The room that the changes since a state take, or the `whole` disks. Undefined if the source does not know the state. */
  readonly roomFor: (state: Digest | 'whole') => number | undefined
  readonly availableBytes: number
  readonly hasDisks: boolean
  readonly hasBaseline: boolean
  readonly hasAddon: boolean
}

export interface ArrivalPlan {
  /**
   * - `replica`: the files of the replica become the machine's, and no block is sent.
   * - `known state`: the old copy stays in place, and gets what the source's bitmaps say has changed since `state`.
   * - `old copy`: new disks are filled from the old copy, and the source compares each block.
   * - `source`: an old copy is deleted, and new disks get all that no image or outdated replica of this node has.
   */
  readonly disksFrom: 'replica' | 'known state' | 'old copy' | 'source'
  readonly state?: Digest
  /** How much more room the machine's directory will take. It is negative if that shrinks. */
  readonly roomBytes: number
  /** Whether the target looks for pages of memory in the machine's baseline and disks, so that the source leaves those out. */
  readonly looksForPages: boolean
}

/** Decides where the disks and the pages of an arriving machine come from. The earlier origins of disks need fewer bytes. */
export function chooseArrival(facts: ArrivalFacts): ArrivalPlan {
  const { availableBytes, hasAddon, hasBaseline, hasCurrentReplica, hasDisks, oldCopy, roomFor } = facts
  const looksForPages = hasAddon && (hasDisks || hasBaseline)
  const freedBytes = oldCopy?.fileBytes ?? 0
  if (hasCurrentReplica) return { disksFrom: 'replica', roomBytes: 0 - freedBytes, looksForPages }
  const state = oldCopy?.state
  const changedBytes = state && roomFor(state)
  if (state !== undefined && changedBytes !== undefined) return { disksFrom: 'known state', state, roomBytes: changedBytes, looksForPages }
  const wholeBytes = roomFor('whole') ?? 0
  // An old copy stays beside the new disks until these are filled.
  if (oldCopy?.isOfSameDisks && wholeBytes <= availableBytes) return { disksFrom: 'old copy', roomBytes: wholeBytes, looksForPages }
  return { disksFrom: 'source', roomBytes: wholeBytes - freedBytes, looksForPages }
}
