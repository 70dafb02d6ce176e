import { once } from 'node:events'
import { chmod, mkdtemp, rename, rm } from 'node:fs/promises'
import { createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { type ControlHandlers, type ServeOptions, serveControl } from './serve-control.js'

export interface ControlSocketOptions extends ServeOptions {
  /** @defaultValue 16 */
  readonly maxCallers?: number
}

/** The kernel's `sun_path` has 108 bytes including the final zero. */
const MAX_PATH_BYTES = 107

export function controlPath(directory: string): string {
  return join(directory, 'control.sock')
}

/**
 * Listens in `directory` for callers of this user. The socket has mode 0600 whatever the umask is. A socket that is there is replaced,
 * so lock the directory first.
 *
 * @throws RangeError if the directory's path is too long for a socket.
 */
export async function openControlSocket(
  directory: string,
  handlers: ControlHandlers,
  options: ControlSocketOptions = {},
): Promise<AsyncDisposable> {
  const path = controlPath(directory)
  if (Buffer.byteLength(path) > MAX_PATH_BYTES) {
    throw new RangeError(`${path} is longer than the ${MAX_PATH_BYTES} bytes of a socket's path: choose a shorter directory`)
  }
  const callers = new Set<Socket>()
  const serving = new Set<Promise<void>>()
  // A caller may end its side after the last request and still wait for the answers.
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    callers.add(socket)
    // After a connection error the socket is destroyed. That ends the reading and cancels the caller's operations.
    socket.on('error', () => socket.destroy())
    const finished = serveControl({ input: socket, output: socket }, handlers, options).finally(() => {
      callers.delete(socket)
      serving.delete(finished)
      socket.destroy()
    })
    serving.add(finished)
  })
  server.maxConnections = options.maxCallers ?? 16
  await listenPrivately(server, directory)
  return {
    async [Symbol.asyncDispose]() {
      const closed = once(server, 'close')
      server.close()
      for (const socket of callers) socket.destroy()
      await Promise.all([closed, ...serving, rm(path, { force: true })])
    },
  }
}

/**
 * The socket is made in a private folder and then moved, so nobody can connect before it has its mode. Changing the umask would affect the
 * files of an application, and is not possible in a worker.
 */
async function listenPrivately(server: Server, directory: string): Promise<void> {
  const folder = await mkdtemp(join(directory, '.c'))
  try {
    const draft = join(folder, 's')
    await once(server.listen(draft), 'listening')
    await chmod(draft, 0o600)
    await rename(draft, controlPath(directory))
  } catch (error) {
    server.close()
    throw error
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
