import { randomBytes } from 'node:crypto'
import { disposable } from '@dwcp/base'
import { createMemoryNetwork } from '@dwcp/compliance'
import type { MemberState, RosterEntry } from '@dwcp/interface'
import { expect, onTestFinished, test, vi } from 'vitest'
import { StateSync } from '../../src/sync/state-sync.js'
import { SYNC_CHANNEL } from '../../src/sync/sync-channel.js'
import type { SyncTuning } from '../../src/sync/tuning.js'
import { newReplica, SPACE } from './sim-fleet.js'
import { endorsementOf, isEndorsed } from './sim-host.js'

const until = (condition: () => boolean): Promise<boolean> => vi.waitUntil(condition, { timeout: 60_000, interval: 5 })

function openFleet(tuning: Partial<SyncTuning> = {}, hasLookUp = false) {
  const network = createMemoryNetwork({ maxMessageBytes: 65_536 })
  const listeners = new Set<(member: RosterEntry) => void>()
  /** Another entry stands for a key that was replaced or revoked. */
  const keys = new Map<string, string>()
  const unreachable = new Set<string>()
  let members: RosterEntry[] = []
  const roster = {
    wholeReads: 0,
    members: () => (roster.wholeReads++, members),
    ...(hasLookUp && { member: (id: string) => members.find((one) => one.id === id) }),
    onChange: (listener: (member: RosterEntry) => void) => (listeners.add(listener), disposable(() => listeners.delete(listener))),
  }
  function declare(id: string, state: MemberState): void {
    members = [...members.filter((member) => member.id !== id), { id, state, region: '' }]
    for (const listener of listeners) listener({ id, state, region: '' })
  }
  function start(id: string) {
    const replica = newReplica(id, Date.now)
    const transport = network.transport(id)
    const disk = { isFull: false, refusals: 0 }
    const sync = new StateSync(replica, {
      transport,
      fleet: 'fleet',
      isUnreachable: (peer) => unreachable.has(peer),
      tuning: { gossipMs: 5, retryMs: 50, ...tuning },
      roster,
      signer: {
        sign: async (_, message) => endorsementOf(keys.get(id) ?? id, message),
        verify: async (items) => items.map((item) => isEndorsed({ ...item, signer: keys.get(item.signer) ?? item.signer })),
        verifyFormer: async (item) => item.signer === 'retired' && isEndorsed(item),
      },
      async persist() {
        if (!disk.isFull) return
        disk.refusals += 1
        throw new Error('The disk is full')
      },
    })
    onTestFinished(() => sync.close())
    declare(id, 'alive')
    return { replica, sync, disk, transport, has: (key: string) => replica.has(SPACE, key) }
  }
  return { network, keys, unreachable, declare, roster, start }
}

test('a node that is alone flushes to its own disk, and later members get its writes', async () => {
  const { start } = openFleet()
  const a = start('a')
  a.replica.set(SPACE, 'first', 1)
  expect(await a.sync.flush()).toBe(0)
  const b = start('b')
  a.replica.set(SPACE, 'second', 2)
  a.sync.written()
  await until(() => b.has('first') && b.has('second'))
})

test('a roster that can give one member is not read whole for a change', async () => {
  const { declare, roster, start } = openFleet({}, true)
  const a = start('a')
  const b = start('b')
  a.replica.set(SPACE, 'key', 1)
  await a.sync.flush()
  expect(b.has('key')).toBe(true)
  roster.wholeReads = 0
  declare('b', 'gone')
  a.replica.set(SPACE, 'key', 2)
  expect([await a.sync.flush(), roster.wholeReads]).toEqual([0, 0])
})

test('many flushes share a batch, which may be longer than a message', async () => {
  const { start } = openFleet()
  const a = start('a')
  const b = start('b')
  const c = start('c')
  const flushes = Array.from({ length: 100 }, (_, key) => {
    a.replica.set(SPACE, `k${key}`, key === 0 ? new Uint8Array(randomBytes(200_000)) : key)
    return a.sync.flush()
  })
  expect(new Set(await Promise.all(flushes))).toEqual(new Set([2]))
  expect([b, c].map(({ replica }) => replica.keys(SPACE).length)).toEqual([100, 100])
  expect(a.replica.records().length).toBeLessThan(5)
})

