import { spawn } from 'node:child_process'
import { once, setMaxListeners } from 'node:events'
import { closeSync, fstatSync, openSync, readFileSync, readSync, rmSync, statSync } from 'node:fs'
import { connect, createServer, Socket } from 'node:net'
import { basename, dirname, join } from 'node:path'
import type { Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { onAbort, QEMU_COMMAND_MS, readStartSync, unlessAborted } from '@dwcp/base'
import { machineError } from '../errors.js'
import { CABLE_SOCKET, GUEST_MAC, MTU_BYTES } from '../network/addresses.js'
import { bridgeCard } from '../network/bridge-card.js'
import { CONSOLE_LOG, ConsoleHistory } from './console-history.js'
import { CLOSED_CARD, hasDefaultCard } from './default-card.js'
import { DISK_NAME, type DriveRole, hasOwnSerial, type MachineDefinition } from './definition.js'
import { qemuProgram } from './host.js'
import { isInlineName, SEED_DEVICE } from './inline-definition.js'
import type { MachineFiles } from './machine-files.js'
import { guestMemoryOf } from './memory-padding.js'
import { Qmp } from './qmp.js'
import { reusedBuffers } from './stream/socket-reader.js'
import { holdArguments } from './switchover-hold.js'

/** How a definition is run on this host. */
export interface Launch {
  readonly definition: MachineDefinition
  readonly type: string
  readonly accelerator: string
  readonly isIncoming: boolean
}

/**
 * QEMU inherits its directory under this path. The path of a socket may have only 107 bytes, and a comma in it would begin another
 * option, so both sides reach the directory through a descriptor.
 */
const INHERITED = '/proc/self/fd/3'
/** A network card whose frames go to the node. It has no ROM, which hosts would have to have alike, and no switch to tell of a move. */
const CABLE = [
  ['-netdev', `stream,id=dwcp,server=on,addr.type=unix,addr.path=${INHERITED}/${CABLE_SOCKET}`],
  ['-device', `virtio-net-pci,netdev=dwcp,mac=${GUEST_MAC},host_mtu=${MTU_BYTES},guest_announce=off,romfile=`],
].flat()
const POLL_MS = 4
/** How long QEMU may take to write its disks out before it is killed. */
const QUIT_TIMEOUT_MS = 10_000
const LOG_TAIL_BYTES = 1500

/** The QEMUs whose guests have left, and which live on only while their memory is read, by their directories. */
const lingering = new Map<string, QemuProcess>()

/** The name of a disk within QEMU. */
export function diskNode(index: number): string {
  return `disk${index}`
}

/** A running QEMU. It is detached from this process, and outlives it. */
export class QemuProcess {
  readonly pid: number
  readonly qmp: Qmp
  /** Resolves when the end that `endAfter` has put off is over. */
  lingering: Promise<void> | undefined
  readonly #files: MachineFiles
  #descriptor: number | undefined
  /** The input of the shell that kills a lingering QEMU if this process dies. */
  #guard: Writable | undefined

  private constructor(files: MachineFiles, pid: number, descriptor: number, socket: Socket) {
    this.#files = files
    this.pid = pid
    this.#descriptor = descriptor
    this.qmp = new Qmp(socket, () => endedError(files))
  }

  /** Starts QEMU with its guest paused. */
  static async launch(files: MachineFiles, launch: Launch): Promise<QemuProcess> {
    // The former one may still have ports and devices of the host.
    const [hold] = await Promise.all([holdArguments(), lingering.get(files.directory)?.end()])
    rmSync(join(files.directory, 'qmp.sock'), { force: true })
    new ConsoleHistory(files.directory).setAside()
    const log = openSync(join(files.directory, 'qemu.log'), 'w')
    const directory = openSync(files.directory, 'r')
    const child = spawn(qemuProgram(), [...hold, ...argumentsOf(files, launch)], {
      cwd: dirname(launch.definition.file),
      detached: true,
      stdio: ['ignore', log, log, directory],
    })
    for (const descriptor of [log, directory]) closeSync(descriptor)
    await once(child, 'spawn').catch((error: unknown) => {
      throw machineError('ERR_MACHINE_HOST', `${qemuProgram()} cannot be started: is QEMU installed?`, error)
    })
    child.unref()
    try {
      return await QemuProcess.#open(files, child.pid ?? 0)
    } catch (error) {
      child.kill('SIGKILL')
      throw error
    }
  }

  /** Connects to the QEMU that an earlier process has started, if it still lives. */
  static async find(files: MachineFiles): Promise<QemuProcess | undefined> {
    const pid = livingPid(files)
    if (pid === undefined) return undefined
    return QemuProcess.#open(files, pid).catch((error: unknown) => {
      if (isAlive(files, pid)) throw error
      return undefined
    })
  }

  static async #open(files: MachineFiles, pid: number): Promise<QemuProcess> {
    const descriptor = openSync(files.directory, 'r')
    const late = AbortSignal.timeout(QEMU_COMMAND_MS)
    let socket: Socket | undefined
    try {
      while (socket === undefined) {
        late.throwIfAborted()
        if (!isAlive(files, pid)) throw endedError(files)
        socket = await connectTo(`/proc/self/fd/${descriptor}/qmp.sock`).catch(() => sleep(POLL_MS, undefined))
      }
      const qemu = new QemuProcess(files, pid, descriptor, socket)
      // This byte resets QEMU's parser, in which a killed process may have left half a command.
      socket.write(Uint8Array.of(0xff))
      // QEMU reads commands byte by byte. With `oob`, it reads the next ones while it carries one out, and keeps their order.
      await unlessAborted(late, qemu.qmp.call('qmp_capabilities', { enable: ['oob'] }))
      return qemu
    } catch (error) {
      socket?.destroy()
      closeSync(descriptor)
      if (!late.aborted) throw error
      throw silentError(files, pid)
    }
  }

  /** @throws `ERR_MACHINE_QEMU` if QEMU hangs */
  async requireAnswer(): Promise<void> {
    const late = AbortSignal.timeout(QEMU_COMMAND_MS)
    await unlessAborted(late, this.qmp.status()).catch((error: unknown) => {
      throw late.aborted ? silentError(this.#files, this.pid) : error
    })
  }

  /** The path under which QEMU finds a socket of its directory. */
  pathOf(name: string): string {
    return `${INHERITED}/${name}`
  }

  /** Connects to a socket on which QEMU listens, by default for a `SocketReader`. The connection ends with `signal`. */
  async connect(name: string, signal: AbortSignal, reusesBuffers = true): Promise<Socket> {
    return endWith(signal, await connectTo(this.#ownPathOf(name), reusesBuffers))
  }

  /** Listens on a socket, and returns the connection that `makeConnect` causes, by default for a `SocketReader`. It ends with `signal`. */
  async accept(name: string, signal: AbortSignal, makeConnect: () => Promise<unknown>, reusesBuffers = true): Promise<Socket> {
    rmSync(this.#ownPathOf(name), { force: true })
    const server = createServer({ pauseOnConnect: true }).listen(this.#ownPathOf(name))
    const accepted = new Promise<Socket>((resolve) =>
      server.once('connection', (socket) => resolve(endWith(signal, reusesBuffers ? withReusedBuffers(socket) : socket))),
    )
    try {
      await once(server, 'listening')
      await makeConnect()
      return await unlessAborted(signal, accepted)
    } finally {
      server.close()
    }
  }

  /** Begins a migration, and returns its stream for a `SocketReader`. It ends with `signal`. @param isWide - Asks for a large buffer, which needs the addon. */
  async migrate(name: string, signal: AbortSignal, isWide: boolean): Promise<Socket> {
    const fd = isWide ? await this.qmp.shareSocket(name) : undefined
    if (fd === undefined) return this.accept(name, signal, () => this.qmp.call('migrate', { uri: `unix:${this.pathOf(name)}` }))
    const options = { fd, onread: reusedBuffers(() => socket) }
    const socket: Socket = endWith(signal, new Socket(options).pause())
    await this.qmp.call('migrate', { uri: `fd:${name}` })
    return socket
  }

  get isAlive(): boolean {
    // The directory of a lingering QEMU may have been renamed or deleted.
    return isAlive(this.lingering ? { directory: `/proc/self/fd/${this.#descriptor}` } : this.#files, this.pid)
  }

  /** How much memory the process holds now. */
  get residentBytes(): number {
    return Number(readFileSync(`/proc/${this.pid}/statm`, 'utf8').split(' ')[1]) * 4096
  }

  /** Ends QEMU, which writes its disks out first. */
  async end(): Promise<void> {
    this.qmp.call('quit').catch(() => undefined)
    const killAtMs = performance.now() + QUIT_TIMEOUT_MS
    while (this.isAlive) {
      if (performance.now() > killAtMs) process.kill(this.pid, 'SIGKILL')
      await sleep(POLL_MS)
    }
    this.disconnect()
  }

  /** Does the part of {@link endAfter} that holds the event loop, so that a pause need not wait for it. */
  prepareToLinger(): void {
    if (this.#guard !== undefined) return
    // The first line arms the shell. It then kills QEMU if its input ends without a second one.
    const script = `read armed || exit; read ended || kill -9 ${this.pid}`
    const guard = spawn('/bin/sh', ['-c', script], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] })
    for (const part of [guard, guard.stdin]) part?.on('error', () => undefined)
    this.#guard = guard.stdin
  }

  /** Undoes {@link prepareToLinger}. */
  cancelLingering(): void {
    if (this.lingering !== undefined) return
    this.#guard?.end()
    this.#guard = undefined
  }

  /** Ends QEMU when `done` resolves, or when another one is launched in its place. From now on it no longer counts as having its directory. */
  endAfter(done: Promise<void>): void {
    const { directory } = this.#files
    lingering.set(directory, this)
    // Its directory may be gone soon, so no later process of the node would find it.
    this.prepareToLinger()
    this.#guard?.write('\n')
    this.lingering = done
      .then(() => this.end())
      .finally(() => {
        this.#guard?.end('\n')
        if (lingering.get(directory) === this) lingering.delete(directory)
      })
  }

  disconnect(): void {
    this.cancelLingering()
    this.qmp.close()
    if (this.#descriptor !== undefined) closeSync(this.#descriptor)
    this.#descriptor = undefined
  }

  #ownPathOf(name: string): string {
    if (this.#descriptor === undefined) throw endedError(this.#files)
    return `/proc/self/fd/${this.#descriptor}/${name}`
  }
}

/** The process of the QEMU that runs in this directory, if there is one. */
export function livingPid(files: MachineFiles): number | undefined {
  try {
    const pid = Number(readStartSync(join(files.directory, 'pid'), 32))
    return isAlive(files, pid) && lingering.get(files.directory)?.pid !== pid ? pid : undefined
  } catch {
    return undefined
  }
}

/** A number may have been given to another process since, but only this QEMU has the directory as its descriptor 3. */
function isAlive({ directory }: Pick<MachineFiles, 'directory'>, pid: number): boolean {
  try {
    const held = statSync(`/proc/${pid}/fd/3`)
    const own = statSync(directory)
    return held.ino === own.ino && held.dev === own.dev
  } catch {
    return false
  }
}

function argumentsOf(files: MachineFiles, { accelerator, definition, isIncoming, type }: Launch): readonly string[] {
  const { args, bridge, cpu, cpus, disks, durable, mac } = definition
  const memory = guestMemoryOf(definition)
  const paths = files.disksOf(definition)
  // The node clears what the guest of a durable machine trims. Other processes are still kept out of the files.
  const shared = durable ? ',share-rw=on' : ''
  const isInline = isInlineName(definition.name)
  const otherCard = durable ? ['-nic', 'none'] : hasDefaultCard(definition) ? CLOSED_CARD : []
  const card = definition.ports ? CABLE : bridge === undefined ? otherCard : bridgeCard(bridge, mac, durable !== undefined)
  const drives = (wanted: DriveRole | undefined): string[] =>
    disks.flatMap(({ cache, io, name = '', role }, index) => {
      // Only this host writes the file, so its cache is never stale. QEMU would drop that when an arrived guest starts, within the pause.
      const file = { driver: 'file', filename: paths[index], aio: io, 'drop-cache': false }
      const node = { driver: 'qcow2', 'node-name': diskNode(index), discard: 'unmap', cache: { direct: cache === 'none' }, file }
      const label = DISK_NAME.test(name) ? `,serial=${name}` : isInline && role === 'cloud-init' ? `,id=${SEED_DEVICE}` : ''
      const device =
        role === 'firmware'
          ? ['-machine', `pflash0=${diskNode(index)}`]
          : ['-device', `virtio-blk-pci,drive=${diskNode(index)}${shared}${label}`]
      return role === wanted ? ['-blockdev', JSON.stringify(node), ...device] : []
    })
  return [
    ['-machine', `${type},suppress-vmdesc=on`, '-accel', accelerator, '-cpu', cpu, '-smp', `${cpus}`, '-m', `${memory / 1024}K`],
    // The lock on the pid file keeps a second QEMU out of the directory.
    ['-S', '-no-user-config', '-pidfile', `${files.directory}/pid`, '-qmp', `unix:${INHERITED}/qmp.sock,server=on,wait=off`],
    args.includes('-display') ? [] : ['-display', 'none'],
    hasOwnSerial(definition) ? [] : ['-serial', `file:${INHERITED}/${CONSOLE_LOG}`],
    drives('firmware'),
    // Before the disks, the card keeps its slot and its name when one is added. The other machines have always had it after them.
    isInline ? [...card, ...drives(undefined)] : [...drives(undefined), ...card],
    args,
    // The seed comes last, so that the other devices keep their slots and names if it is added later.
    drives('cloud-init'),
    isIncoming ? ['-incoming', 'defer'] : [],
  ].flat()
}

function silentError({ directory }: MachineFiles, pid: number): Error {
  return machineError('ERR_MACHINE_QEMU', `QEMU (process ${pid}, ${directory}) has not answered for ${QEMU_COMMAND_MS} ms`)
}

function endedError(files: MachineFiles): Error {
  const tail = lastWordsOf(files)
  return machineError('ERR_MACHINE_QEMU', tail === '' ? 'QEMU has ended' : `QEMU has ended: ${tail}`)
}

/** QEMU says why it ends only on its standard error. */
export function lastWordsOf({ directory }: MachineFiles): string {
  try {
    const log = openSync(join(directory, 'qemu.log'), 'r')
    const bytes = Buffer.alloc(LOG_TAIL_BYTES)
    const length = readSync(log, bytes, 0, bytes.length, Math.max(0, fstatSync(log).size - bytes.length))
    closeSync(log)
    return (
      bytes
        .toString('utf8', 0, length)
        .replaceAll(`${basename(qemuProgram())}: `, '')
        .trim()
        .split('\n')
        // QEMU says this of each frame that it has dropped while its node was away.
        .filter((line) => !line.includes('filter redirector send failed'))
        .slice(-4)
        .join('; ')
    )
  } catch {
    // The directory of a machine that did not arrive is gone with its log.
    return ''
  }
}

/** A server has no option for the buffers of its connections, so the handle goes to a socket that has it. */
function withReusedBuffers(accepted: Socket): Socket {
  const options = { handle: Reflect.get(accepted, '_handle'), allowHalfOpen: false, onread: reusedBuffers(() => socket) }
  Reflect.set(accepted, '_handle', null)
  accepted.destroy()
  const socket: Socket = new Socket(options)
  // Its reader may come a moment later, and resumes it.
  return socket.pause()
}

async function connectTo(path: string, reusesBuffers = false): Promise<Socket> {
  const socket: Socket = reusesBuffers ? connect({ path, onread: reusedBuffers(() => socket) }) : connect(path)
  await once(socket, 'connect')
  if (reusesBuffers) socket.pause()
  return socket.on('error', () => undefined)
}

function endWith(signal: AbortSignal, socket: Socket): Socket {
  // Each disk has several sockets, and Node warns of more than ten listeners.
  setMaxListeners(0, signal)
  const listener = onAbort(signal, () => socket.destroy())
  return socket.on('error', () => undefined).on('close', () => listener[Symbol.dispose]())
}
