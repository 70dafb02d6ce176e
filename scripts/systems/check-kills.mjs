// Kills the node of a durable class again and again, while one client counts with it. Each answer must be one more than the last, so that
// no call is lost and none is carried out twice.
import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { connectClient } from '@dwcp/core'
import { DWCP, start } from './processes.mjs'

const KILLS = 20
/** It is below the ports that systems give to outgoing connections, so none of those takes it between two starts. */
const ADDRESS = '127.0.0.1:17400'

const startNode = () => start(DWCP, 'run', 'counter.wasm', '--durable', '--node-id', 'a', '--dir', 'kills', '--listen', ADDRESS)

let node = startNode()
await node.prints(/counter runs here/)
const client = await connectClient({ nodes: [ADDRESS] })
const counter = client.program('counter', { timeoutMs: Number.POSITIVE_INFINITY })
let count = 0
const countOnce = async () => assert.equal(await counter.add(1), ++count)

for (let kill = 0; kill < KILLS; kill++) {
  let isRestarted = false
  const counting = (async () => {
    // The last call is answered by the new process.
    for (let isLast = false; !isLast; await countOnce()) isLast = isRestarted
  })()
  // The kills hit different moments of a call.
  await setTimeout(20 + 7 * kill)
  await node.kill()
  node = startNode()
  await node.prints(/counter runs here/)
  isRestarted = true
  await counting
}
await client.close()
await node.kill()
console.log(`${KILLS} kills, ${count} calls, none lost and none doubled`)
