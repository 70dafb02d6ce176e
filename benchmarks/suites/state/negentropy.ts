import { hash } from 'node:crypto'
import { nip77 } from 'nostr-tools'
import type { Measurement } from '../../harness/suite.js'

const ID_BYTES = 32

/**
 * Reconciles two sets of `size` ids, each of which lacks half of the differing ones. nostr-tools implements only the initiator. A responder
 * differs from it only when it gets a list of ids, which it does not at the sizes used here. The check of the result would show that.
 */
export function reconcileByNegentropy(size: number, differing: number): Measurement {
  const half = differing / 2
  const ids = Array.from({ length: size + half }, (_, at) => hash('sha256', `${at}`))
  const initiator = sideOf(ids.slice(0, size))
  const responder = sideOf(ids.slice(half))
  const found = new Set<string>()
  const note = (id: string): void => void found.add(id)
  let bytes = 0
  let roundTrips = 0
  for (let query: string | null = initiator.initiate(); query !== null; roundTrips++) {
    // A responder that has nothing to say sends only the protocol's version.
    const answer: string = responder.reconcile(query) ?? '61'
    bytes += (query.length + answer.length) / 2
    query = initiator.reconcile(answer, note, note)
  }
  if (found.size !== differing || ![...ids.slice(0, half), ...ids.slice(size)].every((id) => found.has(id)))
    throw new Error('Negentropy has found another difference')
  return { 'bytes without the missing items': bytes - half * ID_BYTES, bytes, 'round trips': roundTrips }
}

function sideOf(ids: readonly string[]): nip77.Negentropy {
  const storage = new nip77.NegentropyStorageVector()
  for (const id of ids) storage.insert(0, id)
  storage.seal()
  return new nip77.Negentropy(storage, Infinity)
}
