// A host of the NAT lab's test: a server that tells each caller its address as the server sees it, and a caller.
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { answerParent } from '../src/process.mjs'

const PORT = 7400
const server = createServer((socket) => socket.on('data', () => socket.write(socket.remoteAddress)).on('error', () => undefined))
await once(server.listen(PORT, '0.0.0.0'), 'listening')
let socket

const again = () => {
  socket.write('?')
  return Promise.race([once(socket, 'data').then(String, () => 'no answer'), delay(2000, 'no answer')])
}

answerParent({
  again,
  call(host) {
    socket = connect(PORT, host).on('error', () => undefined)
    return again()
  },
})
