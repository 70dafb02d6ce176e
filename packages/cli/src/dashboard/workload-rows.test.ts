import { expect, test } from 'vitest'
import type { FleetView } from '../control/fleet-view.ts'
import { isRunning, workloadRows } from './workload-rows.ts'

test('each workload is listed once, with the worse of the states that its node and the loop tell', () => {
  const hosted = (id: string, durable: object = {}) => ({ id, node: 'a', durable: { condition: 'running', ...durable } })
  const fleet = {
    workloads: [
      hosted('w-10'),
      hosted('w-9'),
      hosted('trapped', { condition: 'failed' }),
      hosted('worse'),
      hosted('resting', { stoppedBy: 'order' }),
      hosted('woken'),
    ],
    down: [{ id: 'lost', node: 'b' }],
    off: [{ id: 'vm', node: 'a', isStopped: false }],
  } as unknown as FleetView
  const states = { trapped: 'running', worse: 'halted', resting: 'running', woken: 'stopped', lost: 'failed', unplaced: 'waiting' }
  const declared = Object.entries(states).map(([name, state]) => ({ name, spec: name, state, why: '' }))
  expect(workloadRows(fleet, declared).map(({ name, state }) => `${name} ${state}`)).toEqual([
    'lost down',
    'trapped failed',
    'worse halted',
    'unplaced waiting',
    'vm off',
    'resting stopped',
    'w-9 running',
    'w-10 running',
    'woken running',
  ])
  const halted = ['worse', 'trapped', 'lost', 'unplaced'].map((name) => ({ name, spec: name, state: 'halted', why: '' }))
  const running = workloadRows(fleet, halted).filter(isRunning)
  expect(running.map(({ name }) => name)).toEqual(['worse', 'w-9', 'w-10', 'woken'])
})
