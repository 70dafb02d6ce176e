import { once } from 'node:events'
import { createServer, type Server, type Socket } from 'node:net'

/** How many of the newest frames a guest gets again when it speaks from a new place. */
const REPEATED_FRAMES = 64
const LENGTH_BYTES = 4

/**
 * Opens an Ethernet switch for QEMU's `-netdev stream`, with one uplink and any number of ports for one guest. Frames from the uplink go to
 * the port that spoke last. Those that the former port may have missed are repeated, so that nobody waits for TCP to do that.
 */
export async function openGuestSwitch(uplinkPath: string, portPath: string): Promise<Disposable> {
  const sockets = new Set<Socket>()
  const recent: Buffer[] = []
  let uplink: Socket | undefined
  let current: Socket | undefined
  const listen = (path: string, onConnection: (socket: Socket) => void): Server =>
    createServer((socket) => {
      sockets.add(socket)
      // A QEMU may end at any time, which is nothing but a cable that was pulled.
      socket.on('error', () => undefined).on('close', () => sockets.delete(socket))
      onConnection(socket)
    }).listen(path)
  const servers = [
    listen(uplinkPath, (socket) => {
      uplink = socket
      readFrames(socket, (frame) => {
        if (recent.push(frame) > REPEATED_FRAMES) recent.shift()
        current?.write(frame)
      })
    }),
    listen(portPath, (socket) => {
      if (current === undefined || current.destroyed) current = socket
      readFrames(socket, (frame) => {
        if (current !== socket) for (const missed of recent) socket.write(missed)
        current = socket
        uplink?.write(frame)
      })
    }),
  ]
  await Promise.all(servers.map((server) => once(server, 'listening')))
  return {
    [Symbol.dispose]() {
      for (const server of servers) server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}

/** Calls `onFrame` with each frame, including the length before it. */
function readFrames(socket: Socket, onFrame: (frame: Buffer) => void): void {
  let bytes = Buffer.alloc(0)
  socket.on('data', (more: Buffer) => {
    bytes = Buffer.concat([bytes, more])
    while (bytes.length >= LENGTH_BYTES && bytes.length >= LENGTH_BYTES + bytes.readUInt32BE()) {
      const end = LENGTH_BYTES + bytes.readUInt32BE()
      onFrame(bytes.subarray(0, end))
      bytes = bytes.subarray(end)
    }
  })
}
