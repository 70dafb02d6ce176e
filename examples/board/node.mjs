// The node that runs the board. It does the same at each start: a durable workload that exists already goes on.

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { startNode } from '@dwcp/core'

const [directory, port] = process.argv.slice(2)
process.on('disconnect', () => process.exit())

const node = await startNode({ id: 'a', dataDirectory: join(directory, 'node'), listen: { port: Number(port) }, plaintext: true })
await node.run(await readFile(join(directory, 'board.wasm')), { id: 'board', durable: true })
process.send('running')
