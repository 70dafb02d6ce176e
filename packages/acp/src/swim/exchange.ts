/**
 * The full exchange. A member whose digest differs from a peer's sends the digests of its buckets. The peer answers with its versions in
 * the buckets that differ, and gets the rumours that it lacks.
 */
import { type Entry, type MemberTable, placeOf, versionHash } from './member-table.js'
import { type Claim, COUNT_MAX, type MessageOf, NO_BYTES, type Rumour } from './messages.js'

const MEMBERS_PER_BUCKET = 8

export function digestsOf(table: MemberTable, own: Claim): MessageOf<'digests'> {
  const count = Math.min(COUNT_MAX.buckets, Math.ceil((table.liveCount + 1) / MEMBERS_PER_BUCKET))
  return { kind: 'digests', digests: bucketsOf(table, own, count).map(digestOf) }
}

/** Asks for as many differing buckets as fit into a message. They are taken from a random one on, so that each gets its turn. */
export function versionsFor(table: MemberTable, own: Claim, digests: readonly number[], lot: number): MessageOf<'versions'> {
  const buckets = bucketsOf(table, own, digests.length)
  const wanted = digests.map(() => false)
  const versions: Claim[] = []
  for (let step = 0; step < buckets.length && versions.length < COUNT_MAX.versions; step += 1) {
    const index = (Math.floor(lot * buckets.length) + step) % buckets.length
    const bucket = buckets[index] ?? []
    wanted[index] = digestOf(bucket) !== digests[index]
    if (wanted[index]) versions.push(...bucket.slice(0, COUNT_MAX.versions - versions.length).map(({ claim }) => claim))
  }
  return { kind: 'versions', wanted, versions }
}

/** Finds what a peer lacks. It hears of a gone member only if it takes that one for alive, so that the fleet can forget members. */
export function rumoursFor(table: MemberTable, own: Claim, { wanted, versions }: MessageOf<'versions'>): Rumour[] {
  const known = new Map(versions.map(({ id, incarnation }) => [id, incarnation]))
  const rumours: Rumour[] = everyone(table, own)
    .filter(({ place, claim }) => wanted[place % wanted.length] === true && claim.incarnation > (known.get(claim.id) ?? -1))
    .map(({ claim }) => claim)
  for (const [id, knownIncarnation] of known) {
    const entry = table.get(id)
    if (entry?.state !== 'gone' || entry.claim.incarnation < knownIncarnation) continue
    const { incarnation, hasLeft } = entry.claim
    if (hasLeft || incarnation > knownIncarnation) rumours.push(entry.claim)
    if (hasLeft) continue
    entry.hearsay ??= { kind: 'accusation', id, incarnation, accuser: own.id, isWitness: false, signature: NO_BYTES }
    rumours.push(entry.hearsay)
  }
  return rumours
}

const everyone = (table: MemberTable, own: Claim): Entry[] => [{ claim: own, place: placeOf(own.id), state: 'alive' }, ...table.live()]

function bucketsOf(table: MemberTable, own: Claim, count: number): Entry[][] {
  const buckets = Array.from({ length: count }, (): Entry[] => [])
  for (const entry of everyone(table, own)) buckets[entry.place % count]?.push(entry)
  return buckets
}

const digestOf = (bucket: readonly Entry[]): number => bucket.reduce((sum, { place, claim }) => sum ^ versionHash(place, claim), 0) >>> 0
