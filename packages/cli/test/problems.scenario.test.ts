// Whatever does not work shows: in the list that --check and the dashboard print, on /readyz, and in a metric that has an alert.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventuallyWithin } from '@dwcp/compliance'
import { type Control, startControl } from '@dwcp/control'
import { type DwcpNode, type Health, startNode } from '@dwcp/core/internal'
import { type Clock, systemClock } from '@dwcp/interface'
import { buildProgram } from '@dwcp/program'
import { alertRules, openMonitor } from '@dwcp/telemetry'
import { expect, onTestFinished, test } from 'vitest'
import { byUrgency, toneOf } from '../src/dashboard/spec-tones.ts'

interface Site {
  readonly node: DwcpNode
  readonly control: Control
  readonly home: string
}

interface Case {
  readonly kinds: readonly string[]
  readonly message: string
  /** The beginnings of further lines that `/metrics` has meanwhile. */
  readonly lines?: readonly string[]
  /** Breaks something, and gives what mends it. */
  readonly fail: (site: Site) => Promise<() => Promise<unknown>>
}

const LONG = { timeout: 180_000 }
const LARGE = { kind: 'workload', name: 'cart', program: 'kv', demand: { cpu: 100 } } as const
const eventually = eventuallyWithin(90_000, 100)

async function fillStore({ control }: Site): Promise<() => Promise<unknown>> {
  const kv = await control.store
  await kv.put('large', new Uint8Array(500_000))
  await kv.configure({ storeBytesMax: 400_000 })
  return () => kv.configure({ storeBytesMax: 2 ** 30 })
}

const CASES: Readonly<Record<string, Case>> = {
  'a full store': { kinds: ['store'], message: 'more than 90 % full', lines: ['dwcp_store_limit_bytes 400000'], fail: fillStore },
  'a record that cannot be written': {
    kinds: ['store', 'audit'],
    message: 'records of the audit log',
    async fail(site) {
      const mend = await fillStore(site)
      await site.control.record({ who: 'test', what: 'anything' })
      return mend
    },
  },
  'a loop that cannot record its decisions': {
    kinds: ['store', 'loop', 'spec'],
    message: 'cannot record its decisions',
    async fail(site) {
      await site.control.apply([{ ...LARGE, demand: undefined }], { wait: true })
      const mend = await fillStore(site)
      await site.node.end('cart')
      return mend
    },
  },
  'a loop that nobody leads': {
    kinds: ['store', 'loop'],
    message: 'no member leads',
    async fail(site) {
      await site.control.apply([{ kind: 'node', name: 'a' }])
      await eventually(() => expect(site.control.stats().isLeader).toBe(true))
      const mend = await fillStore(site)
      await (await site.control.store).txn([{ delete: { prefix: 'election/' } }])
      return mend
    },
  },
  'a pause that was forgotten': {
    kinds: ['loop'],
    message: 'paused for a day',
    async fail({ control }) {
      await control.setPaused(true)
      return () => control.setPaused(false)
    },
  },
  'a workload that can be placed nowhere': {
    kinds: ['spec'],
    message: 'cart is pending: no node can take it',
    async fail({ control }) {
      await control.apply([LARGE])
      return () => control.apply([{ ...LARGE, demand: undefined }], { wait: true })
    },
  },
  'a failed schedule beside one that works': {
    kinds: ['backup'],
    message: 'the backup schedule offsite has failed',
    lines: ['dwcp_backup_failed{kind="backup",tenant=""} 1', 'dwcp_backup_schedule_failed{schedule="offsite"} 1'],
    async fail({ control, home, node }) {
      const spec = { kind: 'backup', node: 'a', every: '100000d' } as const
      writeFileSync(join(home, 'mount'), '')
      await control.apply([{ ...spec, name: 'offsite', to: join(home, 'mount', 'offsite') }], { wait: true }).catch(() => undefined)
      await control.apply([{ ...spec, name: 'local', to: join(home, 'local') }], { wait: true })
      expect(JSON.stringify(await node.operations.call('audit.report'))).toContain('the schedule offsite has failed')
      return async () => {
        rmSync(join(home, 'mount'))
        mkdirSync(join(home, 'mount'))
      }
    },
  },
  'a schedule whose node is not there': {
    kinds: ['backup'],
    message: 'its node b is not there',
    async fail({ control, home }) {
      await control.apply([{ kind: 'backup', name: 'daily', node: 'b', every: '1d', to: home }])
      return () => control.delete('daily', { kind: 'backup' })
    },
  },
  'a class whose calls throw': {
    kinds: ['calls'],
    message: 'cart has answered at least half',
    lines: ['dwcp_requests_total{outcome="threw"} 10', 'dwcp_requests_total{outcome="answered"} 2'],
    async fail({ home, node }) {
      const source =
        'export default class { add() { return this.itemz.length } size() {} fetch() { return new Response("", { status: 503 }) } }'
      writeFileSync(join(home, 'cart.js'), source)
      await node.run(await buildProgram(join(home, 'cart.js')), { id: 'cart' })
      const call = (method: string): Promise<unknown> => node.programs.call({ workload: 'cart' }, method, []).catch(() => undefined)
      for (const method of ['size', 'missing', ...Array.from({ length: 9 }, () => 'add')]) await call(method)
      await node.programs.fetch({ workload: 'cart' }, { method: 'GET', url: 'http://localhost/', headers: [] })
      return async () => {
        for (let calls = 0; calls < 11; calls++) await call('size')
      }
    },
  },
}

