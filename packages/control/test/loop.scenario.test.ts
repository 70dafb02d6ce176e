import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { encodeEnding } from '@dwcp/interface/internal'
import { expect, test } from 'vitest'
import { readSpecs, type WorkloadSpec } from '../src/index.ts'
import { COUNT, counter, FINISH, GROW, TRAP } from './counter.ts'
import { decisions, Members, stateOf, type TestMember } from './members.ts'

const LONG = { timeout: 120_000 }
const cart = (more: Partial<WorkloadSpec> = {}): WorkloadSpec => ({ kind: 'workload', name: 'cart', program: counter(1), ...more })
const ask = async ({ node }: TestMember, name: string, what = COUNT): Promise<readonly number[]> => [
  ...(await node.request(name, what)).payload,
]
const ownerOf = ({ node }: TestMember, name: string): string | undefined => node.ownership.known(name)?.owner
const fails = (call: Promise<unknown>, code: string, message: string): Promise<void> =>
  expect(call).rejects.toMatchObject({ code, message: expect.stringContaining(message) })

test('one node starts, revives and ends what is declared, and leaves the rest alone', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const { control, node } = a
  await node.run(counter(1), { id: 'by-hand', durable: true })
  await expect(ask(a, 'by-hand', TRAP)).rejects.toThrow('unreachable')
  expect(await control.get()).toEqual({ specs: [], isPaused: false, leader: undefined })

  const { plan } = await control.apply([cart()], { dryRun: true })
  expect(plan).toMatchObject([{ action: 'start', subject: 'cart', node: 'a' }])
  expect((await (await control.store).range({ prefix: '' })).entries).toEqual([])
  await control.apply([cart()], { wait: true })
  expect(await ask(a, 'cart')).toEqual([1, 1])
  expect((await control.apply([cart()])).changes).toMatchObject([{ kind: 'workload', name: 'cart', change: 'unchanged' }])
  await fails(control.apply([cart({ name: 'other' }), cart({ whenFewer: 'wait' })]), 'ERR_CONTROL_SPEC', '"whenFewer" cannot change')
  expect(await control.get()).toMatchObject({ specs: [{ name: 'cart', state: 'running', node: 'a' }], leader: 'a' })

  for (let failure = 1; failure <= 6; failure++) {
    await expect(ask(a, 'cart', TRAP)).rejects.toThrow('unreachable')
    members.skip(20_000)
    if (failure < 6) await eventually(() => expect(node.workloads().find(({ id }) => id === 'cart')?.state).toBe('running'))
  }
  await eventually(async () =>
    expect(await decisions(a, 'cart')).toEqual(['local apply', 'loop start', ...Array(5).fill('loop revive'), 'loop give up']),
  )
  await fails(control.apply([cart()], { wait: true }), 'ERR_CONTROL_FAILED', 'after 5 attempts')
  await control.apply([cart()], { wait: true, retry: true })
  expect(await ask(a, 'cart')).toEqual([2, 1])
  expect(control.stats()).toMatchObject({ isLeader: true, states: { running: 1 }, decisions: { start: 1, revive: 6 } })

  await control.setPaused(true)
  await control.delete('cart')
  expect(await stateOf(a, 'cart')).toMatch(/^ending: the loop is paused/)
  // A deletion that still waits is taken back by applying the spec again.
  await control.apply([cart()])
  expect([await stateOf(a, 'cart'), await ask(a, 'cart')]).toEqual([expect.stringMatching(/^running/), [3, 1]])
  await control.delete('cart')
  await control.setPaused(false)
  await control.wait([cart()])
  expect(node.ownership.known('cart')?.ended).toBe('its spec was deleted')
  await fails(control.delete('by-hand'), 'ERR_CONTROL_UNKNOWN', 'started by hand')
  expect(await stateOf(a, 'by-hand')).toMatch(/^not declared/)
  expect(node.workloads().find(({ id }) => id === 'by-hand')?.durable?.condition).toBe('failed')
})

