import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'

/** Ports that forward to those of nodes. */
export interface Wires {
  readonly ports: ReadonlyMap<string, number>
  /** Drops all bytes from now on. No connection is closed, as when a cable is pulled. */
  cut(): void
  close(): void
}

let nextPort = randomInt(10_000, 19_000)

/** Finds a free port below those that the kernel hands out, so that no connection takes it while its node is down. */
export async function quietPort(): Promise<number> {
  const port = nextPort++
  const server = createServer().listen(port, '127.0.0.1')
  const isFree = await once(server, 'listening').then(
    () => true,
    () => false,
  )
  if (!isFree) return quietPort()
  await once(server.close(), 'close')
  return port
}

export async function openWires(targets: ReadonlyMap<string, number>): Promise<Wires> {
  const ports = new Map<string, number>()
  const servers: Server[] = []
  let isCut = false
  const forward = (from: Socket, to: Socket): void => {
    from.setNoDelay().unref()
    from.on('data', (bytes) => isCut || to.write(bytes))
    from.on('error', () => undefined).on('close', () => isCut || to.destroy())
  }
  for (const [name, target] of targets) {
    const server = createServer((near) => {
      const far = connect(target, '127.0.0.1')
      forward(near, far)
      forward(far, near)
    })
    servers.push(server)
    ports.set(name, await quietPort())
    await once(server.listen(ports.get(name), '127.0.0.1'), 'listening')
  }
  return {
    ports,
    cut() {
      isCut = true
    },
    close() {
      for (const server of servers) server.close()
    },
  }
}
