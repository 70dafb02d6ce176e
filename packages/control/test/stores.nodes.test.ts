// Runs over the group's own store and over a real etcd.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { type Kv, openKv } from '@dwcp/core/consensus'
import { reservePort } from '@dwcp/sim'
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { ControlClient, type WorkloadSpec } from '../src/index.ts'
import { digestOf } from '../src/specs/modules.ts'
import { COUNT, counter } from './counter.ts'
import { Members, type TestMember } from './members.ts'

const hasEtcd = spawnSync('etcd', ['--version']).status === 0
const LONG = { timeout: 120_000 }
const recordKey = (serial: number): string => `dwcp/control/audit/records/${String(serial).padStart(16, '0')}`

describe.for(['group', 'etcd'])('in the store of the %s', (place) => {
  let endpoint = ''
  beforeAll(async () => {
    if (place !== 'etcd' || !hasEtcd) return undefined
    const directory = await mkdtemp(join(tmpdir(), 'dwcp-control-etcd-'))
    const client = `http://127.0.0.1:${await reservePort()}`
    const peer = `http://127.0.0.1:${await reservePort()}`
    const flags = { 'data-dir': directory, 'listen-client-urls': client, 'advertise-client-urls': client, 'listen-peer-urls': peer }
    const etcd = spawn(
      'etcd',
      Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
      { stdio: 'ignore' },
    )
    const ended = once(etcd, 'exit')
    endpoint = client
    return async () => {
      etcd.kill('SIGKILL')
      await ended
      await rm(directory, { recursive: true })
    }
  })

  async function start(skip: (note: string) => never): Promise<TestMember & { readonly members: Members; readonly kv: Kv }> {
    if (place === 'etcd' && !hasEtcd && process.env['CI'] !== 'true') skip('there is no etcd here (apt-get install etcd-server)')
    const own =
      place === 'etcd' ? await eventually(() => openKv({ etcd: { endpoints: [endpoint], prefix: `${crypto.randomUUID()}/` } })) : undefined
    onTestFinished(() => own?.close())
    const members = new Members('a')
    const member = await members.start('a', {}, { recordsKept: 200, ...(own && { kv: own }) })
    return { ...member, members, kv: await member.control.store }
  }

  test('a large program is stored in parts, verified, and collected when no revision names it', LONG, async ({ skip }) => {
    const { control, kv, members, node } = await start(skip)
    const first = counter(1, { paddingMiB: 2 })
    const second = counter(2)
    const cart = (program: Uint8Array | string): WorkloadSpec[] => [{ kind: 'workload', name: 'cart', program, upgradePause: '0s' }]
    const partsOf = async (module: Uint8Array): Promise<readonly string[]> =>
      (await kv.range({ prefix: `dwcp/control/programs/${digestOf(module)}/` }, { keysOnly: true })).entries.map(({ key }) => key)
    const wrongPart = { digest: digestOf(first), part: 0, parts: 1, bytes: 'AGFzbQ==' }
    await expect(node.operations.call('program.put', wrongPart)).rejects.toThrow('incomplete or damaged')
    await expect(control.apply(cart(digestOf(first)))).rejects.toThrow('is not stored')
    await expect(control.apply(cart('./cart.wasm'))).rejects.toThrow('a node reads no file')

    await control.setPaused(true)
    await control.apply(cart(first))
    expect(await node.operations.call('program.put', wrongPart)).toEqual({ isStored: true })
    const parts = await partsOf(first)
    expect(parts).toHaveLength(9)
    await kv.put(parts[2] ?? '', 'damaged')
    await control.setPaused(false)
    await expect(control.wait(cart(first))).rejects.toThrow('incomplete or damaged')
    await control.apply(cart(first), { retry: true, wait: true })
    expect([...(await node.request('cart', COUNT)).payload]).toEqual([1, 1])

    await control.apply(cart(second), { wait: true })
    // A spec keeps ten revisions.
    for (let pauseMs = 1; pauseMs < 10; pauseMs++)
      await control.apply([{ kind: 'workload', name: 'cart', program: digestOf(second), upgradePause: `${pauseMs}ms` }])
    expect(await partsOf(first)).toHaveLength(9)
    members.skip(600_000)
    await eventually(async () => expect(await partsOf(first)).toEqual([]))
    expect(await partsOf(second)).toHaveLength(1)
    expect([...(await node.request('cart', COUNT)).payload]).toEqual([2, 2])
    if (place === 'etcd') expect((await (await node.kv).range({ prefix: '' })).entries).toEqual([])
  })

  test('apply sends only the programs that are not stored, and writes nothing if nothing has changed', LONG, async ({ skip }) => {
    const { control, kv, node } = await start(skip)
    await control.setPaused(true)
    const sent: unknown[] = []
    const client = new ControlClient((name, args, options) => {
      if (name === 'program.put') sent.push(args['digest'])
      return node.operations.call(name, args, options)
    })
    // These are more than one refusal names.
    const programs = Array.from({ length: 25 }, (_, index) => counter(index + 1))
    const specs = programs.map((program, index) => ({ kind: 'workload', name: `w${index}`, program }) as const)
    await client.apply(specs.slice(0, 1))
    await client.apply(specs)
    expect(sent).toEqual(programs.map(digestOf))

    const written = async (): Promise<unknown> =>
      (await kv.range({ prefix: 'dwcp/control/' })).entries.filter(({ key }) => /uploads|specs/.test(key))
    const before = await written()
    expect(new Set((await client.apply(specs)).changes.map(({ change }) => change))).toEqual(new Set(['unchanged']))
    expect(sent).toHaveLength(programs.length)
    expect(await written()).toEqual(before)
  })

  test('a part of a program that is stored does not reach the store again', LONG, async ({ skip }) => {
    const { control, kv } = await start(skip)
    await control.setPaused(true)
    await control.apply([{ kind: 'workload', name: 'cache', program: 'kv' }])
    using txn = vi.spyOn(kv, 'txn')
    await control.apply([{ kind: 'workload', name: 'cache', program: 'kv' }])
    expect(txn).toHaveBeenCalled()
    expect(txn.mock.calls.flatMap(([steps]) => steps).filter((step) => 'put' in step && step.put.includes('/programs/'))).toEqual([])
  })

  test('the log has each change without its payload, keeps the newest, and shows each damage', LONG, async ({ skip }) => {
    const { control, kv, node } = await start(skip)
    const nodes = Array.from({ length: 130 }, (_, index) => ({ kind: 'node', name: `n${index}` }) as const)
    await Promise.all([control.apply(nodes), ...nodes.map(({ name }) => control.record({ who: 'ann', what: 'noted', subject: name }))])
    await node.operations.call('kv.put', { key: 'k', value: Buffer.from('secret').toString('base64') }, { user: 'token:ci' })
    await node.operations.call('kv.range', { key: 'k' })
    await expect(node.operations.call('end', { workload: 'w', reason: 'secret' })).rejects.toThrow('no node')
    await expect(node.operations.call('spec.apply', { specs: nodes }, { role: 'deployer' })).rejects.toThrow('needs the role admin')
    await eventually(() => expect(control.stats().unwrittenRecords).toBe(0))
    const common = { time: expect.any(String), node: 'a', previous: expect.stringMatching(/^sha256:/) }
    expect(await control.records({ limit: 2 })).toEqual([
      { ...common, serial: 261, who: 'token:ci', what: 'kv.put', details: { key: 'k' } },
      { ...common, serial: 262, who: 'local', what: 'end', subject: 'w', details: { workload: 'w' }, error: 'ERR_CORE_UNKNOWN_WORKLOAD' },
    ])
    expect((await control.get()).specs).toHaveLength(130)
    const { head, ...report } = await control.verify()
    expect(report).toEqual({ records: 200, first: 63, problems: [] })
    expect(await kv.get(recordKey(62))).toBeUndefined()

    const problemsAfter = async (key: string, change: (text: string) => string | undefined): Promise<readonly string[]> => {
      const before = new TextDecoder().decode((await kv.get(key))?.value)
      const after = change(before)
      await (after === undefined ? kv.delete(key) : kv.put(key, after))
      const { problems } = await control.verify(head)
      await kv.put(key, before)
      return problems
    }
    expect(await problemsAfter(recordKey(261), (text) => text.replace('token:ci', 'token:cd'))).toEqual(['record 261 or 262 was changed'])
    expect(await problemsAfter(recordKey(262), (text) => text.replace('local', 'other'))).toContain('record 262 was changed')
    expect(await problemsAfter(recordKey(100), () => 'null')).toContain('record 100 is damaged')
    for (const serial of [63, 100, 262])
      expect(await problemsAfter(recordKey(serial), () => undefined)).toContain(`record ${serial} is missing`)
    await kv.delete({ prefix: 'dwcp/control/audit/' })
    await control.record({ who: 'eve', what: 'began anew' })
    expect((await control.verify(head)).problems).toEqual(['the log no longer has the noted record 262'])
  })
})

test('a change without a majority is not held up, and is recorded once when the majority is back', LONG, async () => {
  const members = new Members('a', 'b')
  const a = await members.start('a')
  await a.node.operations.call('drain')
  expect(a.control.stats().unwrittenRecords).toBe(1)
  const b = await members.start('b')
  await Promise.all([a, b].flatMap(({ control }) => [1, 2, 3].map((step) => control.commit({ who: 'ann', what: `step ${step}` }, []))))
  await eventually(() => expect(a.control.stats().unwrittenRecords).toBe(0))
  expect(await b.control.verify()).toMatchObject({ records: 7, problems: [] })
  expect((await b.control.records()).filter(({ what }) => what === 'drain')).toMatchObject([{ node: 'a' }])
})
