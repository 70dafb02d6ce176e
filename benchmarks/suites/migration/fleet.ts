import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Address } from '@dwcp/interface'
import type { SimulationOptions } from '@dwcp/wasm/internal'
import { type Peer, startPeer } from '../../harness/process.js'
import type { WanLab } from '../../wanlab/lab.js'
import type { ClientConnect, ClientReport } from './client-process.js'
import type { MoveOrder, MoveReport, MoveStyle, OnWorkload, OpenedNode, OpenNode } from './node-messages.js'

const NODE = new URL('./node-process.js', import.meta.url)
const CLIENT = new URL('./client-process.js', import.meta.url)
const LOOPBACK = '127.0.0.1'

export interface FleetOptions {
  readonly style: MoveStyle
  /** A lab with node A and the client on one side and node B on the other. Without it they use loopback. */
  readonly lab?: WanLab
}

/** A node in a process of its own. */
export interface FleetNode {
  readonly pid: number
  readonly address: Address
  /** Resolves when the workload's memory is full. */
  run(workload: string, options: SimulationOptions): Promise<void>
  move(order: MoveOrder): Promise<MoveReport>
  /** Compares every page with what it must hold. */
  check(workload: string, options: SimulationOptions): Promise<void>
  end(workload: string): Promise<void>
}

/** Two nodes and a client, each a process. */
export interface Fleet {
  readonly a: FleetNode
  readonly b: FleetNode
  /** Moves a workload while the client asks it one question after the other. */
  watched(workload: string, move: () => Promise<MoveReport>): Promise<{ readonly moved: MoveReport; readonly seen: ClientReport }>
}

/** Starts the nodes and the client. What must be closed later, in reverse order, is pushed to `stack`. */
export async function openFleet({ style, lab }: FleetOptions, stack: AsyncDisposable[]): Promise<Fleet> {
  const start = (file: URL, side: 'a' | 'b'): Peer => {
    const peer = lab === undefined ? startPeer(file) : startPeer(file, (command) => lab.command(side, command))
    stack.push(peer)
    return peer
  }
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-bench-'))
  // The directory is removed last, when the nodes have ended.
  stack.unshift({ [Symbol.asyncDispose]: () => rm(directory, { recursive: true, force: true }) })
  const nodes = { a: start(NODE, 'a'), b: start(NODE, 'b') }
  const client = start(CLIENT, 'a')
  const open = (side: 'a' | 'b'): Promise<OpenedNode> => {
    const argument: OpenNode = { id: side, host: lab?.address(side) ?? LOOPBACK, style, directory }
    return nodes[side].ask<OpenedNode>({ method: 'open', argument })
  }
  const opened = { a: await open('a'), b: await open('b') }
  await client.ask({ method: 'connect', argument: { style, doors: [opened.a.door, opened.b.door] } satisfies ClientConnect })
  return {
    a: fleetNode(nodes.a, opened.a.address),
    b: fleetNode(nodes.b, opened.b.address),
    async watched(workload, move) {
      await client.ask({ method: 'watch', argument: { workload } })
      const moved = await move()
      return { moved, seen: await client.ask<ClientReport>({ method: 'report' }) }
    },
  }
}

function fleetNode(peer: Peer, address: Address): FleetNode {
  return {
    pid: peer.pid,
    address,
    run: (workload, options) => peer.ask({ method: 'run', argument: { workload, options } satisfies OnWorkload }),
    move: (argument) => peer.ask<MoveReport>({ method: 'move', argument }),
    check: (workload, options) => peer.ask({ method: 'check', argument: { workload, options } satisfies OnWorkload }),
    end: (workload) => peer.ask({ method: 'end', argument: { workload } }),
  }
}
