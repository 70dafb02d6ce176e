import { join } from 'node:path'
import { expect } from 'vitest'
import { loadWorkload, simulation } from '../src/entries/samples.ts'
import { type DwcpNode, type MigrationReport, type NodeOptions, startNode } from '../src/index.ts'
import { createCluster } from './cluster.ts'

/** A memory of 16 MiB, a sixteenth of which changes all the time. */
const memory = { pages: 4096, changingPages: 256, pagesPerSecond: 1000, seed: 7 }
const CHECK_PAGES = 256
const DAY_MS = 86_400_000

let sequence = 0
const ask = async (node: DwcpNode, payload: Uint8Array) => {
  const workload = node.workload('w')
  if (workload === undefined) throw new Error(`w is not on ${node.id}`)
  return simulation.decode(await workload.request({ client: 'test', sequence: ++sequence, payload }))
}

export async function checked(node: DwcpNode): Promise<void> {
  for (let first = 0; first < memory.pages; first += CHECK_PAGES) {
    const { checksum, written } = await ask(node, simulation.check(first, CHECK_PAGES))
    expect(checksum).toBe(simulation.expectedChecksum(memory, first, CHECK_PAGES, written))
  }
}

/** Runs the program `w`, and waits until it has filled its memory. */
export async function runFilled(node: DwcpNode): Promise<void> {
  await node.run(await loadWorkload('simulation'), { id: 'w' })
  await ask(node, simulation.configure(memory))
  await expect.poll(async () => (await ask(node, simulation.status())).filled, { timeout: 20_000, interval: 5 }).toBe(memory.pages)
}

/** Returns the options of two nodes on a fast link. */
export async function fastPair(security: 'tls' | 'plaintext'): Promise<readonly [NodeOptions, NodeOptions]> {
  const [op, other] = await createCluster(DAY_MS, 'b')
  if (op === undefined || other === undefined) throw new Error('there are two of them')
  const optionsOf = ({ home, identity, trust }: typeof op): NodeOptions => ({
    id: identity.nodeId,
    dataDirectory: join(home, 'node'),
    mode: 'datacenter',
    ...(security === 'tls' ? { tls: identity, trust } : { plaintext: true }),
  })
  return [optionsOf(op), optionsOf(other)]
}

/** Moves a program from one node to another, back, and there again. Every page is checked after each migration. */
export async function thereAndBack(security: 'tls' | 'plaintext'): Promise<readonly MigrationReport[]> {
  const [first, second] = await fastPair(security)
  await using a = await startNode(first)
  await using b = await startNode(second)
  await runFilled(a)
  const reports: MigrationReport[] = []
  for (const [from, to] of [
    [a, b],
    [b, a],
    [a, b],
  ] as const) {
    reports.push(await from.migrate('w', to.address, { exceedDowntime: true }))
    await checked(to)
  }
  return reports
}