test('a missing spec ends nothing, a finished program stays finished, and one that cannot start says why', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const { control, node } = a
  const kv = await control.store
  await control.apply([cart()], { wait: true })
  await ask(a, 'cart')
  await node.operations.call('kv.put', { key: 'mine' })
  expect(await node.operations.call('kv.range', { prefix: '' })).toMatchObject({ entries: [{ key: 'mine' }] })
  await node.operations.call('kv.delete', { prefix: '' })
  expect([await kv.get('mine'), (await control.get()).specs.length]).toEqual([undefined, 1])
  await node.operations.call('kv.delete', { prefix: 'dwcp/' })
  await eventually(async () => expect(await stateOf(a, 'cart')).toMatch(/^not declared/))

  const job = cart({ name: 'job', durable: false })
  await control.apply([job], { wait: true })
  await ask(a, 'job', TRAP)
  await eventually(async () => expect(await decisions(a, 'job')).toEqual(['local apply', 'loop start', 'loop start']))
  await control.wait([job])
  await ask(a, 'job', FINISH)
  // The node itself records this end only after a minute.
  await node.ownership.end(node.ownership.known('job') ?? expect.unreachable(), encodeEnding('finished', 'finished'))
  await eventually(async () => expect(await stateOf(a, 'job')).toMatch(/^finished/))

  const broken = cart({ name: 'broken', program: counter(1).subarray(0, 30) })
  await fails(control.apply([broken], { wait: true }), 'ERR_CONTROL_FAILED', 'it cannot start')
  await control.apply([cart({ name: 'far', nodeLabels: { region: 'eu' } }), { kind: 'workload', name: 'db', machine: 'db' }])
  expect((await control.explain('far')).nodes).toEqual({ a: 'it lacks the label region=eu' })
  expect(await stateOf(a, 'db')).toBe('waiting: no node can take it (a: it was started without --machines)')
  expect((await control.apply([cart()], { wait: true })).changes[0]?.note).toMatch(/^running already/)
  expect(await ask(a, 'cart')).toEqual([2, 1])
})

test('an upgrade goes one by one, and halts at a program that refuses the state or fails afterwards', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const { control } = a
  const carts = (program: Uint8Array, upgradePause = '0s'): WorkloadSpec[] => [cart({ count: 3, program, upgradePause })]
  const versions = (): Promise<unknown[]> => Promise.all([0, 1, 2].map(async (index) => (await ask(a, `cart-${index}`))[1]))
  await control.apply(carts(counter(1)), { wait: true })
  await control.apply(carts(counter(2)), { wait: true })
  expect(await versions()).toEqual([2, 2, 2])

  await fails(
    control.apply(carts(counter(3, { refusesState: true })), { wait: true }),
    'ERR_CONTROL_FAILED',
    'cart-0 could not be upgraded',
  )
  expect(await versions()).toEqual([2, 2, 2])
  expect(await decisions(a, 'cart-1')).toEqual(['loop start', 'loop upgrade'])

  await control.apply(carts(counter(4), '1h'))
  await eventually(async () => expect(await stateOf(a, 'cart-0')).toMatch(/is watched/))
  await expect(ask(a, 'cart-0', TRAP)).rejects.toThrow('unreachable')
  await fails(control.wait([cart()]), 'ERR_CONTROL_FAILED', 'cart-0 has failed after its upgrade')
  members.skip(7_200_000)
  await eventually(async () => expect(await versions()).toEqual([2, 2, 2]))
  await control.apply(carts(counter(2)), { wait: true })
  expect(await ask(a, 'cart-0')).toEqual([4, 2])
})

test.runIf(process.env['DWCP_WHOLE'] === '1')(
  'a class runs in shards, and a trap after its upgrade halts the others although its node revives it',
  LONG,
  async () => {
    const members = new Members('a')
    const { control, node } = await members.start('a')
    const read = (version: number): ReturnType<typeof readSpecs> => {
      writeFileSync(join(members.home, 'room.ts'), `export default class { version() { return ${version} } loop() { for (;;) {} } }`)
      const common = { kind: 'workload', program: 'room.ts', upgradePause: '1h' }
      writeFileSync(
        join(members.home, 'room.json'),
        JSON.stringify([
          { ...common, name: 'hall' },
          { ...common, name: 'room', shards: 2 },
        ]),
      )
      return readSpecs(join(members.home, 'room.json'))
    }
    const call = (workload: string, method: string, object = ''): Promise<unknown> => node.programs.call({ workload, object }, method, [])
    await fails(control.apply([cart({ shards: 2 })]), 'ERR_CONTROL_SPEC', 'only for classes')
    await control.apply(await read(1), { wait: true })
    expect(node.workloads()).toContainEqual(expect.objectContaining({ id: 'room~1', shards: 2 }))
    expect(await call('room', 'version', 'ann')).toBe(1)
    await control.apply(await read(2))
    await eventually(async () => expect(await call('hall', 'version')).toBe(2))
    await expect(call('hall', 'loop')).rejects.toMatchObject({ code: 'ERR_WORKLOAD_TRAPPED' })
    await fails(control.wait([cart({ name: 'room' })]), 'ERR_CONTROL_FAILED', 'hall has failed after its upgrade')
    expect(await call('room', 'version')).toBe(1)
    await control.delete('room', { wait: true })
    expect(node.workloads().filter(({ state }) => state !== 'ended')).toMatchObject([{ id: 'hall' }])
  },
)

