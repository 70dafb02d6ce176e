import type { Digest } from '@dwcp/interface'
import type { OldCopy } from '../../disks/old-copy.js'

/** What the target of a live move has, and what the source offers. */
export interface ArrivalFacts {
  /** Whether this node is a replica that the source keeps current. */
  readonly hasCurrentReplica: boolean
  /** The disks in the machine's directory. Those of another machine with its name are not `isOfSameDisks`. */
  readonly oldCopy: (OldCopy & { readonly isOfSameDisks: boolean }) | undefined
  /** The space that the changes since a state take, or the `whole` disks. Undefined if the source does not know the state. */
  readonly spaceFor: (state: Digest | 'whole') => number | undefined
  readonly availableBytes: number
  readonly disks: readonly { readonly base?: string | undefined }[]
  readonly hasBaseline: boolean
  readonly hasAddon: boolean
}

export interface ArrivalPlan {
  /**
   * - `replica`: the files of the replica become the machine's, and no block is sent.
   * - `known state`: the old copy stays in place, and gets what the source's bitmaps say has changed since `state`.
   * - `old copy`: new disks are filled from the old copy, and the source compares each block.
   * - `source`: an old copy is deleted, and new disks get all that no disk image or outdated replica of this node has.
   */
  readonly disksFrom: 'replica' | 'known state' | 'old copy' | 'source'
  readonly state?: Digest
  /** How much more space the machine's directory will take. It is negative if that shrinks. */
  readonly spaceBytes: number
  /** Where the target searches for pages of memory: `nowhere`, only on disks that equal the source's, or also in other `files`. */
  readonly pagesFrom: 'nowhere' | 'equal disks' | 'files'
}

/** Decides where the disks and the pages of an arriving machine come from. */
export function chooseArrival(facts: ArrivalFacts): ArrivalPlan {
  return { ...chooseDisks(facts), pagesFrom: choosePages(facts) }
}

function choosePages({ disks, hasAddon, hasBaseline, hasCurrentReplica }: ArrivalFacts): ArrivalPlan['pagesFrom'] {
  if (!hasAddon || (disks.length === 0 && !hasBaseline)) return 'nowhere'
  return hasCurrentReplica && !hasBaseline && disks.every(({ base }) => base === undefined) ? 'equal disks' : 'files'
}

/** Tries the origins in the order of how few bytes they need. */
function chooseDisks({ availableBytes, hasCurrentReplica, oldCopy, spaceFor }: ArrivalFacts): Omit<ArrivalPlan, 'pagesFrom'> {
  const freedBytes = oldCopy?.fileBytes ?? 0
  if (hasCurrentReplica) return { disksFrom: 'replica', spaceBytes: 0 - freedBytes }
  const state = oldCopy?.state
  const changedBytes = state && spaceFor(state)
  if (state !== undefined && changedBytes !== undefined) return { disksFrom: 'known state', state, spaceBytes: changedBytes }
  const wholeBytes = spaceFor('whole') ?? 0
  // An old copy stays beside the new disks until these are filled.
  if (oldCopy?.isOfSameDisks && wholeBytes <= availableBytes) return { disksFrom: 'old copy', spaceBytes: wholeBytes }
  return { disksFrom: 'source', spaceBytes: wholeBytes - freedBytes }
}
