// The loop, a rollback and a manual upgrade take classes on a real node back to former code, or refuse to.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'
import { expect, test } from 'vitest'
import type { Spec } from '../src/index.ts'
import { Members, type TestMember } from './members.ts'

const LONG = { timeout: 180_000 }
const EUROS = 'pay(euros) { this.euros = euros } balance() { return 100 * (this.euros ?? 0) } isWell() {}'
const CENTS = 'balance() { return this.cents ?? 0 }'
const CONVERTS = "upgraded(former) { if ('euros' in former) this.cents = 100 * former.euros }"
const HEALTH = { health: { method: 'isWell', grace: '0s', timeout: '1min' } }

function build({ home }: Members, body: string): Promise<Uint8Array> {
  writeFileSync(join(home, 'wallet.ts'), `export default class { ${body} }`)
  return buildProgram(join(home, 'wallet.ts'))
}

const specOf = (program: Uint8Array | string, keys: object = {}): readonly Spec[] => [
  { kind: 'workload', name: 'wallet', program, upgradePause: '0s', ...keys },
]
const call = ({ node }: TestMember, object: string, method: string, ...args: unknown[]): Promise<unknown> =>
  node.programs.call({ workload: 'wallet', object }, method, args)

test('no rollback passes a method upgraded, whatever the objects that were tried have shown', LONG, async () => {
  const members = new Members('a')
  const sleeper = (body: string): Promise<Uint8Array> => build(members, `static sleeps = true; ${body}`)
  const first = await sleeper(EUROS)
  const second = await sleeper(`${CONVERTS} ${CENTS} isWell() { return false }`)
  const third = await sleeper(`${CENTS} isWell() {}`)
  const a = await members.start('a')
  await a.control.apply(specOf(first, HEALTH), { wait: true })
  for (let index = 0; index < 16; index++) await call(a, `user-${index}`, 'balance')
  await call(a, 'zoe', 'pay', 70)

  const refusal = /cannot be rolled back.*has the method upgraded, which may have converted the state/
  await expect(a.control.apply(specOf(second, HEALTH), { wait: true })).rejects.toThrow(refusal)
  expect((await a.control.records({ subject: 'wallet' })).map(({ why }) => why)).toContainEqual(
    expect.stringContaining('upgraded was tried on: 17 of 18 objects'),
  )
  await expect(a.control.rollback('wallet')).rejects.toThrow(refusal)
  // The class that runs has no such method now, but one on the way has.
  await a.control.apply(specOf(third, HEALTH), { wait: true })
  await expect(a.control.rollback('wallet', { dryRun: true })).rejects.toThrow(refusal)
  expect((await a.control.history('wallet')).revisions).toHaveLength(3)
  expect(await call(a, 'zoe', 'balance')).toBe(7000)
})

test('a rollback does not run the former upgraded again, and a spec that names its program is warned', LONG, async () => {
  const members = new Members('a')
  const first = await build(members, `${EUROS} upgraded() { this.note = 'seen' }`)
  const second = await build(members, EUROS)
  const a = await members.start('a')
  for (const program of [first, second]) await a.control.apply(specOf(program), { wait: true })
  const refusal = await a.control.rollback('wallet').then(() => '', String)
  expect(refusal).toContain('could convert the state a second time')

  const losses: unknown[] = []
  const { changes } = await a.control.apply(specOf(/"program: (\S+)"/.exec(refusal)?.[1] ?? ''))
  await a.control.wait(changes, { onProgress: (status) => losses.push(status.losses) })
  expect(losses.at(-1)).toContain('may convert a field twice')
})

const UP = 'up(fields) { fields.cents = 100 * (fields.euros ?? 0); delete fields.euros }'
const DOWN = 'down(fields) { fields.euros = fields.cents / 100; delete fields.cents }'
const OWNERS = ['ann', 'bob', 'cy', 'di', 'eve', 'fay']