test('the loop relieves a full node, drains one, and goes on when its leader is gone', LONG, async () => {
  const members = new Members('a', 'b', 'c')
  const all = await members.three()
  const [a] = all
  await a.control.apply([cart({ count: 3, demand: { memory: '1MiB' } })], { wait: true })
  expect([0, 1, 2].map((index) => ownerOf(a, `cart-${index}`))).toEqual(['a', 'b', 'c'])

  const { epoch } = a.node.ownership.known('cart-0') ?? {}

  // The demand of cart-0 still fits, and what it really uses does not.
  await a.control.apply([{ kind: 'node', name: 'a', reserved: { memory: '1022MiB' } }])
  await ask(a, 'cart-0', GROW)
  await eventually(() => {
    members.skip(1000)
    expect(ownerOf(a, 'cart-0')).not.toBe('a')
  })
  expect((await a.control.explain('cart-0')).records.at(-1)).toMatchObject({ what: 'move', why: 'a is too full, with 3 of 2 MiB' })
  await a.control.delete('a', { kind: 'node' })
  // An order that was decided before the move is refused, whichever node gives it.
  for (const { node } of all)
    await eventually(() =>
      fails(node.operations.call('end', { workload: 'cart-0', epoch }), 'ERR_OWNERSHIP_EPOCH', 'has moved or begun anew'),
    )

  const { leader = '' } = await a.control.get()
  const gone = all.find(({ node }) => node.id === leader)
  const other = all.find(({ node }) => node.id !== leader)
  if (gone === undefined || other === undefined) throw new Error('nobody leads')
  await other.control.apply([{ kind: 'node', name: leader, drain: true }], { wait: true })
  expect(other.node.ownership.allKnown().flatMap(({ keepers }) => keepers)).not.toContain(leader)
  await gone.control.close()
  await gone.node.close()
  await other.control.apply([cart({ name: 'later' })], { wait: true })
  expect(await ask(other, 'cart-0')).toEqual([2, 1])
  expect((await other.control.verify()).problems).toEqual([])
})

test('a learner gets the vote of a node that is gone, if the spec of that node allows it', LONG, async () => {
  const members = new Members('a', 'b', 'c')
  const all = await members.three()
  const [a, , c] = all
  await members.start('d')
  await eventually(
    () => all.find(({ node }) => node.group.status().role === 'leader')?.node.group.reconfigure({ addLearners: ['d'] }) ?? Promise.reject(),
  )
  await a.control.apply([{ kind: 'node', name: 'c', replaceAfter: '10min' }])
  await c.control.close()
  await c.node.close()
  await eventually(() => {
    members.skip(60_000)
    expect(a.node.group.status().members).toMatchObject({ incoming: ['a', 'b', 'd'], outgoing: [], learners: ['c'] })
  })
  expect(await decisions(a, 'c')).toEqual(['local apply', 'loop replace'])
})

test('a duty runs on the leader while its key exists and the loop is not paused', LONG, async () => {
  const { control } = await new Members('a').start('a')
  const signals: AbortSignal[] = []
  using _duty = control.duty('count', async ({ commit, key, signal }) => {
    expect(await commit({ who: 'loop', what: 'counted' }, [{ put: key, value: String(signals.length) }])).toBe(true)
    signals.push(signal)
    await new Promise((resolve) => signal.addEventListener('abort', resolve))
  })
  await control.commit({ who: 'ann', what: 'began' }, [{ put: control.dutyKey('count'), value: '' }])
  await eventually(() => expect(signals).toHaveLength(1))
  await control.setPaused(true)
  await eventually(() => expect(signals[0]?.aborted).toBe(true))
  await control.setPaused(false)
  await eventually(() => expect(signals).toHaveLength(2))
  await (await control.store).delete(control.dutyKey('count'))
  await eventually(() => expect([signals[1]?.aborted, control.stats().isLeader]).toEqual([true, false]))
  expect((await control.records()).map(({ what }) => what)).toEqual(['began', 'counted', 'pause', 'resume', 'counted'])
})

test('a large program is applied while a member is away', LONG, async () => {
  const [a, b] = await new Members('a', 'b', 'c').three()
  // The first durable workload of a group needs all members.
  await a.control.apply([cart({ name: 'first' })], { wait: true })
  await b.node.close()
  // A custom section of 1 MiB with an empty name.
  const program = Buffer.concat([counter(1), Uint8Array.of(0, 0x80, 0x80, 0x40), Buffer.alloc(1 << 20)])
  await a.control.apply([cart({ program })], { wait: true })
  expect(await ask(a, 'cart')).toEqual([1, 1])
})
