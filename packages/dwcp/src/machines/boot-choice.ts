// Which disks a machine boots. A wrong answer boots old data, so nothing here asks, waits or changes anything.
import type { BootOrder, NodeId } from '@dwcp/interface/internal'
import type { NodeDisks } from '../fleet/disk-records.js'
import { differenceOf, faultOf, type KnownDisks, usableOf } from './off-copies.js'

/** All that the choice depends on. */
export interface BootFacts extends KnownDisks {
  /** Without a group, `grant` is only what this node remembers. */
  readonly isInGroup: boolean
  /** Whether the machine's definition has disks. */
  readonly hasDisks: boolean
  /** Whether it is known to have had some, which nobody has given up. */
  readonly hadDisks: boolean
}

/** Why a machine does not boot, and the node that this is about. */
export type BootRefusal =
  | { readonly why: 'lost' | 'only-copies' | 'ambiguous' | 'differing' }
  | { readonly why: 'running' | 'silent' | 'last-silent' | 'has-own' | 'has-none'; readonly node: NodeId }
  | { readonly why: 'bad'; readonly node: NodeId; readonly fault: string }
  | { readonly why: 'elsewhere' | 'better-copy'; readonly node: NodeId; readonly named: NodeId }

/** The newest disks, if one node that answers has them. Of unrelated ones, only those on `preferred` are taken. */
export function chooseNewest(facts: BootFacts, preferred: NodeId): NodeDisks | BootRefusal | undefined {
  const { answers, newest } = facts
  const home = newest.length === 1 ? newest[0] : newest.find(({ node }) => node === preferred)
  if (home === undefined) return newest.length > 1 ? { why: 'ambiguous' } : undefined
  if (!answers(home.node)) return { why: 'silent', node: home.node }
  const heir = silentHeirOf(home, facts)
  return heir === undefined ? home : { why: 'last-silent', node: heir }
}

/** A replica boots its copy without the owner. If it falls silent before gossip has told that, only the group knows. */
function silentHeirOf(home: NodeDisks, { all, answers, grant, isInGroup }: BootFacts): NodeId | undefined {
  const last = all.find(({ identity, node }) => node === grant?.owner && identity === home.identity)?.node
  return isInGroup && home.replicas !== undefined && last !== undefined && !answers(last) ? last : undefined
}

/** The node on which the machine boots without losing a write. It has none if it is new, and may begin anywhere. */
export function chooseHome(facts: BootFacts, preferred: NodeId): { readonly node: NodeId | undefined } | BootRefusal {
  const { all, answers, grant, hadDisks, hasDisks, newest } = facts
  if (differenceOf(facts) !== undefined) return { why: 'differing' }
  const usable = usableOf(facts)
  const [best] = usable
  if (best !== undefined && !newest.includes(best)) return { node: (usable.find(({ node }) => node === preferred) ?? best).node }
  const home = chooseNewest(facts, preferred)
  if (home !== undefined && 'why' in home) return home
  const fault = home && faultOf(home, facts)
  if (home !== undefined) return fault === undefined ? { node: home.node } : { why: 'bad', node: home.node, fault }
  const last = grant?.owner
  if (last !== undefined && hasDisks && !answers(last)) return { why: 'last-silent', node: last }
  if (all.some(({ sizeBytes }) => sizeBytes > 0)) return { why: 'only-copies' }
  return hasDisks && hadDisks ? { why: 'lost' } : { node: undefined }
}

/** Whether the machine may boot on `self`, and what then becomes of the disks there. @param use - What an operator has insisted on. */
export function chooseBoot(facts: BootFacts, self: NodeId, use: 'blank' | 'force' | undefined): Omit<BootOrder, 'note'> | BootRefusal {
  const { all, answers, grant, newest } = facts
  const holder = grant?.ended === undefined && grant?.owner !== self ? grant?.owner : undefined
  const owner = newest.find(({ isOff, node }) => !isOff && answers(node))?.node ?? holder
  if (owner !== undefined) return { why: 'running', node: owner }
  const usable = usableOf(facts)
  const own = newest.find(({ node }) => node === self)
  const isEqual = own === undefined && usable.some(({ node }) => node === self)
  if (use === undefined) {
    const home = chooseHome(facts, self)
    if ('why' in home) return home
    if (home.node !== undefined && home.node !== self) return { why: 'elsewhere', node: home.node, named: self }
    return { replaces: [], isForced: isEqual, isBlank: false }
  }
  const hasAny = all.some(({ node, sizeBytes }) => node === self && sizeBytes > 0)
  const replaces = [...new Set(all.flatMap((one) => [one.identity, ...one.replaces]))]
  if (use === 'blank') return hasAny && !own?.isIncomplete ? { why: 'has-own', node: self } : { replaces, isForced: false, isBlank: true }
  if (!hasAny) return { why: 'has-none', node: self }
  const [best] = usable
  // An operator who has changed the owner's disks on purpose says so by forcing them.
  const isChanged = own !== undefined && faultOf(own, facts) !== undefined
  // With the owner's disks at hand, forcing an old copy is a way to go back. Without them, it is a mistake about which copy is the best.
  if (best !== undefined && !newest.includes(best) && !isEqual && !isChanged) return { why: 'better-copy', node: best.node, named: self }
  const isOnlyLine = own !== undefined && newest.length === 1 && silentHeirOf(own, facts) === undefined
  return { replaces: isOnlyLine ? [] : replaces, isForced: true, isBlank: false }
}
