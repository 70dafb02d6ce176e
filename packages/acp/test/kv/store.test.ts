// Tests the store with commands that no correct client sends.
import { expect, test } from 'vitest'
import type { Command } from '../../src/kv/command.js'
import { encodeCommand } from '../../src/kv/command-codec.js'
import { decodeReply, type Reply } from '../../src/kv/reply.js'
import { KvStore } from '../../src/kv/store.js'

const ask = (store: KvStore, command: Command, roles: readonly string[] = [], timeMs = 1, version = 1): Reply =>
  decodeReply(store.apply({ index: 1, epoch: 1, version, timeMs, command: encodeCommand(command, roles) }))

const put = (key: string, lease = 0): Command => {
  return { kind: 'transaction', conditions: [], steps: [{ kind: 'put', key, value: new Uint8Array(0), lease }], otherwise: [] }
}

test('a lease is revoked only by who may write all its keys: its number is easy to guess', () => {
  const store = new KvStore()
  const access = [{ prefix: 'jobs/', read: [], write: ['worker'] }]
  ask(store, { kind: 'configure', settings: { ...store.state.settings, administrators: ['admin'], access } }, ['admin'])
  const { lease } = ask(store, { kind: 'grant', ttlMs: 1000 }, ['worker'])
  ask(store, put('jobs/1', lease), ['worker'])
  expect(() => ask(store, { kind: 'revoke', lease }, ['guest'])).toThrow(expect.objectContaining({ code: 'ERR_KV_DENIED' }))
  expect(ask(store, { kind: 'revoke', lease }, ['worker']).revision).toBe(2)
})

test('of two restores at once, the one that began first is refused, and nothing is mixed', async () => {
  const source = new KvStore()
  ask(source, put('from the backup'))
  const frames: Uint8Array[] = []
  for await (const frame of source.snapshot()) frames.push(frame)
  const all = Buffer.concat(frames)
  const first = all.subarray(0, 20)
  const second = all.subarray(20)
  const store = new KvStore()
  const part = (id: string, at: number, bytes: Uint8Array): Command => ({ kind: 'restore', id, part: at, isLast: at === 1, bytes })
  ask(store, part('one', 0, first))
  ask(store, part('other', 0, first))
  expect(() => ask(store, part('one', 1, second))).toThrow(expect.objectContaining({ code: 'ERR_KV_RESTORE_REPLACED' }))
  ask(store, part('other', 1, second))
  expect([...store.state.revisions.within({ from: '', to: undefined })].map(({ key }) => key)).toEqual(['from the backup'])
})

test('a restore goes on on a member that got the first half of it as a snapshot', async () => {
  const store = new KvStore()
  ask(store, put('a'))
  const frames: Uint8Array[] = []
  for await (const frame of store.snapshot()) frames.push(frame)
  const backup = Buffer.concat(frames)
  ask(store, { kind: 'restore', id: 'x', part: 0, isLast: false, bytes: backup.subarray(0, 9) })
  const late = new KvStore()
  await late.restore(store.snapshot())
  const last: Command = { kind: 'restore', id: 'x', part: 1, isLast: true, bytes: backup.subarray(9) }
  expect(ask(late, last)).toEqual(ask(store, last))
})

test('time never goes back, whatever a new leader says', () => {
  const store = new KvStore()
  const { lease } = ask(store, { kind: 'grant', ttlMs: 100 }, [], 1000)
  ask(store, put('a', lease), [], 500)
  expect(ask(store, { kind: 'tick' }, [], 1099).revision).toBe(1)
  expect(ask(store, { kind: 'tick' }, [], 1100).revision).toBe(2)
  expect(() => ask(store, { kind: 'renew', lease }, [], 600)).toThrow(expect.objectContaining({ code: 'ERR_KV_LEASE_NOT_FOUND' }))
})

test('a value is none of the bytes that its command came in', () => {
  const store = new KvStore()
  const steps = [{ kind: 'put', key: 'a', value: Uint8Array.of(1), lease: 0 }] as const
  const command = Buffer.from(encodeCommand({ kind: 'transaction', conditions: [], steps, otherwise: [] }, []))
  store.apply({ index: 1, epoch: 1, version: 1, timeMs: 1, command })
  command.fill(0)
  expect(store.state.revisions.get('a')?.value).toEqual(Uint8Array.of(1))
})

/** The first or the second half of a put. */
function halfOf(id: string, key: string, part: 0 | 1): Command {
  const whole = encodeCommand(put(key), [])
  return { kind: 'part', id, part, isLast: part === 1, bytes: part === 0 ? whole.subarray(0, 5) : whole.subarray(5) }
}

test('a command in parts is executed with the last one, also on a member that got the others as a snapshot', async () => {
  const store = new KvStore()
  ask(store, halfOf('one', 'a', 0), [], 1, 2)
  expect(store.state.revisions.revision).toBe(0)
  const other = new KvStore()
  await other.restore(store.snapshot())
  for (const each of [store, other]) {
    expect(ask(each, halfOf('one', 'a', 1), [], 1, 2)).toMatchObject({ revision: 1, succeeded: true })
    expect(each.state.revisions.get('a')).toMatchObject({ version: 1 })
    expect(each.state.partial.size).toBe(0)
  }
})

test('parts whose proposer is gone give way to others, and software that knows of none is answered as it answers itself', () => {
  const store = new KvStore()
  for (let at = 0; at <= 16; at += 1) ask(store, halfOf(`${at}`, 'a', 0), [], 1, 2)
  const missing = { code: 'ERR_KV_RESTORE_REPLACED', details: { missingPart: 0 } }
  expect(() => ask(store, halfOf('0', 'a', 1), [], 1, 2)).toThrow(expect.objectContaining(missing))
  expect(ask(store, halfOf('16', 'a', 1), [], 1, 2).revision).toBe(1)
  expect(() => ask(store, halfOf('x', 'a', 0))).toThrow(expect.objectContaining({ message: expect.stringContaining('the choice 8 of 8') }))
})

const PREFIX = 'these bytes are nothing this version of the store knows: '

// A refusal is the result of a command, which all members remember and write into their snapshots. If its text differed between two
// versions of this software, so would the states of their members.
test.each([
  ['no command', [], 'they end inside a number'],
  ['a number without an end', [0x80, 0x80], 'they end inside a number'],
  ['a number past 2^53 - 1', [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f], 'a number in them is 2^53 or more'],
  ['a number of nine bytes', [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 1], 'a number in them is 2^53 or more'],
  ['an unknown command', [99], 'the choice 99 of 8'],
  ['a role that is cut off', [7, 1, 5, 0x61], 'they end inside a role'],
  ['a role that is not UTF-8', [7, 1, 1, 0xff], 'a role in them is not UTF-8'],
  ['a tick with a byte behind it', [7, 0, 0], '1 bytes follow their end'],
])('the refusal of %s has the text that was released', (_, command, text) => {
  const result = new KvStore().apply({ index: 1, epoch: 1, timeMs: 0, version: 1, command: Uint8Array.from(command) })
  const code = 'ERR_KV_MALFORMED'
  const message = `${PREFIX}${text}`
  expect(Buffer.from(result).toString('latin1')).toBe(
    `\x01${String.fromCharCode(code.length)}${code}${String.fromCharCode(message.length)}${message}\0`,
  )
})
