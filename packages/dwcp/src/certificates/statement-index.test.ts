import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { type PeerDigest, readDigest, StatementIndex } from './statement-index.ts'

const texts = (count: number): string[] => Array.from({ length: count }, (_, at) => `statement ${at}`)
const sha = (data: string | Uint8Array): Buffer => hash('sha256', data, 'buffer')

function indexOf(statements: readonly string[]): StatementIndex {
  const index = new StatementIndex()
  index.update(statements)
  return index
}

function heard(message: Uint8Array): PeerDigest {
  const digest = readDigest(message)
  if (digest === undefined) throw new RangeError('no digest')
  return digest
}

test('the sums and the digests are those of the documented format, whatever has come and gone', () => {
  const all = texts(1000)
  const index = indexOf(all.slice(0, 900))
  expect(index.update(all.slice(0, 901))).toEqual([all[900]])
  expect(index.update(all.slice(0, 901).toReversed())).toBeUndefined()
  expect(index.update(all.slice(50, 901))).toEqual([])
  const now = [...all.slice(990), ...all.slice(100, 950), ...all.slice(100, 102)]
  expect(index.update(now)).toEqual([...all.slice(990), ...all.slice(901, 950)])
  expect(index.update(now.slice(0, -2))).toBeUndefined()
  const sorted = now.slice(0, -2).sort()
  const sums = Buffer.concat(
    Array.from({ length: 256 }, (_, at) => sha(sorted.filter((text) => sha(text)[0] === at).join('\n')).subarray(0, 16)),
  )
  expect(index.sums).toEqual(sums)
  expect(index.digestFor(undefined)).toBe(sha(sums).toString('hex', 0, 16))
  expect(heard(sums).digest).toBe(index.digestFor(undefined))
  expect(index.digestFor(heard(new Uint8Array(32)))).toBe(sha(sorted.join('\n')).toString('hex'))
})

test('a store that changes the array which it has given is still followed', () => {
  const live = texts(3)
  const index = indexOf(live)
  live.push('new')
  expect(index.update(live)).toEqual(['new'])
})

test('a peer that lacks one of 10,000 statements gets its bucket, once for each state', () => {
  const all = texts(10_000)
  const index = indexOf(all)
  const theirs = heard(indexOf(all.slice(1)).sums)
  const connection = {}
  const bucket = all.filter((text) => sha(text)[0] === sha(all[0] ?? '')[0])
  expect(index.takeUnsent(connection, theirs)).toEqual(bucket)
  expect(index.takeUnsent(connection, theirs)).toEqual([])
  expect(index.takeUnsent({}, theirs)).toEqual(bucket)
  // Whatever else it claims, it gets no statement twice.
  expect(index.takeUnsent(connection, heard(new Uint8Array(4096)))).toHaveLength(all.length - bucket.length)
  expect(index.takeUnsent(connection, heard(new Uint8Array(32)))).toEqual([])
  index.update([...all, 'new'])
  expect(index.takeUnsent(connection, theirs)).toEqual(expect.arrayContaining([...bucket, 'new']))
})

test('a peer of 3.4.0 gets all statements if its digest differs, and otherwise none', () => {
  const all = texts(300)
  expect(indexOf(all).takeUnsent({}, heard(sha(all.toSorted().join('\n'))))).toEqual([])
  expect(indexOf(all).takeUnsent({}, heard(sha('other')))).toEqual(all)
})

test('only three lengths are a digest', () => {
  expect(Array.from({ length: 5000 }, (_, length) => length).filter((length) => readDigest(new Uint8Array(length)))).toEqual([16, 32, 4096])
})
