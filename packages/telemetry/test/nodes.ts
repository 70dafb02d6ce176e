import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { onTestFinished, vi } from 'vitest'

/** Starts a node that closes when the test ends. */
export async function start(id: string, options: Partial<NodeOptions> = {}): Promise<DwcpNode> {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'dwcp-telemetry-'))
  const node = await startNode({ id, dataDirectory, plaintext: true, mode: 'datacenter', ...options })
  onTestFinished(async () => {
    await node.close()
    await rm(dataDirectory, { recursive: true })
  })
  return node
}

export async function startPair(): Promise<readonly [DwcpNode, DwcpNode]> {
  const a = await start('a')
  const b = await start('b', { join: [a.address] })
  await vi.waitUntil(() => [a, b].every(({ fleet }) => fleet.nodes().length === 2), 30_000)
  return [a, b]
}
