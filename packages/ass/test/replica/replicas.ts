import { createAuthorKey, type Introduction } from '../../src/batch/author.js'
import { type Batch, type Header, idOf, signBatch } from '../../src/batch/batch.js'
import { type Body, encodeBody } from '../../src/batch/body.js'
import { encodeValue } from '../../src/crdt/value.js'
import { NO_CONTEXT, type Write } from '../../src/crdt/write.js'
import { Replica } from '../../src/replica/replica.js'
import type { ReplicaOptions } from '../../src/replica/replica-types.js'

export const NOW_MS = 1_800_000_000_000
export const STAMP: number = NOW_MS * 1024
export const MAP = { name: 'map' }
export const IS_WHOLE: boolean = process.env['DWCP_WHOLE'] === '1'
export const SEED: number = Number(process.env['DWCP_SEED'] ?? 1)

export const replicaOf = (node: string, options: Partial<ReplicaOptions> = {}): Replica =>
  new Replica({ node, fleet: 'fleet', now: () => NOW_MS, ...options })

export function restored(node: string, records: readonly Uint8Array[], options: Partial<ReplicaOptions> = {}): Replica {
  const replica = replicaOf(node, options)
  for (const bytes of records) replica.restore(bytes)
  return replica
}

export function send(from: Replica, to: Replica): void {
  from.seal()
  for (const { author, bytes } of from.records()) {
    for (const record of [from.introduction(author), bytes]) {
      const receipt = record && to.receive(record, true)
      if (receipt?.status === 'refused') throw new Error(receipt.reason)
    }
  }
}

export function exchange(...replicas: Replica[]): void {
  for (const from of replicas) for (const to of replicas) if (from !== to) send(from, to)
}

/** Lets each replica in turn remove what all of them have seen. */
export function collect(...replicas: Replica[]): void {
  for (const replica of replicas) {
    replica.seal()
    const cut = replica.cut()
    exchange(...replicas)
    if (cut !== undefined) replica.compact(cut)
  }
  exchange(...replicas)
}

export const contentOf = (replica: Replica): Record<string, unknown> =>
  Object.fromEntries(replica.keys(MAP).map((key) => [key, replica.get(MAP, key)]))
export const idsOf = (replica: Replica): string[] =>
  replica
    .records()
    .map(({ id }) => id)
    .sort()
export const heldWrites = (replica: Replica): number => replica.records().reduce((sum, { writes }) => sum + writes, 0)

export function writeOf(key: string, value: unknown, changes: Partial<Write> = {}): Write {
  const bytes = changes.bytes ?? encodeValue(value)
  return { space: MAP, key, field: null, stamp: STAMP, context: NO_CONTEXT, bytes, start: 0, end: bytes.length, ...changes }
}

export const after = (batch: Batch): Partial<Header> => ({ sequence: batch.sequence + 1, previous: idOf(batch) })

interface Liar {
  readonly claim: Introduction
  sign(writes: Write[], header?: Partial<Header>, replaced?: Body['replaced']): Batch
  signBytes(body: Uint8Array, header: Partial<Header>): Batch
}

/** An author that signs whatever it is given. */
export function liarOf(node = 'liar', since = 1, fleet = 'fleet'): Liar {
  const { claim, privateKey } = createAuthorKey(fleet, node, since)
  const signBytes = (body: Uint8Array, header: Partial<Header>) =>
    signBatch(
      {
        author: claim.author,
        sequence: 1,
        previous: '',
        stamp: STAMP,
        writes: 1,
        opensCheckpoint: false,
        closesCheckpoint: false,
        ...header,
      },
      body,
      privateKey,
    )
  const sign = (writes: Write[], header: Partial<Header> = {}, replaced?: Body['replaced']) =>
    signBytes(encodeBody({ writes, replaced }, header.stamp ?? STAMP), {
      writes: writes.length,
      closesCheckpoint: replaced !== undefined,
      ...header,
    })
  return { claim, sign, signBytes }
}

export const nth = <Item>(items: readonly Item[], index: number): Item => items.at(index) as Item
