// The node that runs the board. It does the same at each start: a durable workload that exists already goes on.

import { join } from 'node:path'
import { startNode } from '@dwcp/core'
import { buildProgram } from '@dwcp/core/program'

const [directory, port] = process.argv.slice(2)
process.on('disconnect', () => process.exit())

// An effect whose node dies is carried out again, so the next process must know that it is not meant.
const effects = { crash: (pid) => pid === process.pid && process.kill(pid, 'SIGKILL') }
const node = await startNode({ id: 'a', dataDirectory: join(directory, 'node'), listen: { port: Number(port) }, plaintext: true, effects })
await node.run(await buildProgram(new URL('board.ts', import.meta.url)), { id: 'board', durable: true })
await node.program('board').runsAs(process.pid)
console.log(`The node runs. Try: kill -9 ${process.pid}`)
process.send('running')
