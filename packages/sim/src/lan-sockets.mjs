// Runs on the switch of the LAN lab, whose network its parent cannot reach. It makes a UDP socket there, or forwards a server's connections.
import { createSocket } from 'node:dgram'
import { connect } from 'node:net'

process.once('message', ({ host, port, type }, server) => {
  if (type !== undefined) {
    const socket = createSocket(type)
    return void socket.bind(() => process.send('bound', socket, () => process.exit()))
  }
  server.on('connection', (outer) => {
    const inner = connect({ host, port, noDelay: true })
    outer.setNoDelay().pipe(inner).pipe(outer)
    inner.on('error', () => outer.destroy())
    outer.on('error', () => undefined).on('close', () => inner.destroy())
  })
  process.send('forwarding')
})
