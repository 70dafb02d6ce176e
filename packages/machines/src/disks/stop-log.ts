import { closeSync, openSync, readSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { MachineFiles } from '../qemu/machine-files.js'
import type { Qmp } from '../qemu/qmp.js'

/** QEMU passes this trace point once for each order to stop, whoever gives it. */
const TRACE_POINT = 'vm_stop_flush_all'
const MAX_READ_BYTES = 64 << 10

/**
 * Counts the orders to stop that a QEMU gets. One that finds the guest stopped already causes no event and no other run state, so only
 * the trace in QEMU's log tells of it. A QEMU that traces elsewhere seems to get none.
 */
export class StopLog {
  readonly #qmp: Qmp
  readonly #path: string

  constructor(qmp: Qmp, { directory }: MachineFiles) {
    this.#qmp = qmp
    this.#path = join(directory, 'qemu.log')
  }

  async trace(enable: boolean): Promise<void> {
    // A QEMU that was built without tracing refuses this.
    await this.#qmp.call('trace-event-set-state', { name: TRACE_POINT, enable }).catch(() => undefined)
  }

  /** The end of the log, from which `stopsSince` counts. */
  get position(): number {
    return statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0
  }

  stopsSince(position: number): number {
    const bytes = Buffer.alloc(Math.min(MAX_READ_BYTES, Math.max(0, this.position - position)))
    if (bytes.length === 0) return 0
    const log = openSync(this.#path, 'r')
    try {
      return bytes.toString('latin1', 0, readSync(log, bytes, 0, bytes.length, position)).split(TRACE_POINT).length - 1
    } finally {
      closeSync(log)
    }
  }
}
