import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, open, rm } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { onAbort } from '@dwcp/base'
import { machineError } from '../errors.js'
import { NbdClient } from '../stream/nbd-client.js'
import { DEPTH } from './disk-pieces.js'

/** A connection to an image that no QEMU has open. Disposal waits until the image is closed. */
export interface ServedImage extends AsyncDisposable {
  readonly client: NbdClient
}

const POLL_MS = 4

/**
 * Has qemu-nbd serve a qcow2 image to one client. It ends with that connection, so also with this process. A reader takes no lock, and
 * therefore keeps no machine from starting.
 */
export async function serveImage(filename: string, access: 'read' | 'write', signal: AbortSignal): Promise<ServedImage> {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-nbd-'))
  // The path of a socket may have only 107 bytes, so both sides reach the folder through a descriptor.
  await using directory = await open(folder, 'r')
  await using _removed = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }) }
  const image = { driver: 'qcow2', file: { driver: 'file', filename }, ...(access === 'read' && { 'force-share': true }) }
  const mode = access === 'read' ? ['--read-only', '--allocation-depth'] : ['--discard=unmap']
  const child = spawn('qemu-nbd', [...mode, '--socket=/proc/self/fd/3/nbd.sock', `json:${JSON.stringify(image)}`], {
    stdio: ['ignore', 'ignore', 'pipe', directory.fd],
  })
  let complaint = ''
  child.stderr?.on('data', (text) => (complaint = (complaint + String(text)).slice(-1000)))
  await once(child, 'spawn').catch((error: unknown) => {
    throw machineError('ERR_MACHINE_HOST', 'qemu-nbd cannot be started (on Debian and Ubuntu: apt install qemu-utils)', error)
  })
  let hasEnded = false
  const ended = once(child, 'close').then(() => void (hasEnded = true))
  try {
    while (!hasEnded) {
      const socket = connect(`/proc/self/fd/${directory.fd}/nbd.sock`).on('error', () => undefined)
      if ((await once(socket, 'connect').catch(() => undefined)) === undefined) {
        await sleep(POLL_MS, undefined, { signal })
        continue
      }
      const listener = onAbort(signal, () => socket.destroy())
      socket.on('close', () => listener[Symbol.dispose]())
      const client = await NbdClient.open(socket, '', access === 'read' ? DEPTH : undefined)
      const close = (): Promise<void> => {
        socket.destroy()
        return ended
      }
      return { client, [Symbol.asyncDispose]: close }
    }
    throw new Error('qemu-nbd has ended')
  } catch (error) {
    child.kill()
    await ended
    signal.throwIfAborted()
    throw machineError('ERR_MACHINE_DISKS', `${filename} cannot be opened: ${complaint.trim()}`, error)
  }
}
