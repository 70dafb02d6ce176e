import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { startNode, type WasmWorkload } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'
import type { MoveStyle, SuiteNode } from './node-messages.js'

/**
 * Starts a node of @dwcp/core, which measures the link and chooses the encoding by it. The style `v1` uses 16 plain streams, changed 4 KiB
 * blocks and zstd.
 */
export async function openCoreNode(
  id: string,
  host: string,
  style: Exclude<MoveStyle, 'stop-and-copy'>,
  directory: string,
): Promise<SuiteNode> {
  const flags = join(directory, `${id}-flags.json`)
  await writeFile(flags, JSON.stringify({ forceV1Mode: style === 'v1' }))
  const node = await startNode({
    id,
    dataDirectory: join(directory, id),
    listen: { host, port: 0 },
    flags,
    encodingChoice: style === 'v3 profile' ? 'profile' : 'learned',
    plaintext: 'trusted-network',
    // Nodes store no baselines, because writing them after a migration would slow down the next contender.
    baselineStoreBytes: 0,
  })
  let sequence = 0
  const here = (workload: string): WasmWorkload => {
    const found = node.workload(workload)
    if (found === undefined) throw new Error(`${workload} does not run on ${id}`)
    return found
  }
  return {
    address: node.address,
    door: node.address,
    async run(workload) {
      await node.run(await loadWorkload('simulation'), { id: workload, seed: 1 })
    },
    request: async (workload, payload) => here(workload).request({ client: `inside-${id}`, sequence: ++sequence, payload }),
    async move({ downtimeMs = 100, to, workload }) {
      // The workload moves even if the link cannot keep the downtime budget, because the suite measures the real downtime.
      const { rounds, ...report } = await node.migrate(workload, to, { downtimeMs, exceedDowntime: true })
      return { ...report, rounds: rounds.length }
    },
    end: (workload) => node.end(workload),
  }
}
