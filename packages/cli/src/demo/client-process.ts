import { once } from 'node:events'
import { finished, type Readable, type Writable } from 'node:stream'
import { type ControlArguments, type ControlHandler, serveControl } from '@dwcp/base'
import { connectClient, type WorkloadClient } from '@dwcp/core'
import type { BundledProgram } from '../commands/program-source.js'
import { hasFields } from '../connection/call.js'
import { cliError } from '../errors.js'
import { createDemoClient, type DemoClient } from './demo-client.js'
import { Tally } from './tally.js'
import {
  createChainTester,
  createLedgerTester,
  createMemoryTester,
  createRoomTester,
  type MemoryShape,
  type OnProgress,
  type WorkloadTester,
} from './testers.js'

export interface ClientOrder {
  readonly id: string
  readonly program: BundledProgram | 'room'
  readonly memory: MemoryShape
  readonly ledgerBytes: number
}

/** How often the client reports the number of answers. */
const WATCH_MS = 100

/**
 * Runs the demo's client. It has a process of its own, so that the nodes and the display do not disturb its measurements. It is controlled
 * over these streams, and ends when the demo does.
 */
export async function runClientProcess(stream: { readonly input: Readable; readonly output: Writable }): Promise<void> {
  const clients = new Map<string, DemoClient>()
  const connections: WorkloadClient[] = []
  const demoEnded = new AbortController()
  const found = ({ workload }: ControlArguments): DemoClient => {
    const client = typeof workload === 'string' ? clients.get(workload) : undefined
    if (client === undefined) throw cliError('ERR_CLI_CONTROL', `the client does not talk to ${String(workload)}`)
    return client
  }
  const handlers: Readonly<Record<string, ControlHandler>> = {
    async begin(args, { emit }) {
      const { nodes, plaintext, order } = args
      if (
        !isNodes(nodes) ||
        !hasFields<ClientOrder>(order, 'id', 'program', 'memory', 'ledgerBytes') ||
        (plaintext !== false && plaintext !== 'trusted-network')
      ) {
        throw cliError('ERR_CLI_CONTROL', 'begin takes { nodes, plaintext, order }')
      }
      // Each workload gets one request at a time and has a connection of its own.
      const connection = await connectClient({ nodes, plaintext })
      connections.push(connection)
      const client = createDemoClient(connection, order.id, testerFor(order), demoEnded.signal)
      clients.set(order.id, client)
      await client.begin(throttleProgress(emit))
    },
    async watch(_args, { emit, signal }) {
      const report = (): void => emit({ answered: [...clients.values()].reduce((sum, { answered }) => sum + answered, 0) })
      const timer = setInterval(report, WATCH_MS)
      if (!signal.aborted) await once(signal, 'abort')
      clearInterval(timer)
    },
    async settle(args) {
      const { answers, maxMs } = args
      await found(args).settle(Number(answers), Number(maxMs))
    },
    turn: async (args) => found(args).turn(),
    verify: (args, { emit }) => found(args).verify(throttleProgress(emit)),
    end: async () => Tally.together(await Promise.all([...clients.values()].map((client) => client.end()))),
  }
  // `serveControl` waits for open operations, so their requests must be aborted first: the nodes end with the demo and never answer.
  finished(stream.input, { writable: false }, () => demoEnded.abort(cliError('ERR_CLI_INTERRUPTED', 'the demo has ended')))
  await serveControl(stream, handlers)
  for (const connection of connections) await connection.close()
}

function testerFor({ program, memory, ledgerBytes }: ClientOrder): WorkloadTester {
  if (program === 'room') return createRoomTester()
  if (program === 'hash-chain') return createChainTester()
  return program === 'kv' ? createLedgerTester(ledgerBytes) : createMemoryTester(memory)
}

function throttleProgress(emit: (event: object) => void): OnProgress {
  let lastMs = 0
  return (done, of) => {
    const nowMs = performance.now()
    if (nowMs - lastMs < WATCH_MS && done < of) return
    lastMs = nowMs
    emit({ done, of })
  }
}

function isNodes(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'string')
}
