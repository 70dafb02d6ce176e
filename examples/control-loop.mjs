// A control loop of your own needs only @dwcp/core. This one runs a worker for each key under workers/ in the group's store.

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startNode } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'

const program = await loadWorkload('kv')
const workersOf = (grants) => grants.filter(({ workload, ended }) => workload.startsWith('workers/') && ended === undefined)

/** Each node runs this. Only the winner of the election acts, and another one goes on if it fails. */
async function orchestrate(node, stop) {
  const kv = await node.kv
  const lead = await kv.elect('orchestrator', node.id, { ttlMs: 5000, signal: stop })
  try {
    while (!stop.aborted && !lead.signal.aborted) {
      const wanted = (await kv.range({ prefix: 'workers/' })).entries.map(({ key }) => key)
      // The group's log says what exists. A silent node may still run its workloads, so silence is no reason to start one.
      const existing = workersOf(await node.ownership.grants())
      for (const id of wanted.filter((name) => !existing.some(({ workload }) => workload === name)))
        await node.run(program, { id, on: 'auto', durable: true })
      // With its epoch, an order that arrives late cannot end a later workload of the same name.
      for (const { workload, epoch } of existing.filter((grant) => !wanted.includes(grant.workload)))
        await node.operations.call('end', { workload, epoch })
      await sleep(100)
    }
  } finally {
    await lead.release()
  }
}

const directory = await mkdtemp(join(tmpdir(), 'dwcp-example-'))
const stop = new AbortController()
const nodes = []
for (const id of ['a', 'b']) {
  const peers = Object.fromEntries(nodes.map((node) => [node.id, node.address]))
  nodes.push(await startNode({ id, peers, group: { members: ['a', 'b'] }, dataDirectory: join(directory, id) }))
}
const loops = nodes.map(async (node) => {
  while (!stop.signal.aborted) await orchestrate(node, stop.signal).catch(() => sleep(100))
})

async function waitFor(count) {
  const running = () => nodes[0].fleet.workloads().map(({ id, node }) => `${id} on ${node}`)
  while (running().length !== count) await sleep(20)
  console.log(running().join(', '))
}

const kv = await nodes[0].kv
await Promise.all(['ann', 'bob'].map((name) => kv.put(`workers/${name}`, '')))
await waitFor(2)
await kv.delete('workers/ann')
await waitFor(1)
stop.abort()
await Promise.all(loops)
for (const node of nodes) await node.close()
await rm(directory, { recursive: true })
