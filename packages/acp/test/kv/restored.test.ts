// A store that was read from a snapshot keeps its keys packed, and a snapshot is found while it is read. Neither may show.
import { IS_WHOLE } from '@dwcp/sim'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { KV_DEFAULTS } from '../../src/kv/access.js'
import { KvWriter } from '../../src/kv/kv-codec.js'
import { Leases } from '../../src/kv/leases.js'
import { Revisions } from '../../src/kv/revisions.js'
import { framed, type KvState, SnapshotReader, stateWith, writeSnapshot } from '../../src/kv/snapshot.js'
import { KvStore } from '../../src/kv/store.js'

interface Change {
  readonly key: string
  readonly valueBytes: number | undefined
  readonly compacts: boolean
}

const EVERYTHING = { from: '', to: undefined }
/** UTF-8 orders the last two of these beginnings otherwise than JavaScript does, and the length of a long key takes two bytes. */
const KEYS = ['', 'k', 'ké', 'k'.repeat(130), 'k\uFFFF', 'k\u{1F600}'].flatMap((start) =>
  ['a', 'ab', 'b', 'c', 'é'].map((end) => start + end),
)

const anyKey = fc.constantFrom(...KEYS)
/** The values are so large that the keys take several frames. */
const change = fc.record({ key: anyKey, valueBytes: fc.constantFrom(undefined, 0, 100, 20_000, 20_000), compacts: fc.boolean() })
const changes = fc.array(change, { maxLength: 80, size: 'max' })

function apply({ revisions }: KvState, all: readonly Change[]): void {
  for (const { key, valueBytes, compacts } of all) {
    const revision = revisions.advance()
    if (valueBytes !== undefined) revisions.put(key, new Uint8Array(valueBytes).fill(revision), 0)
    else if (revisions.get(key)) revisions.delete(key)
    if (compacts) revisions.compact(Math.max(0, revision - 3))
  }
}

function restored(frames: Iterable<Uint8Array>): KvState {
  const reader = new SnapshotReader()
  for (const frame of frames) reader.push(frame)
  return reader.finish()
}

const emptyState = (): KvState => stateWith(KV_DEFAULTS, Revisions.startingAt(0, 0), new Leases(), 0)
const bytesOf = (frames: Iterable<Uint8Array>): Buffer => Buffer.concat([...frames])

test('a restored store reads and writes like one that never stopped', async () => {
  await fc.assert(
    fc.property(changes, changes, anyKey, anyKey, (before, after, from, to) => {
      const original = emptyState()
      apply(original, before)
      const copy = restored(writeSnapshot(original))
      const [seen, expected] = [copy, original].map((state) => {
        apply(state, after)
        const { revisions } = state
        const spans = [revisions.compacted, revisions.revision].map((revision) => [...revisions.within({ from, to }, revision)])
        const versions = [...spans.flat(), ...KEYS.map((one) => revisions.get(one))]
        return [revisions.bytes, ...versions.map((one) => [one?.key, one?.revision, one?.version, one?.value?.length, one?.value?.[0]])]
      })
      expect(seen).toEqual(expected)
      expect(bytesOf(writeSnapshot(copy)).equals(bytesOf(writeSnapshot(original)))).toBe(true)
    }),
    { numRuns: IS_WHOLE ? 40 : 20 },
  )
})

test('a snapshot or a backup has the state at its start, whatever is written and compacted before it is read', async () => {
  await fc.assert(
    fc.property(changes, changes, changes, fc.boolean(), (first, second, meanwhile, isBackup) => {
      const original = emptyState()
      apply(original, first)
      const state = restored(writeSnapshot(original))
      apply(state, second)
      const revision = isBackup ? state.revisions.revision : undefined
      const expected = bytesOf(writeSnapshot(state, revision))
      const frames = writeSnapshot(state, revision)
      apply(state, meanwhile)
      expect(bytesOf(frames).equals(expected)).toBe(true)
    }),
    { numRuns: IS_WHOLE ? 40 : 20 },
  )
})

test('a snapshot whose keys are out of order or repeated is read like any other', () => {
  const state = emptyState()
  state.revisions.continueAt(9)
  const empty = bytesOf(writeSnapshot(state))
  const versions = new KvWriter()
  for (const [at, one] of ['b', 'd', 'a', 'd', 'c'].entries()) {
    versions.number(2).text(one).number(1).number(1).bytes(Uint8Array.of(at)).number(1).number(0)
  }
  // The last byte of the empty snapshot is its end record.
  const { revisions } = restored([empty.subarray(4, -1), versions.finish(), empty.subarray(-1)].map(framed))
  expect([...revisions.within(EVERYTHING)].map(({ key, value }) => `${key}${value?.[0]}`)).toEqual(['a2', 'b0', 'c4', 'd3'])
})

test('other work runs while a snapshot passes over the keys of a bulk load', async () => {
  const store = new KvStore()
  const { revisions } = store.state
  revisions.advance()
  for (let key = 0; key < 10_000; key += 1) revisions.put(`${key}`, Uint8Array.of(key), 0)
  let hasRun = false
  setImmediate(() => (hasRun = true))
  const frames: Uint8Array[] = []
  for await (const frame of store.snapshot()) {
    expect(hasRun).toBe(true)
    frames.push(frame)
  }
  expect([...restored(frames).revisions.within(EVERYTHING)]).toEqual([...revisions.within(EVERYTHING)])
})
