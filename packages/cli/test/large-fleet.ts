import { pageOf } from '@dwcp/core/internal'
import type { FleetView } from '../src/connection/fleet-view.ts'

const GIB = 2 ** 30
const range = (count: number): readonly number[] => Array.from({ length: count }, (_, index) => index)

/**
 * What a member says of 500 nodes with 1,000 workloads just after the last 50 nodes have died. Besides, the disk of `node-7` is full, and
 * `room-3` lacks a copy. The five voters have measured their links to all nodes.
 */
export function largeFleet(): FleetView {
  const voters = range(5).map((index) => `node-${index}`)
  const down = range(100).map((index) => ({ id: `room-${900 + index}`, node: `node-${450 + (index % 50)}` }))
  return {
    name: 'test',
    self: 'node-0',
    group: { hasMajority: true, leader: 'node-0', voters, answering: voters },
    nodes: range(500).map((index) => ({
      id: `node-${index}`,
      address: { host: `10.0.${index >> 8}.${index & 255}`, port: 7400 },
      state: index < 450 ? 'alive' : 'gone',
      isSelf: index === 0,
      gossips: true,
      version: index < 400 ? '3.2.0' : '3.1.0',
      capacity: { cpuMilli: 4000, memoryBytes: 8 * GIB },
      free: { cpuMilli: 3000, memoryBytes: 6 * GIB },
      labels: { rack: `r${index % 100}` },
      isDraining: false,
      reputation: 1,
      ...(index === 7 && { disk: 'full' }),
    })),
    workloads: range(900).map((index) => ({
      id: `room-${index}`,
      node: `node-${index % 450}`,
      status: index === 3 ? 'degraded' : index < 300 ? 'running' : 'sleeping',
      epoch: 1,
      demand: { cpuMilli: 500, memoryBytes: GIB },
    })),
    down: down.map((one) => ({ ...one, status: 'unreachable', isDurable: true })),
    links: voters.flatMap((from) =>
      range(445).map((index) => ({ from, to: `node-${5 + index}`, mode: 'datacenter', rttMs: 0.2, bytesPerSecond: 1e9 })),
    ),
    problems: [
      ...range(50).map((index) => ({ kind: 'member', node: `node-${450 + index}`, message: `member node-${450 + index} does not answer` })),
      ...down.map(({ id, node }) => ({
        kind: 'workload',
        workload: id,
        message: `${id} is unreachable: it was on ${node}, which is gone`,
      })),
      { kind: 'disk', node: 'node-7', message: 'node-7: its disk is full' },
    ],
  }
}

/** What that member answers to the arguments of `fleet`. */
export const pageOfLargeFleet = (args: object): FleetView => pageOf({ down: [], off: [], unloaded: [], ...largeFleet() }, args)
