// Everything that commit 443ea252 has stored must open without loss. released/make-443ea252.mjs has written the data with that build.
import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import { connectClient } from '@dwcp/core'
import type { Feed } from '@dwcp/program'
import { reservePort } from '@dwcp/sim'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { lastObject, run } from './command-line.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

interface Room {
  readonly said: Feed<string>
  say(name: string, text: string): number
  describe(): unknown
}

const ARCHIVE = brotliDecompressSync(readFileSync(join(import.meta.dirname, 'released', 'data-443ea252.tar.br')))
const HAS_QEMU = spawnSync('qemu-system-x86_64', ['--version']).status === 0
const COLOURS = ['red', 'green', 'blue', 'white']

let stored: string
beforeEach(async () => {
  stored = await openHome()
  execFileSync('tar', ['-x', '-C', stored], { input: ARCHIVE })
})

const read = (name: string): Record<string, string> => JSON.parse(readFileSync(join(stored, name), 'utf8'))

/** The certificates of the stored clusters have expired, so their members start without them. */
async function startMember(id: string, ...more: readonly string[]) {
  const member = await startIn(
    stored,
    'node',
    '--node-id',
    id,
    '--dir',
    join(stored, id),
    '--group',
    id,
    '--listen',
    '127.0.0.1:0',
    ...more,
  )
  await member.prints('leads the group')
  const client = await connectClient({ nodes: [member.address] })
  onTestFinished(() => client.close())
  const room = (object: string) => client.program<Room>('room', object)
  const json = async (...words: readonly string[]) => lastObject(await member.dwcp(...words, '--json'))
  return { ...member, json, room }
}

const described = (names: readonly string[]): unknown => [names, 'https://chat.example/rooms?page=2', 'text/plain', 1e12, names.length]

test('a class has its objects, shards and feeds, also after an upgrade to a build of today', LONG, async () => {
  const { dwcp, room } = await startMember('lab')
  const expectAll = async (): Promise<void> => {
    for (const colour of COLOURS)
      expect(await room(colour).describe()).toEqual(described(colour === 'red' ? ['ann', 'bob', 'eve'] : ['ann']))
    const events: unknown[] = []
    for await (const event of room('red').said) if (events.push(event) === 3) break
    expect(events).toEqual(['ann: red', 'bob: second', 'eve: third'])
  }
  await expectAll()
  expect(JSON.parse((await dwcp('objects', 'room', '--export', '--prefix', 'red')).stdout)).toMatchObject({
    fields: { said: { events: ['ann: red', 'bob: second', 'eve: third'] } },
  })
  await dwcp('control', 'pause')
  expect(await dwcp('upgrade', 'room', join(stored, 'room.ts'))).toMatchObject({ status: 0, stderr: '' })
  await expectAll()
  expect(await room('red').say('joe', 'fourth')).toBe(4)
})

test('a cluster has its specs, its token, its audit log and the record of its hand-over', LONG, async () => {
  const api = `127.0.0.1:${await reservePort()}`
  const { json } = await startMember('lab', '--api', api)
  const specs = expect.arrayContaining([
    expect.objectContaining({ name: 'room', state: 'running', running: 2 }),
    expect.objectContaining({ name: 'cart', why: expect.stringContaining('handed over to the cluster paris') }),
    expect.objectContaining({ kind: 'tenant', name: 'shop' }),
    expect.objectContaining({ kind: 'peer', name: 'paris' }),
  ])
  await expect.poll(() => json('get'), WAIT).toMatchObject({ specs })
  expect(await json('audit', 'verify', '--head', read('audit.json')['head'] ?? '')).toMatchObject({ first: 1, problems: [] })
  const statusWith = async (token = ''): Promise<number> =>
    (await fetch(`http://${api}/v1/spec.list`, { method: 'POST', body: '{}', headers: { authorization: `Bearer ${token}` } })).status
  expect([await statusWith(read('token.json')['token']), await statusWith()]).toEqual([200, 401])

  const paris = await startMember('paris')
  const handedOver = [expect.objectContaining({ id: 'cart', state: 'running' })]
  await expect.poll(() => paris.json('ps'), WAIT).toMatchObject({ nodes: [{ workloads: handedOver }] })
})

test('a backup that builds on an earlier one is restored into an empty cluster', LONG, async () => {
  const { dwcp, room } = await startMember('empty')
  expect(
    await dwcp('backup', 'restore', '--from', join(stored, 'backups'), '--rights', 'restore', '--handed-over', 'none', '--yes'),
  ).toMatchObject({ status: 0 })
  expect(await room('red').describe()).toEqual(described(['ann', 'bob']))
  expect((await dwcp('kv', 'get', 'colour')).stdout).toBe('red\n')
})

test.runIf(HAS_QEMU)('a machine boots from its newest disk, and not from the copy that it has left behind', LONG, async () => {
  const start = (id: string, ...more: readonly string[]) =>
    startIn(
      stored,
      'node',
      '--node-id',
      id,
      '--dir',
      join(stored, id),
      '--machines',
      join(stored, 'machines'),
      '--listen',
      '127.0.0.1:0',
      ...more,
    )
  const east = await start('east')
  expect((await east.dwcp('start', '--machine', 'vm')).status).toBe(1)
  const west = await start('west', '--join', east.address)
  onTestFinished(async () => void (await run('end', 'vm', '--dir', join(stored, 'west'))))
  expect(await west.dwcp('start', '--machine', 'vm')).toMatchObject({ status: 0, stdout: expect.stringContaining('west') })
  await west.dwcp('end', 'vm')
  const [directory = ''] = readdirSync(join(stored, 'west', 'machines')).filter((name) => /^[0-9a-f]{16}$/.test(name))
  const disk = join(stored, 'west', 'machines', directory, 'disk-0.qcow2')
  expect(execFileSync('qemu-io', ['-r', '-c', 'read -P 0x5a 0 64k', disk], { encoding: 'utf8' })).toContain('read 65536/65536')
})
