import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, open, rm } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { onAbort } from '@dwcp/base'
import { machineError } from '../errors.js'
import { NbdClient } from '../qemu/stream/nbd-client.js'
import { reusedBuffers } from '../qemu/stream/socket-reader.js'

/** A connection to an image that no QEMU has open. Disposal waits until the image is closed. */
export interface ServedImage extends AsyncDisposable {
  readonly client: NbdClient
  /** A connection with the context `base:allocation`. A writer's client has that itself. */
  readonly allocation: NbdClient
  /** The connections for a pipe, if they were asked for. A flush of the client covers their writes too. */
  readonly sockets: readonly Socket[] | undefined
}

/** The context that says in which image of a chain a part lies, counted from 1. */
export const DEPTH = 'qemu:allocation-depth'
const POLL_MS = 4

/**
 * Has qemu-nbd serve an image to this process. It ends with its connections, so also with this process. A reader takes no lock, and
 * therefore keeps no machine from starting.
 */
export async function serveImage(
  filename: string,
  access: 'read' | 'write',
  { format = 'qcow2', signal, threads }: { readonly threads: number; readonly signal: AbortSignal; readonly format?: string },
): Promise<ServedImage> {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-nbd-'))
  // The path of a socket may have only 107 bytes, so both sides reach the folder through a descriptor.
  await using directory = await open(folder, 'r')
  await using _removed = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }) }
  const image = { driver: format, file: { driver: 'file', filename }, ...(access === 'read' && { 'force-share': true }) }
  const mode = access === 'read' ? ['--read-only', '--allocation-depth'] : ['--discard=unmap']
  const child = spawn(
    'qemu-nbd',
    [...mode, `--shared=${2 + threads}`, '--socket=/proc/self/fd/3/nbd.sock', `json:${JSON.stringify(image)}`],
    {
      stdio: ['ignore', 'ignore', 'pipe', directory.fd],
    },
  )
  let complaint = ''
  child.stderr?.on('data', (text) => (complaint = (complaint + String(text)).slice(-1000)))
  await once(child, 'spawn').catch((error: unknown) => {
    throw machineError('ERR_MACHINE_HOST', 'qemu-nbd cannot be started (on Debian and Ubuntu: apt install qemu-utils)', error)
  })
  let hasEnded = false
  const ended = once(child, 'close').then(() => void (hasEnded = true))
  const dialed: Socket[] = []
  const dial = async (): Promise<Socket> => {
    // Only with `onread` does a pause stop the reading at once, which a pipe needs.
    const socket: Socket = connect({ path: `/proc/self/fd/${directory.fd}/nbd.sock`, onread: reusedBuffers(() => socket) })
    socket.on('error', () => undefined)
    await once(socket, 'connect')
    dialed.push(socket)
    if (signal.aborted) socket.destroy()
    // Its reader comes a moment later, and resumes it.
    return socket.pause()
  }
  const close = (): Promise<void> => {
    for (const socket of dialed) socket.destroy()
    return ended
  }
  const listener = onAbort(signal, () => void close())
  void ended.then(() => listener[Symbol.dispose]())
  try {
    while (!hasEnded) {
      const socket = await dial().catch(() => undefined)
      if (socket === undefined) {
        await sleep(POLL_MS, undefined, { signal })
        continue
      }
      const client = await NbdClient.open(socket, '', access === 'read' ? DEPTH : undefined)
      const allocation = access === 'read' ? await NbdClient.open(await dial(), '') : client
      const sockets = threads > 0 ? await NbdClient.openForPipe(dial, '', threads) : undefined
      return { client, allocation, sockets, [Symbol.asyncDispose]: close }
    }
    throw new Error('qemu-nbd has ended')
  } catch (error) {
    // A qemu-nbd that is still starting forgets the signal, and SIGKILL would leave the image's bitmaps marked as in use.
    const asking = setInterval(() => child.kill(), POLL_MS)
    await close().finally(() => clearInterval(asking))
    signal.throwIfAborted()
    throw machineError('ERR_MACHINE_DISKS', `${filename} cannot be opened: ${complaint.trim()}`, error)
  }
}
