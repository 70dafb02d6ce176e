// Usage: rdma-migration.mjs HOST BYTES. Moves a store with that many random bytes over RDMA, and reads all of them back.
// It needs a device with that address: scripts/verbs/suite.sh runs it in a guest kernel, and watches the device's counter.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { connectClient, formatAddress, startNode } from '@dwcp/core'
import { kv, loadWorkload } from '@dwcp/core/samples'

const VALUE_BYTES = 32_768
const plaintext = 'trusted-network'
const [host, bytes] = process.argv.slice(2)
const directory = await mkdtemp(join(tmpdir(), 'dwcp-rdma-'))
// With a given class, nobody probes the link, so the device counts only the workloads.
const start = (id) =>
  startNode({ id, dataDirectory: join(directory, id), listen: { host }, plaintext, carriers: ['rdma'], mode: 'datacenter' })
const a = await start('a')
const b = await start('b')
const links = () => [...a.links(), ...b.links()].filter(({ peer }) => peer === 'a' || peer === 'b')
const module = await loadWorkload('kv')

// A session asks for RDMA at its first object, and uses TCP until it has it.
await a.run(module, { id: 'first' })
await a.migrate('first', b.address)
for (let turn = 0; turn < 200 && links().some(({ carrier }) => carrier !== 'rdma'); turn += 1) await setTimeout(100)

await a.run(module, { id: 'store' })
const client = await connectClient({ nodes: [a, b].map(({ address }) => formatAddress(address)), plaintext })
const values = Array.from({ length: Number(bytes) / VALUE_BYTES }, () => randomBytes(VALUE_BYTES))
for (const [key, value] of values.entries()) await client.request('store', kv.put(String(key), value))
const { wireBytes } = await a.migrate('store', b.address)

assert.deepEqual(
  links().map(({ peer, carrier, carrierProblems }) => ({ peer, carrier, carrierProblems })),
  ['b', 'a'].map((peer) => ({ peer, carrier: 'rdma', carrierProblems: {} })),
)
for (const [key, value] of values.entries()) {
  const { node, payload } = await client.request('store', kv.get(String(key)))
  assert.equal(node, 'b')
  assert.ok(value.equals(kv.decode(payload).value), `the value of ${key} has changed`)
}
console.log(`the store has moved in ${wireBytes} bytes, and its ${values.length} values are intact`)
console.log(`both nodes together pin ${/VmPin:\s*(.*)/.exec(await readFile('/proc/self/status', 'utf8'))?.[1]}`)
for (const each of [client, a, b]) await each.close()
await rm(directory, { recursive: true })
