import { connect, createServer, type Socket } from 'node:net'

/** Forwards connections to a listener, counts the bytes in both directions, and can cut all connections. */
export interface Relay extends AsyncDisposable {
  readonly port: number
  readonly passedBytes: number
  cut(): void
  /** While this is set, new connections are cut too. */
  isDown: boolean
  /** May change each piece before it is forwarded. */
  tamper?: (piece: Buffer) => void
}

/** @param onPassed - Called after each forwarded piece. */
export async function openRelay(targetPort: number, onPassed: () => void): Promise<Relay> {
  const sockets = new Set<Socket>()
  let passedBytes = 0
  const server = createServer((client) => {
    if (relay.isDown) return void client.destroy()
    const target = connect(targetPort, '127.0.0.1')
    for (const [from, to] of [
      [client, target],
      [target, client],
    ] as const) {
      sockets.add(from)
      from.on('error', () => undefined)
      from.on('close', () => {
        sockets.delete(from)
        to.destroy()
      })
      from.on('data', (bytes: Buffer) => {
        passedBytes += bytes.length
        relay.tamper?.(bytes)
        if (!to.write(bytes)) {
          from.pause()
          to.once('drain', () => from.resume())
        }
        onPassed()
      })
    }
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const bound = server.address()
  if (bound === null || typeof bound === 'string') throw new TypeError('the relay has no port')
  const cut = (): void => {
    for (const socket of sockets) socket.destroy()
  }
  const relay: Relay = {
    port: bound.port,
    get passedBytes() {
      return passedBytes
    },
    cut,
    isDown: false,
    async [Symbol.asyncDispose]() {
      cut()
      await new Promise((resolve) => server.close(resolve))
    },
  }
  return relay
}
