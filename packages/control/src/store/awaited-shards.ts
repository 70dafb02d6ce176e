// The shards of a program are handed over one by one, so for a while some are here and some are still in the other cluster.
import { type DwcpNode, programOfShard } from '@dwcp/core/internal'
import type { StoredSpec } from '../plan/plan-types.js'
import { namesOf } from '../specs/spec.js'
import { type HandOverRecord, NO_RECORD } from './hand-over-record.js'

/**
 * Adds a record for each shard that has not followed the others yet, which says that it is away. The program's spec comes with the first
 * shard that arrives, and the loop would start the rest empty. The records are derived, since one transaction has no room for 256 of them.
 */
export function withAwaitedShards(
  stored: ReadonlyMap<string, HandOverRecord>,
  specs: () => readonly StoredSpec[],
): ReadonlyMap<string, HandOverRecord> {
  if (stored.size === 0) return stored
  const records = new Map(stored)
  for (const { isDeleted, spec } of specs()) {
    if (isDeleted || spec.kind !== 'workload' || (spec.shards ?? 1) === 1) continue
    const shards = namesOf(spec).map((name) => [name, stored.get(name) ?? NO_RECORD] as const)
    const [, guest] = shards.find(([, record]) => sourceOf(record) !== undefined) ?? []
    if (guest === undefined) continue
    const source = sourceOf(guest)
    for (const [name, record] of shards) {
      const hasCome = sourceOf(record) !== undefined || (record.identity !== undefined && record.identity === guest.identity)
      if (hasCome || (record.awayAt ?? record.open) !== undefined) continue
      records.set(name, { accepted: record.accepted, awayAt: source, guestOf: source, isAwaited: true })
    }
  }
  return records
}

/** The shards that another cluster has, while this one has others of their program. */
export function splitShards(records: ReadonlyMap<string, HandOverRecord>, { ownership }: Pick<DwcpNode, 'ownership'>): ReadonlySet<string> {
  const away = new Set([...records].flatMap(([name, { awayAt }]) => (awayAt === undefined ? [] : name)))
  if (away.size === 0) return away
  const here = ownership.allKnown().filter(({ ended, workload }) => ended === undefined && !away.has(workload))
  const programs = new Set(here.map(({ workload }) => programOfShard(workload)))
  return new Set([...away].filter((name) => programs.has(programOfShard(name))))
}

/** The identity of a program, which all of its shards share. One that has left may still have that of an earlier program of the name. */
export function identityOf(records: ReadonlyMap<string, HandOverRecord>, shards: readonly string[]): string | undefined {
  const known = shards.flatMap((name) => records.get(name) ?? []).filter(({ identity }) => identity !== undefined)
  return (known.find(({ awayAt }) => awayAt === undefined) ?? known[0])?.identity
}

/** The cluster from which a shard has come, or is coming, as a guest. A record without an identity was left by 3.0.0, and is no shard's. */
function sourceOf({ awayAt, guestOf, identity, open }: HandOverRecord): string | undefined {
  if (awayAt === undefined && open !== undefined && open.step !== 'offered') return open.cluster
  return identity === undefined ? undefined : guestOf
}
