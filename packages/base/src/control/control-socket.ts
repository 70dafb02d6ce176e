import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { createServer, type Socket } from 'node:net'
import { resolve } from 'node:path'
import { controlPath, listenPrivately } from '../system/private-socket.js'
import { type ControlHandlers, type ServeOptions, serveControl } from './serve-control.js'

export interface ControlSocketOptions extends ServeOptions {
  /** @defaultValue 16 */
  readonly maxCallers?: number
}

/**
 * Listens in `directory` for callers of this user. A socket that is there is replaced, so lock the directory first.
 *
 * @throws RangeError if the directory's path is too long for a socket.
 */
export async function openControlSocket(
  directory: string,
  handlers: ControlHandlers,
  options: ControlSocketOptions = {},
): Promise<AsyncDisposable> {
  const callers = new Set<Socket>()
  const serving = new Set<Promise<void>>()
  // A caller may end its side after the last request and still wait for the answers.
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    callers.add(socket)
    // After a connection error the socket is destroyed. That ends the reading and cancels the caller's operations.
    socket.on('error', () => socket.destroy())
    socket.on('close', () => callers.delete(socket))
  })
  server.maxConnections = options.maxCallers ?? 16
  const path = resolve(controlPath(directory))
  await listenPrivately(server, directory, (socket) => {
    const finished = serveControl({ input: socket, output: socket }, handlers, options).finally(() => {
      serving.delete(finished)
      socket.destroy()
    })
    serving.add(finished)
  })
  return {
    async [Symbol.asyncDispose]() {
      const closed = once(server, 'close')
      server.close()
      for (const socket of callers) socket.destroy()
      await Promise.all([closed, ...serving, rm(path, { force: true })])
    },
  }
}