test('nothing is sent or confirmed before it is on disk', async () => {
  const { start } = openFleet()
  const a = start('a')
  const b = start('b')
  a.disk.isFull = b.disk.isFull = true
  a.replica.set(SPACE, 'k', 1)
  await expect(a.sync.flush()).rejects.toThrow('The disk is full')
  await b.sync.catchUp(['a', 'b'])
  expect(b.has('k')).toBe(false)
  a.disk.isFull = false
  await until(() => b.has('k'))
  const flushed = a.sync.flush()
  expect(await Promise.race([flushed, until(() => b.disk.refusals > 1)])).toBe(true)
  b.disk.isFull = false
  expect(await flushed).toBe(1)
})

test('a wait for an unreachable member ends by its signal, when the member is gone, or at close', async () => {
  const { start, declare } = openFleet()
  const a = start('a')
  declare('b', 'suspect')
  a.replica.set(SPACE, 'k', 1)
  const flushed = a.sync.flush()
  await expect(a.sync.flush({ signal: AbortSignal.timeout(20) })).rejects.toMatchObject({ name: 'TimeoutError' })
  declare('b', 'gone')
  expect(await flushed).toBe(0)
  await expect(Promise.all([a.sync.catchUp(['b']), a.sync.close()])).rejects.toMatchObject({ code: 'ERR_ASS_CLOSED' })
})

test('a flush stops waiting for a live member once that is known to be out of reach, and still waits for the others', async () => {
  const { start, declare, unreachable } = openFleet()
  const a = start('a')
  const b = start('b')
  declare('c', 'alive')
  a.replica.set(SPACE, 'k', 1)
  const flushed = a.sync.flush()
  await expect(a.sync.flush({ signal: AbortSignal.timeout(20) })).rejects.toMatchObject({ name: 'TimeoutError' })
  unreachable.add('c')
  expect([await flushed, b.has('k')]).toEqual([1, true])
})

test('a node signs its data anew after its key was replaced, and catching up does not wait for what cannot be verified', async () => {
  const { start, keys, declare } = openFleet({ antiEntropyMs: 20 })
  const a = start('a')
  const revoked = start('revoked')
  a.replica.set(SPACE, 'a', 1)
  revoked.replica.set(SPACE, 'revoked', 1)
  await Promise.all([a.sync.flush(), revoked.sync.flush()])
  await revoked.sync.close()
  declare('revoked', 'gone')
  keys.set('a', 'new').set('revoked', 'none')
  const late = start('late')
  await late.sync.catchUp(['a'])
  expect([late.has('a'), late.has('revoked')]).toEqual([true, false])
})

test('a revoked node cannot hand in a new author itself, while members hand on what it wrote before', async () => {
  const { start, keys, declare } = openFleet({ antiEntropyMs: 3_600_000 })
  const a = start('a')
  const retired = start('retired')
  retired.replica.set(SPACE, 'old', 1)
  await retired.sync.flush()
  retired.replica.renew()
  retired.replica.endorse(endorsementOf('retired', retired.replica.unendorsed() as Uint8Array))
  keys.set('retired', 'none')
  declare('retired', 'gone')
  retired.replica.set(SPACE, 'new', 2)
  await retired.sync.flush({ copies: 0 })
  await a.sync.catchUp(['retired'])
  const late = start('late')
  await late.sync.catchUp(['a'])
  expect([a, late].map(({ replica }) => replica.keys(SPACE))).toEqual([['old'], ['old']])
})

test('deletion marks disappear by themselves', async () => {
  const { start } = openFleet({ antiEntropyMs: 10, compactMs: 10 })
  const a = start('a')
  const b = start('b')
  a.replica.set(SPACE, 'k', 'x'.repeat(100_000))
  await a.sync.flush()
  b.replica.delete(SPACE, 'k')
  await b.sync.flush()
  await until(() => [a, b].every(({ replica }) => replica.records().every(({ writes }) => writes === 0)))
  expect([a.has('k'), b.has('k')]).toEqual([false, false])
})

test('an object is refused if it is too long or comes from a stranger', async () => {
  const { start, network } = openFleet()
  const a = start('a')
  start('b')
  await a.sync.catchUp(['b'])
  for (const [from, length] of [
    [a.transport, 4 * 2 ** 20 + 1],
    [network.transport('stranger'), 1],
  ] as const)
    await expect(from.sendObject('b', SYNC_CHANNEL, new Uint8Array(length), { class: 'sync' })).rejects.toMatchObject({
      details: { peerCode: 'ERR_ASS_TOO_LARGE' },
    })
})
