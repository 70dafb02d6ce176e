import { channel } from 'node:diagnostics_channel'
import { kv, loadWorkload } from '@dwcp/core/samples'
import { expect, test, vi } from 'vitest'
import { alertRules, type Monitor, openMonitor } from '../src/index.ts'
import { start, startPair } from './nodes.ts'

const linesOf = async ({ pages }: Monitor): Promise<readonly string[]> => (await pages['/metrics']()).body.split('\n')
const statuses = async ({ pages }: Monitor): Promise<readonly number[]> => [
  (await pages['/healthz']()).status,
  (await pages['/readyz']()).status,
]

test('counts the requests and migrations of its own node, and not those of another in the process', async () => {
  const [a, b] = await startPair()
  using here = openMonitor(a)
  using there = openMonitor(b)
  await a.run(await loadWorkload('kv'), { id: 'store' })
  for (const key of ['x', 'y', 'z']) await b.request('store', kv.put(key, Uint8Array.of(1)))
  await expect(a.request('store', new Uint8Array(2 << 20))).rejects.toMatchObject({ code: 'ERR_WORKLOAD_LIMIT' })
  b.fleet.setDraining(true)
  await expect(a.migrate('store', 'b')).rejects.toThrow('draining')
  await expect(a.migrate('store', 'b', { signal: AbortSignal.abort() })).rejects.toThrow('aborted')
  b.fleet.setDraining(false)
  const { wireBytes } = await a.migrate('store', 'b')
  expect(await linesOf(here)).toEqual(
    expect.arrayContaining([
      'dwcp_requests_total{outcome="answered"} 3',
      'dwcp_requests_total{outcome="failed"} 1',
      'dwcp_request_duration_seconds_bucket{le="+Inf"} 4',
      ...['done', 'failed', 'cancelled'].map((outcome) => `dwcp_migrations_total{outcome="${outcome}"} 1`),
      `dwcp_migration_bytes_total{form="wire"} ${wireBytes}`,
      'dwcp_migration_pause_seconds_count 1',
      'dwcp_workloads 0',
    ]),
  )
  const sum = (await linesOf(here)).find((line) => line.startsWith('dwcp_request_duration_seconds_sum'))
  expect(Number(sum?.split(' ')[1])).toBeGreaterThan(0)
  expect(await linesOf(there)).toEqual(expect.arrayContaining(['dwcp_requests_total{outcome="answered"} 0', 'dwcp_workloads 1']))
})

test('lists the busiest workloads, and any node gives the figures of one that it does not list', async () => {
  const [a, b] = await startPair()
  using monitor = openMonitor(a, { maxWorkloads: 1 })
  for (const id of ['idle', 'busy']) await a.run(await loadWorkload('kv'), { id })
  for (const id of ['idle', 'busy', 'busy']) await b.request(id, kv.put('x', Uint8Array.of(1)))
  await expect(a.request('busy', new Uint8Array(2 << 20))).rejects.toMatchObject({ code: 'ERR_WORKLOAD_LIMIT' })
  await vi.waitFor(async () => {
    await a.operations.call('figures', { workload: 'busy' })
    expect(await linesOf(monitor)).toContainEqual(expect.stringMatching(/^dwcp_workload_memory_bytes\{workload="busy"\} [1-9]/))
  }, 30_000)
  const lines = await linesOf(monitor)
  expect(lines).toEqual(
    expect.arrayContaining([
      'dwcp_workload_calls_total{workload="busy"} 3',
      'dwcp_workload_failures_total{workload="busy"} 1',
      'dwcp_workload_call_duration_seconds_bucket{workload="busy",le="+Inf"} 3',
      'dwcp_workload_call_duration_seconds_count{workload="busy"} 3',
      expect.stringMatching(/^dwcp_workload_cpu_seconds_total\{workload="busy"\} [\d.]*[1-9]/),
      'dwcp_workloads_unlisted 1',
    ]),
  )
  expect(lines.join('\n')).not.toContain('"idle"')
  expect(await b.operations.call('figures', { workload: 'idle' })).toMatchObject({ node: 'a', calls: 1, failures: 0 })
  await expect(b.operations.call('figures', { workload: 'none' })).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
  expect(() => openMonitor(a, { maxWorkloads: -1 })).toThrow('maxWorkloads')
})

test('adds up the open sockets of its own node’s gateways', async () => {
  const node = await start('a')
  using monitor = openMonitor(node)
  const events = [
    ['a', 'one', 1],
    ['a', 'one', 2],
    ['a', 'other', 5],
    ['b', 'far', 7],
    ['a', 'closed', 1],
    ['a', 'closed', 0],
  ] as const
  for (const [id, gateway, open] of events) channel('dwcp:sockets').publish({ node: id, gateway, open })
  expect(await linesOf(monitor)).toContain('dwcp_open_sockets 7')
})

test('keeps a name with quotes and line breaks inside its label, and shows the loop’s figures', async () => {
  const figures = { isLeader: true, isPaused: false, states: { running: 2 }, decisions: { start: 2 }, unwrittenRecords: 0 }
  using monitor = openMonitor(await start('a', { cluster: 'say "x"\\\nup 1' }), { control: { stats: () => figures } })
  expect(await linesOf(monitor)).toEqual(
    expect.arrayContaining(['dwcp_node_info{node_id="a",fleet="say \\"x\\"\\\\\\nup 1"} 1', 'dwcp_declared_workloads{state="running"} 2']),
  )
})

test('a node is alive until it closes, and is not ready while it drains or has no majority', async () => {
  const node = await start('a', { group: { members: ['a'] } })
  using monitor = openMonitor(node)
  await vi.waitFor(async () => expect(await statuses(monitor)).toEqual([200, 200]), 30_000)
  node.fleet.setDraining(true)
  expect(await statuses(monitor)).toEqual([200, 503])
  await node.close()
  expect([...(await statuses(monitor)), (await monitor.pages['/metrics']()).status]).toEqual([503, 503, 503])

  using lonely = openMonitor(await start('b', { group: { members: ['b', 'c', 'd'] } }))
  expect(await statuses(lonely)).toEqual([200, 503])
  expect(await linesOf(lonely)).toContain('dwcp_group_has_majority 0')
})

test('a lost workload counts as down, and raises an alert, until it is ended', async () => {
  const node = await start('a', { group: { members: ['a'] } })
  using monitor = openMonitor(node)
  await node.run(await loadWorkload('kv'))
  await node.ownership.end(await node.ownership.create('till', { durable: true }), '"b" was declared dead by "a"')
  expect(await linesOf(monitor)).toEqual(expect.arrayContaining(['dwcp_fleet_workloads{status="lost"} 1', 'dwcp_fleet_workloads_down 1']))
  expect(alertRules()).toMatch(/DwcpWorkloadStandsStill\n.*lost/)
  await node.fleet.end('till')
  expect(await linesOf(monitor)).toContain('dwcp_fleet_workloads_down 0')
})