test.each(Object.entries(CASES))('%s shows until it is over', LONG, async (_name, { fail, kinds, lines = [], message }) => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-problems-'))
  onTestFinished(() => rmSync(home, { recursive: true, force: true }))
  let skippedMs = 0
  const clock: Clock = { ...systemClock, nowMs: () => Date.now() + skippedMs }
  const tickClock: Clock = { ...systemClock, after: (delayMs, callback) => systemClock.after(delayMs / 10, callback) }
  const capacity = { cpuMilli: 4000, memoryBytes: 2 ** 30 }
  await using node = await startNode({ id: 'a', dataDirectory: join(home, 'a'), plaintext: true, capacity, group: { members: ['a'] } })
  await using control = startControl(node, { clock, tickClock })
  using monitor = openMonitor(node, { control })
  const skip = (ms: number): void => void (skippedMs += ms)
  const shown = async () => ({
    problems: ((await node.operations.call('fleet')) as Health).problems,
    ready: await monitor.pages['/readyz'](),
    metrics: (await monitor.pages['/metrics']()).body.split('\n'),
  })
  await control.store
  const mend = await fail({ node, control, home })
  await eventually(async () => {
    skip(message.includes('a day') ? 86_400_000 : 60_000)
    const { metrics, problems, ready } = await shown()
    expect(problems.map(({ kind }) => kind)).toEqual(kinds)
    expect(problems.map((problem) => problem.message).join('\n')).toContain(message)
    expect(ready).toMatchObject({ status: 200, body: `ok\nproblems: ${kinds.join(', ')}\n` })
    expect(metrics).toEqual(expect.arrayContaining([...lines, ...kinds.map((kind) => `dwcp_problems{kind="${kind}"} 1`)]))
  })
  await mend()
  await eventually(async () => {
    skip(300_000)
    const { metrics, problems, ready } = await shown()
    expect([problems, ready.body]).toEqual([[], 'ok\n'])
    expect(metrics.filter((line) => /^dwcp_(problems|backup\w*_failed).* [1-9]/.test(line))).toEqual([])
  })
})

test('each kind of problem has an alert, also one of a later version', () => {
  const selectors = [...alertRules().matchAll(/dwcp_problems\{kind(=~?|!~)\\"([\w|]+)\\"/g)]
  const hasAlert = (kind: string): boolean => selectors.some(([, sign, kinds = '']) => kinds.split('|').includes(kind) === (sign !== '!~'))
  const all = [...Object.values(CASES).flatMap(({ kinds }) => kinds), 'workload', 'peer', 'pool', 'certificate', 'later']
  expect(all.filter((kind) => !hasAlert(kind))).toEqual([])
})

test('the dashboard paints green what needs nothing, and lists it last', () => {
  const states = ['declared', 'running', 'waiting', 'written', 'failed'].map((state) => ({ state })).toSorted(byUrgency)
  expect(states.map(({ state }) => `${state} ${toneOf(state)}`)).toEqual([
    'failed gone',
    'waiting suspect',
    'declared alive',
    'running alive',
    'written alive',
  ])
})
