// What commit b400e2ce has stored must open without loss. released/make-b400e2ce.mjs has written the data with that build.
import { readFileSync, writeFileSync } from 'node:fs'
import { startNode } from '@dwcp/core'
import { inspectHost } from '@dwcp/core/machines'
import { reservePort } from '@dwcp/sim'
import { describe, expect, test } from 'vitest'
import { run } from './command-line.ts'
import { LONG, WAIT } from './durable-nodes.ts'
import { canReadSeeds, readSeed } from './machines/read-seed.ts'
import { openArchive } from './released/open-archive.ts'

type Member = Awaited<ReturnType<typeof start>>

const { pathOf, start } = openArchive('b400e2ce')
const { problem } = await inspectHost()
const read = (name: string) => JSON.parse(readFileSync(pathOf(name), 'utf8'))

async function startLeader(id: string, ...more: readonly string[]): Promise<Member> {
  const member = await start(id, '--group', id, ...more)
  await member.prints('leads the group')
  return member
}

test('sleepers pass each release that they have missed, but not the one whose migration was corrected', LONG, async () => {
  const expected: readonly { steps: string[] }[] = read('ledger.json')
  await using node = await startNode({ id: 'lab', dataDirectory: pathOf('lab'), plaintext: true })
  const found: unknown[] = []
  for (const { steps } of expected) found.push(await node.program<{ look(): unknown }>('ledger', steps[0]).look())
  expect(found).toEqual(expected)
  expect(found).toContainEqual({ steps: ['user-59', 'up 1', 'up 2', 'down 2'], plan: 'basic' })
})

// The stored certificate has expired, so the member starts without its identity.
describe('a group with tenants', () => {
  const expectTill = ({ output }: Member, cents: number, build = 'first build'): Promise<void> =>
    expect.poll(async () => JSON.parse(await output('call', 'shop/till', 'describe')), WAIT).toEqual([cents, 'open-sesame', build])

  /** Returns what each stored token gets when it calls the tenant's class, and when it lists the tokens. */
  async function rightsAt(port: number): Promise<unknown> {
    const tokens: Record<string, string> = read('tokens.json')
    const statusOf = async (token: string, path: string, body: object): Promise<number> => {
      const headers = { authorization: `Bearer ${token}` }
      return (await fetch(`http://127.0.0.1:${port}/v1/${path}`, { method: 'POST', body: JSON.stringify(body), headers })).status
    }
    const rightsOf = async ([name, token]: [string, string]) => [
      name,
      [await statusOf(token, 'workloads/shop%2Ftill/calls/describe', []), await statusOf(token, 'token.list', {})],
    ]
    return Object.fromEntries(await Promise.all(Object.entries(tokens).map(rightsOf)))
  }
  const RIGHTS = { admin: [200, 200], shop: [200, 403], revoked: [401, 401] }

  test('has its tokens, its secret and a class with a private method, and goes back to a backup of its store', LONG, async () => {
    const port = await reservePort()
    const office = await startLeader('office', '--api', `127.0.0.1:${port}`)
    const { output } = office
    await expectTill(office, 750)
    expect(await rightsAt(port)).toEqual(RIGHTS)
    expect(await output('kv', 'get', 'colour')).toBe('blue\n')
    await output('audit', 'verify')

    await output('cluster', 'restore', pathOf('store.backup'), '--yes')
    expect([await output('kv', 'get', 'colour'), await output('kv', 'get', 'shop/hours')]).toEqual(['red\n', '9-17\n'])
    await expectTill(office, 750)
    expect(await rightsAt(port)).toEqual(RIGHTS)

    writeFileSync(pathOf('till.ts'), readFileSync(pathOf('till.ts'), 'utf8').replace('first build', 'second build'))
    await output('apply', pathOf('till.yaml'), '--wait')
    expect(await output('call', 'shop/till', 'sell')).toBe('1000\n')
    await expectTill(office, 1000, 'second build')
  })

  test('is restored from a backup with a passphrase, and so is its authority', LONG, async () => {
    const port = await reservePort()
    const backup = ['--from', pathOf('backups'), '--passphrase-file', pathOf('passphrase'), '--yes']
    const empty = await startLeader('empty', '--api', `127.0.0.1:${port}`)
    await empty.output('backup', 'restore', ...backup, '--rights', 'restore')
    await expectTill(empty, 500)
    expect(await rightsAt(port)).toEqual(RIGHTS)
    expect(await empty.output('kv', 'get', 'shop/hours')).toBe('9-17\n')
    expect(await run('backup', 'restore', ...backup, '--identity', pathOf('identity'))).toMatchObject({ status: 0 })
    expect(await run('trust', 'list', '--identity', pathOf('identity'))).toMatchObject({ stdout: expect.stringContaining('office') })
  })
})

// At each boot these guests print a prompt, and then what was typed into them before, which they have kept on their disks.
describe.runIf(problem === undefined && canReadSeeds)('machines', () => {
  const expectBoot = ({ output }: Member, machine: string, text: string): Promise<void> =>
    expect.poll(async () => (await output('console', machine, '--history')).split('>').at(-1), WAIT).toBe(text)
  const userDataOn = (id: string): string | undefined => readSeed(pathOf(id), 'cloud')['userData']

  test("a durable one whose definition names no network boots, and another has its snapshot and cloud-init's data", LONG, async () => {
    const words = ['--group', 'a,b', '--machines', pathOf('definitions')]
    const earlier = readSeed(pathOf('b'), 'cloud')
    expect(earlier).toMatchObject({ userData: expect.stringContaining('locale: first'), 'local-hostname': 'cloud' })
    const a = await start('a', ...words)
    const b = await start('b', ...words, '--join', a.address)
    // After a crash of both, the owner leaves the machine to its replica.
    await expect.poll(() => b.output('ps'), WAIT).toMatch(/(?=.*db +running[^\n]*2\/2)(?=.*cloud +running)/s)
    await expectBoot(b, 'db', 'one\ntwo\n')
    expect(userDataOn('b')).toContain('locale: second')
    expect(readSeed(pathOf('b'), 'cloud')['instance-id']).not.toBe(earlier['instance-id'])
    await expect.poll(() => b.output('console', 'cloud', '--history'), WAIT).toBe('>one\ntwo\n'.repeat(2))
    await b.output('snapshot', 'restore', 'cloud', 'early', '--yes')
    await expectBoot(b, 'cloud', 'one\n')
    expect(readSeed(pathOf('b'), 'cloud')).toEqual(earlier)
  })

  test('both are restored from a backup', LONG, async () => {
    const empty = await startLeader('empty', '--machines', pathOf('definitions'))
    await empty.output('backup', 'restore', '--from', pathOf('machine-backups'), '--yes')
    for (const machine of ['db', 'cloud']) await expectBoot(empty, machine, 'one\n')
    expect(userDataOn('empty')).toContain('locale: first')
  })
})
