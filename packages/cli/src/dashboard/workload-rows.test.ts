import { expect, test } from 'vitest'
import type { FleetView } from '../control/fleet-view.ts'
import { withStatuses } from '../control/older-statuses.ts'
import { isRunning, workloadRows } from './workload-rows.ts'

test('each workload is listed once with its status, also if the node has an older version', () => {
  const hosted = (id: string, durable: object = {}, node = 'a') => ({ id, node, durable: { condition: 'running', ...durable } })
  const fleet = withStatuses({
    nodes: [{ id: 'c', state: 'suspect' }],
    workloads: [
      hosted('w-10'),
      hosted('w-9'),
      hosted('trapped', { condition: 'failed' }),
      hosted('worse'),
      hosted('resting', { stoppedBy: 'order' }),
      hosted('woken'),
      hosted('silent', {}, 'c'),
    ],
    down: [{ id: 'lost', node: 'b' }],
    off: [{ id: 'vm', node: 'a', kind: 'qemu', isStopped: false }],
  } as unknown as FleetView)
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
