import { existsSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { readStartSync } from '@dwcp/base'
import { ConsoleHistory } from '../qemu/console-history.js'
import type { QemuProcess } from '../qemu/qemu-process.js'

const READ_BYTES = 64 << 10
const POLL_MS = 100

/** Gives each line of a guest's console once, on the node where it was written. The place is noted, so a restarted node goes on there. */
export class ImageLog {
  readonly #history: ConsoleHistory
  readonly #qemu: QemuProcess
  readonly #note: string
  #position: number

  constructor(directory: string, qemu: QemuProcess) {
    this.#history = new ConsoleHistory(directory)
    this.#qemu = qemu
    this.#note = join(directory, 'console.read')
    this.#position = this.#noted() ?? this.#history.logPosition
  }

  /** Waits for the next lines. There are none only when QEMU has ended, or the node has let go of it. */
  async read(): Promise<readonly string[]> {
    const { closed } = this.#qemu.qmp
    // Ends with the first whole line, or with QEMU.
    for (;;) {
      const isOver = closed.aborted
      // A machine that has moved away has taken its console along, which may be before its QEMU here has ended.
      if (!existsSync(dirname(this.#note))) return []
      const { bytes, position } = this.#history.read(this.#position, READ_BYTES)
      const isCut = bytes.length === READ_BYTES || (isOver && !this.#qemu.isAlive)
      const length = bytes.lastIndexOf('\n') + 1 || (isCut ? bytes.length : 0)
      if (length > 0) {
        const gap = position > this.#position ? [`[warn ""] dwcp: ${position - this.#position} bytes of the output were left out`] : []
        this.#position = position + length
        this.#save()
        return [
          ...gap,
          ...bytes
            .toString('utf8', 0, length)
            .replace(/\r*\n$/, '')
            .split(/\r*\n/),
        ]
      }
      if (isOver) return []
      await sleep(POLL_MS, undefined, { signal: closed }).catch(() => undefined)
    }
  }

  #save(): void {
    try {
      writeFileSync(this.#note, `${this.#qemu.pid} ${this.#position}`)
    } catch {
      // Best effort: on a full disk, a restarted node repeats some lines.
    }
  }

  #noted(): number | undefined {
    try {
      const [pid, position] = readStartSync(this.#note, 64).split(' ').map(Number)
      return pid === this.#qemu.pid ? position : undefined
    } catch {
      return undefined
    }
  }
}
