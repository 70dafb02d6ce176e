// Three nodes with identities form a group. When the owner of a durable class is killed, its keeper goes on, and the store keeps its keys.
import assert from 'node:assert/strict'
import { enroll, foundCluster, installBundle, openIdentity } from '@dwcp/core/security'
import { DWCP, run, start } from './processes.mjs'

const identityOf = (nodeId) => `group/identity-${nodeId}`
const startNode = (id, ...words) =>
  start(DWCP, ...words, '--identity', identityOf(id), '--dir', `group/${id}`, '--listen', '127.0.0.1:0', '--group', 'a,b,c')
const on = (id, ...words) => run(DWCP, ...words, '--dir', `group/${id}`)

await foundCluster(identityOf('a'), { cluster: 'lab', nodeId: 'a' })
for (const nodeId of ['b', 'c']) {
  const request = await (await openIdentity(identityOf(nodeId), { nodeId })).request()
  await installBundle(identityOf(nodeId), (await enroll(identityOf('a'), request, {})).bundle)
}
const b = startNode('b', 'node')
const [, seed] = await b.prints(/listens on (\S+),/)
const c = startNode('c', 'node', '--join', seed)
const a = startNode('a', 'run', 'counter.wasm', '--durable', '--wait-for-copies', '--join', seed)
await Promise.all([a.prints(/counter runs here/), c.prints(/listens on/)])

await on('a', 'kv', 'put', 'colour', 'red')
assert.equal(await on('a', 'call', 'counter', 'add', '2', '--timeout', '5m'), '2\n')
await a.kill()
await Promise.any([b, c].map((node) => node.prints(/counter runs here/)))
assert.equal(await on('b', 'call', 'counter', 'add', '3', '--timeout', '5m'), '5\n')
assert.equal(await on('c', 'kv', 'get', 'colour'), 'red\n')
// The command inherits the connection to the node, which on Windows is a named pipe.
assert.match(
  await run(DWCP, 'kv', 'lock', 'nightly', '--dir', 'group/c', '--', process.execPath, '-p', 'process.env.DWCP_LOCK_TOKEN'),
  /^\d+\n$/,
)
// A node only logs some refusals of the system, such as those to save the fleet's state.
for (const node of [a, b, c]) assert.doesNotMatch((await node.kill()).text, /\b(EPERM|EACCES|EBUSY)\b/)
console.log('a keeper has taken over, with TLS between the three')
