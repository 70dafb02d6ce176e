// Uids through the command, also where workloads were made by the last release and pass through its nodes.
import { expect, test } from 'vitest'
import { type Build, twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const PATIENT = { timeout: 240_000 }
const { directoryOf, dwcp, groupOf, start } = twoBuilds(RELEASED)
const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf(id))
const released = (id: string, ...words: readonly string[]): Promise<string> => dwcp('released', ...words, '--dir', directoryOf(id))
const uidOn = async (id: string): Promise<string> => JSON.parse(await on(id, 'ps', '--json')).nodes[0].workloads[0].uid

test('ps --json shows the uid, and a command that expects another uid or node is refused', PATIENT, async () => {
  await start('today', 'a', ['node'])
  await on('a', 'start', 'kv', '--id', 'store', '--durable')
  const uid = await uidOn('a')
  await expect(on('a', 'end', 'store', '--uid', 'another')).rejects.toThrow(`now belongs to the workload ${uid}`)
  await expect(on('a', 'stop', 'store', '--expected-node', 'b')).rejects.toThrow('expects store on b, but it is on a')
  await on('a', 'stop', 'store', '--uid', uid, '--expected-node', 'a')
  await expect(on('a', 'start', 'store', '--uid', 'another')).rejects.toThrow('Nothing was done')
  expect(await on('a', 'start', 'store', '--uid', uid)).toContain('runs again')
})

test.skipIf(RELEASED === '').for([
  ['without a group', false],
  ['in a group', true],
] as const)('%s, a program of the release gets a uid, and keeps it through that', PATIENT, async ([, isGroup]) => {
  const builds: readonly (readonly [Build, string])[] = [
    ['released', 'old'],
    ['today', 'new'],
  ]
  const group = groupOf(['new', 'old'])
  let join: readonly string[] = []
  for (const [build, id] of builds)
    if (isGroup) await group.enter(build, id)
    else join = ['--join', (await start(build, id, ['node', ...join])).address]
  await expect.poll(() => released('old', 'fleet'), { timeout: 60_000 }).toContain('2 of 2 alive')
  await released('old', 'start', 'kv', '--id', 'store', ...(isGroup ? ['--durable'] : []))
  await released('old', 'migrate', 'store', '--to', 'new', '--exceed-downtime')
  const uid = await uidOn('new')
  expect(uid).toMatch(/^[0-9a-f-]{36}$/)
  await on('new', 'migrate', 'store', '--to', 'old', '--exceed-downtime', '--uid', uid)
  // The release cannot check a uid, and must not ignore it either.
  await expect(on('new', 'end', 'store', '--uid', uid)).rejects.toThrow(/older version would ignore "uid"/)
  await expect(on('old', 'end', 'store', '--uid', 'another')).rejects.toThrow('has no argument "uid"')
  await expect(on('new', 'end', 'store', '--expected-node', 'new')).rejects.toThrow('but it is on old')
  await on('new', 'migrate', 'store', '--to', 'new', '--exceed-downtime', '--expected-node', 'old')
  expect(await uidOn('new')).toBe(uid)
})
