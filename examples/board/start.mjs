// A board on which everybody paints. This web server keeps no state: it is a client of the durable workload in node.mjs.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { connectClient } from '@dwcp/core'
import asc from 'assemblyscript/asc'

const here = import.meta.dirname
const { values: flags } = parseArgs({
  options: {
    dir: { type: 'string', default: join(here, 'data') },
    port: { type: 'string', default: '0' },
    'node-port': { type: 'string', default: '7420' },
  },
})

const compile = ['assembly/board.ts', '--baseDir', here, '--runtime', 'stub', '--use', 'abort=', '-o', resolve(flags.dir, 'board.wasm')]
const { error } = await asc.main(compile, { stderr: process.stderr })
if (error) throw error

const client = await connectClient({ nodes: [`127.0.0.1:${flags['node-port']}`], plaintext: true })
const pages = new Set()
let node
superviseNode()
await once(node, 'message')

const server = createServer((request, response) => {
  serve(request, response).catch((failure) => {
    console.error(failure.message)
    response.destroy()
  })
})
await once(server.listen(Number(flags.port), '127.0.0.1'), 'listening')
console.log(`Open http://127.0.0.1:${server.address().port}/ in two windows. Ctrl-C stops the board; it stays in ${flags.dir}`)

/** Starts the node, and starts it again when it is killed, as systemd would. */
function superviseNode() {
  node = fork(join(here, 'node.mjs'), [flags.dir, flags['node-port']])
  node.once('message', () => {
    console.log(`The node runs. Try: kill -9 ${node.pid}`)
    ask(Uint8Array.of()).catch(console.error)
  })
  node.once('exit', (code) => {
    if (code !== null) process.exit(code)
    tellPages({ isDown: true })
    superviseNode()
  })
}

async function serve({ method, url }, response) {
  const stroke = /^\/cells\/(\d{1,3})\/(\d)$/.exec(url)
  if (method === 'GET' && url === '/') {
    response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(await readFile(join(here, 'index.html')))
  } else if (method === 'GET' && url === '/events') {
    pages.add(response.writeHead(200, { 'content-type': 'text/event-stream' }))
    response.on('close', () => pages.delete(response))
    await ask(Uint8Array.of())
  } else if (method === 'PUT' && stroke) {
    const [, cell, colour] = stroke.map(Number)
    await ask(Uint8Array.of(cell & 255, cell >> 8, colour))
    response.writeHead(204).end()
  } else if (method === 'DELETE' && url === '/node') {
    node.kill('SIGKILL')
    response.writeHead(204).end()
  } else response.writeHead(404).end()
}

/** Sends a request, and shows the answer on all pages. While the node is down, the client waits and repeats the request by itself. */
async function ask(request) {
  const board = Buffer.from((await client.request('board', request)).payload)
  tellPages({ pid: node.pid, strokes: board.readUInt32LE(0), cells: [...board.subarray(4)] })
}

function tellPages(news) {
  for (const page of pages) page.write(`data: ${JSON.stringify(news)}\n\n`)
}
