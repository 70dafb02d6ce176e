import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { expect, test, vi } from 'vitest'
import { encodeProof } from '../src/batch/proof.ts'
import { encodeFrames, encodeHeader } from '../src/storage/record-file.ts'
import { liarOf } from './replica/replicas.ts'
import { newDirectory, STRONG, testFleet } from './state-fleet.ts'

test('every type reaches the other node by flush, and survives a restart', async () => {
  const fleet = testFleet('a', 'b')
  const directory = newDirectory()
  const a = await fleet.open('a')
  const b = await fleet.open('b', { directory })
  for (const key of ['bob', 'ann', 'gone']) {
    a.map('x').set(key, { photo: Uint8Array.of(1) })
    a.set('x').add(key)
  }
  a.ownedMap('x').set('gone', 0)
  for (const handle of [a.map('x'), a.set('x'), a.ownedMap('x')]) handle.delete('gone')
  a.map('x').update('ann', { score: 3, photo: undefined })
  a.counter('x').increment(5)
  b.counter('x').decrement()
  a.register('x').set(null)
  a.ownedMap('x').set('k', 1)
  b.ownedMap('x').set('k', 2)
  a.system.ownedMap('x').set('k', 'hidden')
  expect(await a.flush()).toEqual({ copies: 1 })
  await a.close()
  await b.close()
  const again = await fleet.open('b', { directory })
  expect(Object.fromEntries(again.map('x'))).toEqual({ ann: { score: 3 }, bob: { photo: Uint8Array.of(1) } })
  for (const keys of [again.map('x').keys(), [...again.set('x')]]) expect(keys).toEqual(['ann', 'bob'])
  expect([again.map('x').size, again.set('x').size, again.counter('x').get(), again.register('x').get()]).toEqual([2, 2, 4, null])
  expect(again.ownedMap('x').entries()).toEqual([
    { owner: 'a', key: 'k', value: 1 },
    { owner: 'b', key: 'k', value: 2 },
  ])
  expect(again.system.ownedMap('x').get('a', 'k')).toBe('hidden')
  expect(again.maps()).toEqual(['x'])
})

test('explains concurrent writes, and settles them by rules that only one node has declared', async () => {
  const fleet = testFleet('a', 'b')
  const a = await fleet.open('a')
  const b = await fleet.open('b')
  a.map('players', { rules: { score: 'largest', lap: 'smallest' } }).set('ann', { score: 9, lap: 70 })
  b.map('players').set('ann', { score: 3, lap: 60 })
  a.register('motto').set('one')
  b.register('motto').set('two')
  await Promise.all([a.flush(), b.flush()])
  for (const state of [a, b]) {
    const players = state.map('players')
    expect(players.get('ann')).toEqual({ score: 9, lap: 60 })
    expect(new Set(players.conflicts('ann').map(({ author }) => author))).toEqual(new Set(['a', 'b']))
    expect(state.register('motto').values()).toHaveLength(2)
  }
  b.map('players').set('ann', { score: 0 })
  await b.flush()
  expect([a.map('players').get('ann'), a.map('players').conflicts('ann')]).toEqual([{ score: 0 }, []])
})

test('a watch begins at the call, keeps the latest change of each key, and ends with the state or its signal', async () => {
  const fleet = testFleet('a', 'b')
  const a = await fleet.open('a')
  const b = await fleet.open('b')
  using _warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  b.map('m').onChange(() => {
    throw new Error('a mistake of the application')
  })
  const changes = b.map('m').watch()
  b.map('m').set('own', 1)
  b.map('m').delete('own')
  a.map('m').set('far', 2)
  await a.flush()
  const stop = new AbortController()
  const next = b.counter('m').watch(stop)[Symbol.asyncIterator]().next()
  stop.abort(new Error('enough'))
  await expect(next).rejects.toThrow('enough')
  await b.close()
  const seen = []
  for await (const change of changes) seen.push(change)
  expect(seen).toEqual([
    { key: 'own', value: undefined, author: 'b' },
    { key: 'far', value: 2, author: 'a' },
  ])
})

test('refuses what it cannot store or do, and changes nothing', async () => {
  const state = await testFleet('a', 'silent').open('a', { timeoutMs: 20 })
  const map = state.map('m'.repeat(200))
  for (const value of [undefined, Number.NaN, 1n, new Date(), new Map(), () => 1]) expect(() => map.set('k', value)).toThrow(TypeError)
  for (const mistake of [
    () => state.map(''),
    () => map.set(1 as never, 1),
    () => map.update('k', 1),
    () => map.get('k', { consistency: 'Strong' as never }),
    () => state.map('m', { rules: { score: 'max' as never } }),
  ])
    expect(mistake).toThrow(TypeError)
  for (const large of [() => state.map('m'.repeat(201)), () => map.set('k', new Uint8Array(2 ** 20))])
    expect(large).toThrow(expect.objectContaining({ code: 'ERR_ASS_TOO_LARGE' }))
  for (const call of [() => map.get('k', STRONG), () => map.set('k', 1, STRONG), () => map.setConsistency('strong')])
    await expect(call()).rejects.toMatchObject({ code: 'ERR_ASS_NO_GROUP' })
  expect(state.maps()).toEqual([])
  map.set('k', 1)
  await expect(state.flush()).rejects.toMatchObject({ code: 'ERR_ASS_TIMEOUT' })
  await state.close()
  expect(() => map.set('k', 2)).toThrow('closed')
})

