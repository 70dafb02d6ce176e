// Migrations on real nodes.
import { expect, test } from 'vitest'
import { openStage } from '../client/stage.ts'
import { buildSource } from '../sleepers/builds.ts'

interface Account {
  set(fields: object): void
  look(): object
}

const NAMES = ['ann', 'bob', 'cem', 'dan', 'eve']
const UP = 'up(f) { f.cents = f.euros * 100; delete f.euros }'
const DOWN = 'down(f) { f.euros = f.cents / 100; delete f.cents }'
const build = (sleeps: boolean, members: string): Promise<Uint8Array> =>
  buildSource(
    `export default class { static sleeps = ${sleeps}; ${members}; set(fields) { Object.assign(this, fields) } look() { return { ...this } } }`,
  )

test.each([false, true])('shards go up once, and down only by a way down (sleeps: %s)', { timeout: 180_000 }, async (sleeps) => {
  const [euros, cents, both] = await Promise.all([
    build(sleeps, 'euros = 0'),
    build(sleeps, `static migrations = { 1: { ${UP} } }; cents = 0`),
    build(sleeps, `static migrations = { 1: { ${UP}, ${DOWN} } }; cents = 0`),
  ])
  const stage = openStage()
  let node = await stage.node('a')
  const all = (): Promise<object[]> => Promise.all(NAMES.map((name) => node.program<Account>('bank', name).look()))
  await node.run(euros, { id: 'bank', durable: true, shards: 2 })
  for (const name of NAMES) await node.program<Account>('bank', name).set({ euros: 12.5 })
  expect((await node.upgrade('bank', cents)).upgrade).toMatchObject({ migrated: { from: 0, to: 1 }, changed: ['euros', 'cents'] })
  await node.upgrade('bank', cents)
  await expect(node.upgrade('bank', euros)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_VERSION', details: { reason: 'no-way-down' } })
  expect(await all()).toEqual(NAMES.map(() => ({ cents: 1250 })))
  await node.upgrade('bank', both)
  expect((await node.upgrade('bank', euros)).upgrade?.migrated).toEqual({ from: 1, to: 0 })
  await node.close()
  node = await stage.node('a')
  expect(await all()).toEqual(NAMES.map(() => ({ euros: 12.5 })))
})

test.each([false, true])(
  'a workload knows its earlier releases after a move and a restart (sleeps: %s)',
  { timeout: 180_000 },
  async (sleeps) => {
    const list = `static migrations = { 1: { ${UP}, ${DOWN} } }`
    const [euros, cents, later, cleaned] = await Promise.all([
      build(sleeps, 'euros = 12'),
      build(sleeps, `${list}; cents = 0`),
      build(sleeps, `${list}; cents = 1`),
      build(sleeps, 'cents = 1'),
    ])
    const stage = openStage()
    const [first, second] = await Promise.all([stage.node('a'), stage.node('b')])
    await first.run(euros, { id: 'bank', durable: true })
    for (const next of [cents, later]) await first.upgrade('bank', next)
    await first.migrate('bank', second.address)
    await second.close()
    const node = await stage.node('b')
    expect(await node.program<Account>('bank').look()).toEqual({ cents: 1200 })
    await expect(node.upgrade('bank', cleaned)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_VERSION', details: { reason: 'lost' } })
    await node.upgrade('bank', euros)
    expect(await node.program<Account>('bank').look()).toEqual({ euros: 12 })
  },
)
