/** Decides what a node's checkpoint holds, and when one is worth its bytes. */

import type { NodeId } from '@dwcp/interface'
import type { Introduction } from '../batch/author.js'
import type { Body, Replaced } from '../batch/body.js'
import { liveCells, overlapping, supersedes } from '../crdt/entry.js'
import type { Table } from '../crdt/table.js'
import { costBytesOf, hasValue, type Write } from '../crdt/write.js'
import { type Chain, writesOf } from './chain.js'
import { REPLACED_AUTHOR_BYTES, type RecordSet } from './record-set.js'

/** What becomes of some local writes once every member holds what the replica held at the cut. Null means that a write goes. */
export type Cut = ReadonlyMap<string, Write | null>

/** A checkpoint repeats all of a node's writes. Above this size, it has to free an eighth of them. */
const CHEAP_CHECKPOINT_BYTES = 2 ** 14
const TOLERATED_GARBAGE_BYTES = 2 ** 17
const CHAINS_WORTH_A_CUT = 4
const CHAINS_OVERDUE = 32
const MAX_REPLACED_AUTHORS = 10_000

const nameOf = ({ space, key, field, stamp }: Write): string => JSON.stringify([space.name, space.owner, key, field, stamp])

export function planCut(set: RecordSet, node: NodeId, maxNodeBytes: number): Cut | undefined {
  const cut = new Map<string, Write | null>()
  let freedBytes = 0
  for (const write of currentWrites(set, node)) {
    const rest = neededPart(set.table, write, node)
    const savedBytes = costBytesOf(write, write) - (rest === null ? 0 : costBytesOf(rest, rest))
    if (savedBytes > 0) cut.set(nameOf(write), rest)
    freedBytes += savedBytes
  }
  const { ownCostBytes } = set.table
  const isWorthIt = ownCostBytes < CHEAP_CHECKPOINT_BYTES || 8 * freedBytes >= ownCostBytes || ownCostBytes > (7 / 8) * maxNodeBytes
  return (freedBytes > 0 && isWorthIt) || usedChains(set, node).length >= CHAINS_WORTH_A_CUT ? cut : undefined
}

/** Whether a checkpoint cannot wait for a cut, because other replicas would soon refuse the node's batches. */
export function isCheckpointOverdue(set: RecordSet, { node, since }: Introduction): boolean {
  const chains = usedChains(set, node).filter((chain) => chain.introduction.since <= since)
  const heldBytes = chains.reduce((sum, chain) => sum + chain.costBytes - REPLACED_AUTHOR_BYTES * (chain.replaced?.size ?? 0), 0)
  return chains.length >= CHAINS_OVERDUE || heldBytes > 2 * set.table.ownCostBytes + TOLERATED_GARBAGE_BYTES
}

/** Whether the node has a chain that this author cannot replace. That takes a lost disk and a clock that was set back. */
export function isOvertaken(set: RecordSet, { node, author, since }: Introduction): boolean {
  return usedChains(set, node).some(({ introduction }) => introduction.author !== author && introduction.since >= since)
}

export function planCheckpoint(set: RecordSet, own: Introduction, cut: Cut | undefined): Body {
  const current = currentWrites(set, own.node)
  const trim = (write: Write): Write | null => {
    const rest = cut?.get(nameOf(write))
    if (rest === undefined) return write
    // A write that arrived after the cut may need the mark after all, and an exclusion may have brought a value back.
    const needed = neededPart(set.table, write, own.node)
    if (needed === null) return rest
    return rest !== null && hasValue(rest) >= hasValue(needed) && [...needed.context.keys()].every((node) => rest.context.has(node))
      ? rest
      : write
  }
  const writes = isOvertaken(set, own) ? current : current.map(trim).filter((write) => write !== null)
  return { writes: writes.filter((write) => !isOverwritten(set.table, write, own.node)), replaced: replacedBy(set, own, cut !== undefined) }
}

function usedChains(set: RecordSet, node: NodeId): Chain[] {
  return set.chainsOf(node).filter((chain) => chain.batches.size > 0)
}

/** Returns the sealed writes of a node that are its latest at their address. */
function currentWrites(set: RecordSet, node: NodeId): Write[] {
  const batches = set.chainsOf(node).flatMap((chain) => chain.inOrder())
  return batches.flatMap((batch) => writesOf(batch).filter((write) => set.table.cell(write, node)?.source === batch))
}

/** Whether the node has since written or deleted the whole value. That write has taken over the context of this one. */
function isOverwritten(table: Table, { space, key, stamp }: Write, node: NodeId): boolean {
  return (table.cell({ space, key, field: null }, node)?.stamp ?? 0) > stamp
}

/** A value is needed while it lives, and a dot while the signed batches of its node still hold the value that it supersedes. */
function neededPart(table: Table, write: Write, node: NodeId): Write | null {
  const entry = table.entry(write.space, write.key)
  if (entry.size === 1 && write.context.size === 0 && hasValue(write)) return write
  const cell = entry.cell(write.field, node)
  if (cell === undefined || isOverwritten(table, write, node)) return null
  const hidden = new Set(
    overlapping(entry, write.field)
      .filter((other) => hasValue(other) && supersedes(cell, other))
      .map(({ source }) => source.node),
  )
  const context = new Map([...write.context].filter(([other]) => hidden.has(other)))
  if (liveCells(entry, write.field).includes(cell)) return { ...write, context }
  const hidesOwnField = write.field !== null && hidden.has(node)
  return context.size > 0 || hidesOwnField ? { ...write, context, end: write.start } : null
}

function replacedBy(set: RecordSet, own: Introduction, isCaughtUp: boolean): Replaced {
  const replaced = new Map<string, number>()
  const include = (sequence: number, author: string): unknown => replaced.set(author, Math.max(sequence, replaced.get(author) ?? 0))
  for (const chain of usedChains(set, own.node).toReversed()) {
    const { author, since } = chain.introduction
    chain.replaced?.forEach(include)
    // Batches in a gap may still be at a peer, unless every member has been asked.
    let sequence = isCaughtUp ? chain.head : chain.floor
    while (chain.batches.has(sequence + 1)) sequence += 1
    if (since < own.since) include(sequence, author)
  }
  return new Map([...replaced].slice(-MAX_REPLACED_AUTHORS))
}
