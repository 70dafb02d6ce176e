// The qemu-nbd through which a replica writes to one disk of its copy.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { HangWatch } from '@dwcp/base'
import { machineError } from '../../errors.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import { NbdClient } from '../../qemu/stream/nbd-client.js'
import { reusedBuffers } from '../../qemu/stream/socket-reader.js'

export interface ServedDisk {
  readonly client: NbdClient
  readonly ended: Promise<unknown>
  readonly server: ChildProcess
}

/** How long the server of an earlier process may take to let go of a disk. */
const LOCK_WAIT_MS = 5_000
/** This node's own three connections to a disk, and one for each lane that a transport can open. */
const MAX_CLIENTS = 67
const POLL_MS = 4
const SAID_CHARACTERS = 500

export const isAlive = ({ exitCode, signalCode }: ChildProcess): boolean => exitCode === null && signalCode === null

export const socketOf = (disk: number): string => `kept${disk}.sock`

/** The path of a socket may have only 107 bytes, so both sides reach the directory through a descriptor. */
export async function connectIn(directory: FileHandle, name: string): Promise<Socket> {
  // Only a socket with buffers of its own stops reading when it is paused. Another one would take replies away from a pipe.
  const socket: Socket = connect({ path: `/proc/self/fd/${directory.fd}/${name}`, onread: reusedBuffers(() => socket) })
  await once(socket, 'connect')
  return socket.pause()
}

/** Connects to a server and leaves again. */
async function greet(files: MachineFiles, name: string): Promise<void> {
  using _client = await dial(files, name)
}

export async function dial(files: MachineFiles, name: string): Promise<NbdClient> {
  await using directory = await open(files.directory, 'r')
  return await NbdClient.open(await connectIn(directory, name), '')
}

/** Starts a qemu-nbd, which ends with its last client. One that hangs is killed, since the journal has all that it has not synced. */
export async function serveDisk(files: MachineFiles, path: string, name: string): Promise<ServedDisk> {
  const directory = await open(files.directory, 'r')
  const lateMs = performance.now() + LOCK_WAIT_MS
  try {
    // This ends a server that an earlier process has started and never used.
    await Promise.race([greet(files, name).catch(() => undefined), sleep(LOCK_WAIT_MS, undefined, { ref: false })])
    // Repeats until it serves the disk, or LOCK_WAIT_MS are over.
    for (;;) {
      await rm(join(files.directory, name), { force: true })
      const words = ['-f', 'qcow2', '--discard=unmap', `--shared=${MAX_CLIENTS}`, '-k', `/proc/self/fd/3/${name}`, path]
      const child = spawn('qemu-nbd', words, { stdio: ['ignore', 'ignore', 'pipe', directory.fd] })
      await once(child, 'spawn').catch((error: unknown) => {
        throw machineError(
          'ERR_MACHINE_HOST',
          'qemu-nbd cannot be started: install it (on Debian and Ubuntu: apt install qemu-utils)',
          error,
        )
      })
      const ended = once(child, 'close')
      let said = ''
      child.stderr?.on('data', (bytes: Buffer) => (said = `${said}${String(bytes)}`.slice(-SAID_CHARACTERS)))
      let client: NbdClient | undefined
      const watch = new HangWatch({
        // Before the first connection, a greeting would end the server. A refused one is an answer too.
        ask: () => (client === undefined ? Promise.reject(new Error('it is starting')) : greet(files, name).catch(() => undefined)),
        reason: () => new Error(`the qemu-nbd of ${path} hangs`),
        onChange: () => child.kill('SIGKILL'),
      })
      child.once('exit', () => watch[Symbol.dispose]())
      while (isAlive(child)) {
        client = await dial(files, name).catch(() => sleep(POLL_MS, undefined))
        if (client !== undefined) return { client, ended, server: child }
      }
      await ended
      if (performance.now() > lateMs || !existsSync(path))
        throw machineError('ERR_MACHINE_DISKS', `the copy ${path} cannot be opened: ${said.trim()}`)
      await sleep(25 * POLL_MS)
    }
  } finally {
    await directory.close()
  }
}
