// The node that runs the board. It does the same at each start: a durable workload that exists already goes on.

import { join } from 'node:path'
import { startNode } from '@dwcp/core'
import { buildProgram } from '@dwcp/core/program'

const [directory, port] = process.argv.slice(2)
process.on('disconnect', () => process.exit())

const node = await startNode({ id: 'a', dataDirectory: join(directory, 'node'), listen: { port: Number(port) } })
const module = await buildProgram(new URL('board.ts', import.meta.url))
await node.run(module, { id: 'board', durable: true, env: { TITLE: 'A board that outlives its node' } }).catch((error) => {
  if (error.code !== 'ERR_CORE_OTHER_PROGRAM') throw error
  return node.upgrade('board', module)
})
console.log(`The node runs. Press Enter to kill it, or try: kill -9 ${process.pid}`)
process.send('running')
