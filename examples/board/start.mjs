// A board on which everybody paints. This web server keeps no state: it is a client, and waits by itself while the node is down.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { connectClient } from '@dwcp/core'
import { serveProgram } from '@dwcp/gateway'

const { values: flags } = parseArgs({
  options: {
    dir: { type: 'string', default: join(import.meta.dirname, 'data') },
    port: { type: 'string', default: '0' },
    'node-port': { type: 'string', default: '7420' },
  },
})

let node

/** Starts the node, and starts it again when it is killed, as systemd would. */
function superviseNode() {
  node = fork(join(import.meta.dirname, 'node.mjs'), [flags.dir, flags['node-port']])
  return node.once('exit', (code) => (code === null ? superviseNode() : process.exit(code)))
}

await once(superviseNode(), 'message')
const client = await connectClient({ nodes: [`127.0.0.1:${flags['node-port']}`] })
const listen = { port: Number(flags.port) }
const { url } = await serveProgram(client, 'board', { listen, sockets: { method: 'join' }, objects: 'admit' })
process.stdin.on('data', () => node.kill('SIGKILL'))
console.log(`Open ${url} in two windows. Ctrl-C stops the board; it stays in ${flags.dir}`)
