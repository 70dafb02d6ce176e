import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { onAbort, SerialQueue } from '@dwcp/base'
import { machineError } from '../../errors.js'
import { CONSOLE_LOG, ConsoleHistory, type ConsoleOutput, HISTORY_BYTES } from '../console-history.js'
import { hasOwnSerial, type MachineDefinition } from '../definition.js'
import type { QemuProcess } from '../qemu-process.js'

/** QEMU's name for the first `-serial`. */
const CHARDEV = 'serial0'
const SOCKET = 'console.sock'
/** An answer fits into one message between nodes. */
const READ_BYTES = 32 << 10
const POLL_MS = 20
const TRIM_MS = 1000
const TYPING_REST_MS = 3000
/** A guest's output waits for whoever is connected, so the connection for typing is closed after this much silence in both directions. */
const TYPING_IDLE_MS = 60_000
/** How much may wait for a guest that does not read its console. */
const MAX_UNREAD_BYTES = 64 << 10

/**
 * The first serial port of a running machine. QEMU writes its output to a file, so nothing is lost while the node is down. For typing, the
 * port is connected to a socket that logs to the same file.
 */
export class SerialConsole {
  readonly history: ConsoleHistory
  readonly #qemu: QemuProcess
  readonly #definition: MachineDefinition
  readonly #changes = new SerialQueue()
  #keyboard: Socket | undefined
  #typedAtMs = Number.NEGATIVE_INFINITY

  constructor(qemu: QemuProcess, directory: string, definition: MachineDefinition) {
    this.#qemu = qemu
    this.#definition = definition
    this.history = new ConsoleHistory(directory)
    if (hasOwnSerial(definition)) return
    // What fails here, as on a full disk, is tried again at the next turn.
    const timer = setInterval(() => void this.#changes.run(() => this.#trim()).catch(() => undefined), TRIM_MS).unref()
    onAbort(qemu.qmp.closed, () => clearInterval(timer))
  }

  /** Returns the output from a position on, and waits up to `waitMs` if there is none. */
  async read(from: number | undefined, waitMs: number, signal: AbortSignal): Promise<ConsoleOutput> {
    this.#requireOurs()
    const untilMs = performance.now() + waitMs
    let output = this.history.read(from, READ_BYTES)
    while (output.bytes.length === 0 && performance.now() < untilMs) {
      await sleep(POLL_MS, undefined, { signal })
      try {
        output = this.history.read(from, READ_BYTES)
      } catch (error) {
        // The directory of a machine without disks goes with it.
        if (!this.#qemu.qmp.closed.aborted) throw error
      }
      if (this.#qemu.qmp.closed.aborted) break
    }
    return output
  }

  type(bytes: Uint8Array): Promise<void> {
    this.#requireOurs()
    return this.#changes.run(async () => {
      const keyboard = this.#keyboard?.writable ? this.#keyboard : await this.#connect()
      if (keyboard.writableLength > MAX_UNREAD_BYTES)
        throw machineError('ERR_MACHINE_STATE', 'the guest does not read its console, and much that was typed is waiting')
      keyboard.write(bytes)
      this.#typedAtMs = performance.now()
    })
  }

  #requireOurs(): void {
    if (!hasOwnSerial(this.#definition)) return
    const advice = 'take that out, and start the machine again'
    throw machineError(
      'ERR_MACHINE_DEFINITION',
      `the "args" of ${this.#definition.file} lead the console elsewhere by -serial or -nographic: ${advice}`,
    )
  }

  async #trim(): Promise<void> {
    // A new connection drops the keys that the guest has not read yet, so it waits for a rest in the typing, up to a limit.
    const limitBytes = performance.now() - this.#typedAtMs < TYPING_REST_MS ? 4 * HISTORY_BYTES : HISTORY_BYTES
    if ((this.history.logBytes ?? limitBytes) < limitBytes) return
    this.history.setAside()
    if (this.#keyboard?.writable) await this.#connect()
    else await this.#change('file', { out: this.#qemu.pathOf(CONSOLE_LOG), append: true })
  }

  async #connect(): Promise<Socket> {
    const qemu = this.#qemu
    const addr = { type: 'unix', data: { path: qemu.pathOf(SOCKET) } }
    const data = { addr, server: false, logfile: qemu.pathOf(CONSOLE_LOG), logappend: true }
    const keyboard = await qemu.accept(SOCKET, qemu.qmp.closed, () => this.#change('socket', data), false)
    this.#keyboard = keyboard
    return keyboard
      .setTimeout(TYPING_IDLE_MS, () => keyboard.destroy())
      .resume()
      .unref()
  }

  #change(type: string, data: object): Promise<unknown> {
    return this.#qemu.qmp.call('chardev-change', { id: CHARDEV, backend: { type, data } })
  }
}
