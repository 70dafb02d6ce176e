import { expect, test } from 'vitest'
import type { FleetView } from '../connection/fleet-view.ts'
import { isRunning, workloadRows } from './workload-rows.ts'

test('each workload is listed once with its status', () => {
  const hosted = (id: string, status = 'running', node = 'a') => ({ id, node, status, durable: { condition: 'running' } })
  const fleet = {
    nodes: [{ id: 'c', state: 'suspect' }],
    workloads: [
      hosted('w-10'),
      hosted('w-9'),
      hosted('trapped', 'failed'),
      hosted('worse'),
      hosted('resting', 'stopped'),
      hosted('woken'),
      hosted('silent', 'unreachable', 'c'),
    ],
    down: [{ id: 'lost', node: 'b', status: 'unreachable' }],
    off: [{ id: 'vm', node: 'a', kind: 'qemu', isStopped: false, status: 'stopped' }],
  } as unknown as FleetView
  const states = { trapped: 'running', worse: 'halted', resting: 'running', woken: 'stopped', lost: 'failed' }
  const declared = Object.entries(states).map(([name, state]) => ({ name, spec: name, state, why: '' }))
  const rows = workloadRows(fleet, [...declared, { name: 'unplaced', spec: 'unplaced', status: 'pending', state: 'waiting', why: '' }])
  expect(rows.map(({ name, state }) => `${name} ${state}`)).toEqual([
    'lost unreachable',
    'silent unreachable',
    'trapped failed',
    'worse running, halted',
    'unplaced pending',
    'resting stopped',
    'vm stopped',
    'w-9 running',
    'w-10 running',
    'woken running',
  ])
  expect(rows.filter(isRunning).map(({ name }) => name)).toEqual(['worse', 'w-9', 'w-10', 'woken'])
})
