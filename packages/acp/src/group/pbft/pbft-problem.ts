import { quorumOf } from '../../pbft/data/configuration.js'
import type { Pbft } from '../../pbft/pbft.js'

/** The members by their first state, if so many differ that no quorum can have the same one. */
export function historiesApart(core: Pbft): readonly (readonly string[])[] | undefined {
  const { size } = core.configuration.voters.incoming
  if (core.isBegun || core.wantedSnapshot) return undefined
  const byDigest = new Map<string, string[]>()
  for (const [member, digest] of core.origins) byDigest.set(digest, [...(byDigest.get(digest) ?? []), member].sort())
  const groups = [...byDigest.values()].sort((one, other) => other.length - one.length || one.join().localeCompare(other.join()))
  return groups.length > 1 && (groups[0]?.length ?? 0) + size - core.origins.size < quorumOf(size) ? groups : undefined
}

export function hasQuorum({ configuration, silent }: Pbft): boolean {
  const { size } = configuration.voters.incoming
  return size - silent.length >= quorumOf(size)
}

/** Why a member of a PBFT group cannot get commands applied now, and what to do. */
export function problemOf(core: Pbft): string | undefined {
  const { size } = core.configuration.voters.incoming
  const quorum = quorumOf(size)
  const apart = historiesApart(core)
  if (apart) {
    const groups = apart.map((members) => members.join(', ')).join(' | ')
    return `the epoch cannot begin: ${quorum} of its ${size} members must have the same history, and these differ: ${groups}. Choose the member whose data you trust, and begin another cluster from it with "recoverFromCluster"`
  }
  if (!hasQuorum(core))
    return `there is no quorum: ${quorum} of the ${size} members must take part, and "${core.id}" does not hear ${core.silent.join(', ')}. Start them, or fix their links`
  if (!core.isBegun) return `the epoch begins when ${quorum} of its ${size} members have confirmed its first state`
  return core.hasKey
    ? undefined
    : `"${core.id}" has lost stored data. It follows the others, and votes again when they have admitted its new key`
}