/** Two shards with 70 euros for each owner, and the next version, which passes the check `isUp` and fails `isWell`. */
async function openWallets(migration: string) {
  const members = new Members('a')
  const keys = { ...HEALTH, shards: 2 }
  const first = await build(members, `${EUROS} version() { return 1 }`)
  const second = await build(
    members,
    `static migrations = { 1: { ${migration} } }; ${CENTS} version() { return 2 } isWell() { return false } isUp() {}`,
  )
  const a = await members.start('a')
  await a.control.apply(specOf(first, keys), { wait: true })
  for (const owner of OWNERS) await call(a, owner, 'pay', 70)
  /** Requires that each owner has the money, in the code of this version. */
  const expectVersion = async (version: number): Promise<void> => {
    for (const owner of OWNERS) expect([await call(a, owner, 'version'), await call(a, owner, 'balance')]).toEqual([version, 7000])
  }
  const release = (method: string): Promise<unknown> =>
    a.control.apply(specOf(second, { ...keys, health: { ...HEALTH.health, method } }), { wait: true })
  return { a, expectVersion, first, members, release, second }
}

test('the loop, a rollback and a manual upgrade all refuse a migration without a way down', LONG, async () => {
  const { a, expectVersion, first, members, release } = await openWallets(UP)
  const refusal = /cannot be rolled back.*: the objects have passed migration 1, .* no way down/
  await expect(release('isWell')).rejects.toThrow(refusal)
  await expect(a.control.rollback('wallet')).rejects.toThrow(refusal)
  expect((await a.control.history('wallet')).revisions).toHaveLength(2)
  const refused = { code: 'ERR_WORKLOAD_VERSION', details: { reason: 'no-way-down' } }
  await expect(a.node.upgrade('wallet', first)).rejects.toMatchObject(refused)
  await expectVersion(2)

  // Only the first shard has a way down now, and it must not take it.
  await a.control.setPaused(true)
  const withDown = await build(members, `static migrations = { 1: { ${UP}, ${DOWN} } }; ${CENTS} version() { return 2 }`)
  const withoutDown = await build(members, `static migrations = { 1: { ${UP} } }; ${CENTS} version() { return 2 }`)
  await a.node.upgrade('wallet', withDown)
  await a.node.upgrade('wallet~1', withoutDown)
  await expect(a.node.upgrade('wallet', first)).rejects.toMatchObject({
    ...refused,
    message: expect.stringContaining('no shard was changed'),
  })
  await expectVersion(2)
})

test('the loop, a rollback and a manual upgrade all take a way down', LONG, async () => {
  const { a, expectVersion, first, release, second } = await openWallets(`${UP}, ${DOWN}`)
  await expect(release('isWell')).rejects.toThrow(/was rolled back$/)
  await expectVersion(1)

  await release('isUp')
  await expectVersion(2)
  const losses: unknown[] = []
  await a.control.wait((await a.control.rollback('wallet')).changes, { onProgress: (status) => losses.push(status.losses) })
  expect(losses.at(-1)).toContain('migrated: from 1 down to 0')
  await expectVersion(1)

  await a.node.upgrade('wallet', second)
  await expectVersion(2)
  expect((await a.node.upgrade('wallet', first)).upgrade).toMatchObject({ migrated: { from: 1, to: 0 }, warnings: [] })
  await expectVersion(1)
})

test('a way down leads to an earlier revision that the workload has never run, and not to a later one without the list', LONG, async () => {
  const members = new Members('a')
  const first = await build(members, EUROS)
  const second = await build(members, `static migrations = { 1: { ${UP}, ${DOWN} } }; cents = 7000; ${CENTS}`)
  const cleaned = await build(members, CENTS)
  const a = await members.start('a')
  await a.control.setPaused(true)
  await a.control.apply(specOf(first))
  const { changes } = await a.control.apply(specOf(second))
  await a.control.setPaused(false)
  await a.control.wait(changes)
  await expect(a.control.apply(specOf(cleaned), { wait: true })).rejects.toThrow('has no list that runs')
  await a.control.apply(specOf(first), { wait: true })
  expect(await call(a, '', 'balance')).toBe(7000)
})
