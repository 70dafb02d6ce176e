// Classes on real nodes get releases that are worse than the ones before.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished, test, vi } from 'vitest'
import { readSpecs, type Spec } from '../src/index.ts'
import { OPTIONS, startHost } from './machine-hosts.ts'
import { Members, stateOf, type TestMember } from './members.ts'

const LONG = { timeout: 180_000 }
const IS_WHOLE = process.env['DWCP_WHOLE'] === '1'
const GOOD = 'count = 0; add() { return ++this.count }; version() { return 1 }'
const BAD = 'count = 0; add() { return ++this.count }; version() { throw new Error("broken") }'

async function specsOf({ home }: Members, body: string, keys: object = {}): Promise<readonly Spec[]> {
  writeFileSync(join(home, 'cart.ts'), `export default class { ${body} }`)
  writeFileSync(join(home, 'cart.json'), JSON.stringify({ kind: 'workload', name: 'cart', program: 'cart.ts', ...keys }))
  return readSpecs(join(home, 'cart.json'))
}

const call = ({ node }: TestMember, workload: string, method: string, object = ''): Promise<unknown> =>
  node.programs.call({ workload, object }, method, [])
const callOften = (count: number, ...args: Parameters<typeof call>): Promise<unknown> =>
  Promise.allSettled(Array.from({ length: count }, () => call(...args)))
const reaches = (member: TestMember, state: RegExp): Promise<void> =>
  eventually(async () => expect(await stateOf(member, 'cart')).toMatch(state))

test('a release whose calls fail goes back from its first workload, and keeps what was acknowledged', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  await a.control.apply(await specsOf(members, GOOD, { count: 2 }), { wait: true })
  await callOften(50, a, 'cart-0', 'version')
  const bad = await specsOf(members, BAD, { count: 2, upgradePause: '1h' })
  let isOver = false
  let acknowledged = 0
  onTestFinished(() => void (isOver = true))
  const load = (async () => {
    for (; !isOver; acknowledged++) await Promise.all([call(a, 'cart-0', 'add'), callOften(3, a, 'cart-0', 'version')])
  })()
  await expect(a.control.apply(bad, { wait: true })).rejects.toThrow(
    /cart-0 has regressed after its upgrade: \d+ of \d+ calls .* was rolled back/,
  )
  expect(await call(a, 'cart-0', 'version')).toBe(1)
  isOver = true
  await load
  expect(await call(a, 'cart-0', 'add')).toBe(acknowledged + 1)
  expect((await a.control.records({ subject: 'cart-1' })).map(({ what }) => what)).toEqual(['start'])
  await eventually(async () => expect(JSON.stringify(await a.node.operations.call('status', {}))).toContain('cart has halted'))

  // The former code would take cents for euros.
  await a.control.apply(
    await specsOf(members, `${BAD}; upgraded(former) { this.count = former.count * 100 }`, { count: 2, upgradePause: '1h' }),
  )
  await eventually(() => expect(call(a, 'cart-0', 'version')).rejects.toThrow('broken'))
  await callOften(50, a, 'cart-0', 'version')
  await reaches(a, /^halted: .*cart-0 cannot be rolled back, and keeps the new program: the program \S+ has the method upgraded/)
  expect(await call(a, 'cart-0', 'add')).toBe(100 * (acknowledged + 1) + 1)
})

test('a member that does not lead waits for the report of an upgrade', LONG, async () => {
  const members = new Members('a', 'b', 'c')
  const first = await specsOf(members, GOOD, { upgradePause: '0s' })
  const second = await specsOf(members, `${GOOD}; static transient = ['count']`, { upgradePause: '0s' })
  const all = await members.three()
  await all[0].control.apply(first, { wait: true })
  const leader = await eventually(() => all.find(({ control }) => control.stats().isLeader) ?? expect.unreachable())
  const { control } = all.find((member) => member !== leader) ?? expect.unreachable()
  // The leader gets the owner's answer only when the other member has seen the new program run.
  const seen = Promise.withResolvers<void>()
  const { operations } = leader.node
  const operate = operations.call.bind(operations)
  vi.spyOn(operations, 'call').mockImplementation(async (name, args, caller) => {
    const answer = await operate(name, args, caller)
    if (name === 'upgrade') await seen.promise
    return answer
  })
  const losses: unknown[] = []
  await control.wait((await control.apply(second)).changes, {
    onProgress(status) {
      losses.push(status.losses)
      if (status.state === 'running') seen.resolve()
    },
  })
  expect(losses.at(-1)).toContain('dropped: count')
})

test.each([
  ['drop', "static transient = ['items']", 'would drop items'],
  ['misread', 'items = new Set()', 'expects another type in items'],
])('a rollback halts if the former program would %s a field, until an upgrade by hand accepts that', LONG, async (_what, field, why) => {
  const members = new Members('a')
  const a = await members.start('a')
  const first = await specsOf(members, `${GOOD}; ${field}`, { upgradePause: '0s' })
  const former = await buildProgram(join(members.home, 'cart.ts'))
  await a.control.apply(first, { wait: true })
  const filling = `${GOOD}; items = new Set(); fill() { this.items = new Map([[1, 2]]) }; all() { return this.items }`
  await a.control.apply(await specsOf(members, filling, { upgradePause: '0s' }), { wait: true })
  await call(a, 'cart', 'fill')
  await a.node.operations.call('spec.rollback', { name: 'cart' })
  await reaches(a, new RegExp(`^halted: .*keeps its program: .*${why}.*dwcp upgrade cart`))
  expect(await call(a, 'cart', 'all')).toEqual(new Map([[1, 2]]))
  await a.node.fleet.upgrade('cart', former)
  await a.control.apply(first, { retry: true, wait: true })
})

