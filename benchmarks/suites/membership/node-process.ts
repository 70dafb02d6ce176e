/** Runs some whole nodes with their defaults. It reads an order as one line, and prints a line for each change. */
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { startNode } from '@dwcp/core'
import type { Order } from './member-process.js'

const host = '127.0.0.1'
const LOOK_MS = 100

const [folder = ''] = process.argv.slice(2)
const input = createInterface({ input: process.stdin }).on('close', () => process.exit(0))
const { members, seed }: Order = JSON.parse(String(await once(input, 'line')))
for (const { id, port, tls } of members) {
  const dataDirectory = join(folder, `${process.pid}-${id}`)
  const node = await startNode({ id, dataDirectory, tls, listen: { host, port }, join: [{ host, port: seed.port }] })
  const states = new Map<string, string>()
  setInterval(() => {
    for (const other of node.fleet.nodes()) {
      if (states.get(other.id) !== other.state) console.log(other.state, id, other.id)
      states.set(other.id, other.state)
    }
  }, LOOK_MS)
}
console.log('started')
