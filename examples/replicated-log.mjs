// Three nodes keep one log between them, and in it one key-value store: what one of them writes, all of them have.

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { formatAddress, startNode } from '@dwcp/core'

const directory = await mkdtemp(join(tmpdir(), 'dwcp-example-'))
const group = { members: ['a', 'b', 'c'] }
const start = (id, peers) => startNode({ id, peers, group, dataDirectory: join(directory, id) })

// Each is told where those before it listen.
const a = await start('a', {})
const b = await start('b', { a: formatAddress(a.address) })
const c = await start('c', { a: formatAddress(a.address), b: formatAddress(b.address) })
const [atA, atB, atC] = await Promise.all([a.kv, b.kv, c.kv])

// Resolves once a majority has it on disk.
const { revision } = await atA.put('greeting', 'hello')
const { value } = await atB.get('greeting')
const greeting = new TextDecoder().decode(value)
if (greeting !== 'hello') throw new Error(`b reads "${greeting}"`)
console.log(`b reads "${greeting}"`)

for await (const { changes } of atC.watch('greeting', { from: revision })) {
  console.log(`c sees a change of "${changes[0].key}"`)
  break
}

// One node at a time has it; whoever dies loses it after `ttlMs`.
const lock = await atB.lock('printer', { ttlMs: 10_000 })
console.log(`b has the printer, with token ${lock.token}`)
await lock.release()

for (const node of [a, b, c]) await node.close()
await rm(directory, { recursive: true })