test('later failures take all shards back, through a change of the owner and of the leader', LONG, async () => {
  const members = new Members('a', 'b', 'c')
  const keys = { shards: 2, upgradePause: '0s' }
  // A build blocks the thread that the nodes share.
  const good = await specsOf(members, GOOD, keys)
  const bad = await specsOf(members, BAD, keys)
  const all = await members.three()
  const [a] = all
  const objects = ['ann', 'bob', 'cy', 'di', 'eve', 'fay']
  await a.control.apply(good, { wait: true })
  await callOften(40, a, 'cart', 'version')
  await a.control.apply(bad, { wait: true })
  await callOften(2, a, 'cart', 'version')
  await eventually(async () => expect((await a.control.explain('cart')).health).toMatch(/^2 of 2 calls .* 0 of 40 .* too few calls/))

  const memberThat = (is: (member: TestMember) => unknown) => eventually(() => all.find(is) ?? expect.unreachable())
  const moveTo = ({ node }: TestMember): Promise<unknown> => a.node.fleet.migrate('cart', node.id, { exceedDowntime: true })
  const owner = await memberThat(({ node }) => node.workload('cart'))
  // The loop would part two shards on one node, and might move this one to the node that counts nothing.
  const free = await memberThat(({ node }) => node.ownership.allKnown(node.id).length === 0)
  await moveTo(free)
  const leader = await memberThat(({ control }) => control.stats().isLeader)
  // An owner without a control plane counts nothing.
  const other = leader === free ? owner : free
  if (other === owner) await moveTo(owner)
  await leader.control.close()
  for (const object of objects) await call(other, 'cart', 'add', object)
  await callOften(100, other, 'cart', 'version')
  await reaches(other, /^halted: cart has regressed .* 0 of 40 .* was rolled back/)
  for (const object of objects)
    expect([await call(other, 'cart', 'version', object), await call(other, 'cart', 'add', object)]).toEqual([1, 2])
})

test('a health method decides in place of the calls', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const keys = { upgradePause: '0s', health: { method: 'isWell', grace: '0s', timeout: '1min' } }
  const apply = async (body: string): Promise<unknown> => a.control.apply(await specsOf(members, body, keys), { wait: true })
  await expect(a.control.apply([{ kind: 'workload', name: 'raw', program: 'kv', ...keys }])).rejects.toThrow('only for classes')
  await expect(a.control.apply([{ kind: 'workload', name: 'raw', program: 'kv', health: { port: 80 } }])).rejects.toThrow(
    'only for machines',
  )
  await apply(`${GOOD}; isWell() { return this.count === 0 }`)
  expect((await a.control.explain('cart')).health).toBe('the method isWell says that it is healthy')
  await expect(apply(BAD)).rejects.toThrow(/cart is not healthy after its upgrade: the method isWell has failed: .*isWell.*was rolled back/)
  expect(await call(a, 'cart', 'version')).toBe(1)

  await apply(`${BAD}; isWell() { return this.count === 0 }`)
  await callOften(100, a, 'cart', 'version')
  members.skip(3_600_000)
  await call(a, 'cart', 'add')
  await reaches(a, /^degraded: it is not healthy: the method isWell has returned false/)
  await expect(apply(`${GOOD}; isWell() { return false }`)).rejects.toThrow('is not healthy after its upgrade, and was not before it')
  expect(await call(a, 'cart', 'version')).toBe(1)
})

test('a machine whose port does not answer is degraded', OPTIONS, async () => {
  const a = await startHost(new Members('a'), 'a')
  a.define({ ports: [] })
  await eventually(() => a.control.apply([{ kind: 'workload', name: 'cart', machine: 'db', health: { port: 80, timeout: '100ms' } }]))
  await reaches(a, /^degraded: it is not healthy: the port 80 has not answered within 0.1 s/)
})

test.runIf(IS_WHOLE)('a release stays whose calls have given a field another type', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  await a.control.apply(await specsOf(members, `${GOOD}; items = new Set()`), { wait: true })
  await call(a, 'cart', 'add')
  await a.control.apply(await specsOf(members, `${BAD}; items = new Set(); fill() { this.items = new Map() }`), { wait: true })
  await call(a, 'cart', 'fill')
  await callOften(50, a, 'cart', 'version')
  await reaches(a, /^halted: .*cannot be rolled back, .* expects another type in items/)
})

// An upgrade waits for 10 s before it ends a call.
test.runIf(IS_WHOLE).each([
  ['for ever', 'new Promise(() => {})'],
  ['for its own timer', 'new Promise((done) => setTimeout(done, 3_600_000))'],
])('a release goes back whose health method waits %s', LONG, async (_, answer) => {
  const members = new Members('a')
  const a = await members.start('a')
  const keys = { health: { method: 'isWell' } }
  await a.control.apply(await specsOf(members, `${GOOD}; isWell() {}`, keys), { wait: true })
  const hanging = await specsOf(members, `${BAD}; isWell() { return ${answer} }`, keys)
  await expect(a.control.apply(hanging, { wait: true })).rejects.toThrow(/isWell has not answered within 2 s; the release was rolled back/)
  expect(await call(a, 'cart', 'version')).toBe(1)
})
