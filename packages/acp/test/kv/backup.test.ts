import { ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { encodeCommand } from '../../src/kv/command-codec.js'
import { type Kv } from '../../src/kv/kv.js'
import { SnapshotReader } from '../../src/kv/snapshot.js'
import { KvStore } from '../../src/kv/store.js'
import { openKv } from '../../src/open-kv.js'
import { MemoryGroup } from './memory-group.js'

/** A backup as older software wrote it, without a digest. */
const UNSEALED = Buffer.from(
  'AAAAdwAB7AeBgICAEAAAgICAgASgjQaDgICAEIOAgIAQAQHg1APJ3AMCCWFjY291bnQvMAEBC2JhbGFuY2UgMDAwAQACCWFjY291bnQvMQIBC2JhbGFuY2UgMTAwAgACCWFjY291bnQvMgMBC2JhbGFuY2UgMjAwAwEE',
  'base64',
)
const ACCOUNTS = ['account/0=balance 000', 'account/1=balance 100', 'account/2=balance 200']

async function open(): Promise<Kv> {
  const clock = new ManualClock()
  return openKv(new MemoryGroup(clock).join(), { clock })
}

async function contentOf(kv: Kv): Promise<readonly string[]> {
  const { entries } = await kv.range({ prefix: '' })
  return entries.map(({ key, value }) => `${key}=${Buffer.from(value).toString()}`)
}

async function* pieces(bytes: Uint8Array, length = bytes.length): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += length) yield await Promise.resolve(bytes.subarray(at, at + length))
}

async function backupOf(kv: Kv): Promise<Buffer> {
  const parts: Uint8Array[] = []
  for await (const part of kv.backup()) parts.push(part)
  return Buffer.concat(parts)
}

async function filled(): Promise<Kv> {
  const kv = await open()
  for (let n = 0; n < 3; n += 1) await kv.put(`account/${n}`, `balance ${n}00`)
  return kv
}

test('a backup with any one bit flipped, or cut short anywhere, is refused, and nothing has changed', { timeout: 60_000 }, async () => {
  const backup = await backupOf(await filled())
  const kv = await open()
  await kv.put('kept', 'yes')
  const taken: string[] = []
  const attempt = async (bytes: Uint8Array, what: string): Promise<void> => {
    await kv.restore(pieces(bytes, 50)).then(
      () => taken.push(what),
      (error: unknown) => expect(error).toMatchObject({ code: expect.stringMatching(/^ERR_KV_(MALFORMED|LIMIT)$/) }),
    )
  }
  for (let bit = 0; bit < backup.length * 8; bit += 1) {
    const damaged = Buffer.from(backup)
    damaged[bit >> 3] = (damaged[bit >> 3] ?? 0) ^ (1 << (bit & 7))
    await attempt(damaged, `bit ${bit}`)
  }
  for (let length = 0; length < backup.length; length += 1) await attempt(backup.subarray(0, length), `${length} bytes`)
  expect(taken).toEqual([])
  expect(await contentOf(kv)).toEqual(['kept=yes'])
})

test.each([1, 7, 60, 61, 62, 63, 1000])('a backup comes back in pieces of %i bytes', async (length) => {
  const kv = await open()
  await kv.restore(pieces(await backupOf(await filled()), length))
  expect(await contentOf(kv)).toEqual(ACCOUNTS)
})

test('a backup of earlier software, which has no seal, comes back', async () => {
  const kv = await open()
  await kv.restore(pieces(UNSEALED, 10))
  expect(await contentOf(kv)).toEqual(ACCOUNTS)
})

test('the seal is a restore that was under way, of which a store that takes the backup keeps nothing', async () => {
  const bytes = await backupOf(await filled())
  const reader = new SnapshotReader()
  reader.push(bytes)
  expect(reader.finish().incoming?.parts.map(({ length }) => length)).toEqual([32])
  const store = new KvStore()
  const command = encodeCommand({ kind: 'restore', id: 'x', part: 0, isLast: true, bytes }, [])
  store.apply({ index: 1, epoch: 1, version: 1, timeMs: 1, command })
  expect([...store.state.revisions.within({ from: '', to: undefined })]).toHaveLength(ACCOUNTS.length)
  expect(store.state.incoming).toBeUndefined()
})