test('a write stays on a node whose disk is full, and leaves when there is room', async () => {
  const fleet = testFleet('a', 'b')
  const a = await fleet.open('a', { directory: newDirectory() })
  const b = await fleet.open('b')
  await using probe = await open(import.meta.filename)
  using full = vi.spyOn(Object.getPrototypeOf(probe), 'write').mockRejectedValue(Object.assign(new Error('full'), { code: 'ENOSPC' }))
  a.counter('c').increment()
  await expect(a.flush()).rejects.toMatchObject({ code: 'ERR_ASS_DISK_FULL' })
  await eventually(() => expect(full.mock.calls.length).toBeGreaterThan(3))
  expect(a.status().problem).toContain('the disk is full')
  expect([a.counter('c').get(), b.counter('c').get()]).toEqual([1, 0])
  full.mockRestore()
  await eventually(() => expect(b.counter('c').get()).toBe(1))
  expect(a.status().problem).toBeUndefined()
})

test('a node with a damaged file gets its own writes back, and is not taken for a liar', async () => {
  const fleet = testFleet('a', 'b')
  const directory = newDirectory()
  const a = await fleet.open('a', { directory })
  const b = await fleet.open('b')
  for (const by of [1, 10]) {
    a.counter('c').increment(by)
    await a.flush()
  }
  await a.close()
  writeFileSync(join(directory, 'records'), readFileSync(join(directory, 'records')).subarray(0, -1))
  const again = await fleet.open('a', { directory })
  expect(again.status().problem).toContain('damaged')
  again.counter('c').increment(100)
  await eventually(() => expect([again.counter('c').get(), b.counter('c').get()]).toEqual([111, 111]))
  expect(b.status().excluded).toEqual([])
})

test('reports a stored proof at the start, and so does the peer that learns of it', async () => {
  const fleet = testFleet('a', 'b')
  const directory = newDirectory()
  const liar = liarOf()
  const proof = encodeProof(liar.claim, liar.sign([]), liar.sign([], { opensCheckpoint: true }))
  mkdirSync(directory)
  writeFileSync(join(directory, 'records'), Buffer.concat([encodeHeader(20), ...encodeFrames([proof])]))
  const reported: string[] = []
  const options = { fleet: liar.claim.fleet, onExcluded: (node: string) => void reported.push(node) }
  await fleet.open('a', { ...options, directory })
  expect(reported).toEqual(['liar'])
  const b = await fleet.open('b', options)
  await eventually(() => expect(reported).toEqual(['liar', 'liar']))
  expect(b.status().excluded).toEqual(['liar'])
})

test('a node whose values another one deletes gets its room back without waiting for the next compaction', async () => {
  const fleet = testFleet('a', 'b')
  const limits = { maxNodeBytes: 100_000 }
  const a = await fleet.open('a', { limits })
  const b = await fleet.open('b', { limits })
  const write = (job: number): void => a.map('jobs').set(`job ${job}`, new Uint8Array(9000))
  for (let job = 0; job < 10; job++) write(job)
  expect(() => write(10)).toThrow(expect.objectContaining({ code: 'ERR_ASS_FULL', retryable: false }))
  a.system.ownedMap('fleet').set('still published', new Uint8Array(9000))
  a.system.ownedMap('fleet').delete('still published')
  await a.flush()
  b.map('jobs').delete('job 0')
  await b.flush()
  expect(() => write(10)).toThrow(expect.objectContaining({ retryable: true, message: expect.stringContaining('comes back by itself') }))
  await eventually(() => write(10))
  for (const key of b.map('jobs').keys()) b.map('jobs').delete(key)
  await eventually(() => expect(a.status().storedBytes).toBeLessThan(20_000))
})

test('a listener that is added during a change hears only later ones, and what one throws is not swallowed', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  const players = (await testFleet('a').open('a')).map('players')
  players.onChange(() => {
    throw new Error('oops')
  })
  let calls = 0
  const listenOnce = (): void => {
    const listening = players.onChange(() => {
      listening[Symbol.dispose]()
      if (++calls < 10) listenOnce()
    })
  }
  listenOnce()
  players.set('ann', 1)
  expect(calls).toBe(1)
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.any(String), expect.objectContaining({ detail: expect.stringContaining('oops') }))
})
