// QEMU writes a guest's serial output to console.log. Earlier output is in parts, each named by the position of its first byte.
import { closeSync, openSync, readdirSync, readSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** Bytes of a console. `position` counts from the first byte that the machine has ever written, on whichever node. */
export interface ConsoleOutput {
  readonly position: number
  readonly bytes: Buffer
}

export const CONSOLE_LOG = 'console.log'
/** How much of the newest output is kept at least, and travels with a machine. */
export const HISTORY_BYTES: number = 256 << 10
/** Each boot and each move begins a part. */
const MAX_PARTS = 32
const PART = /^console\.log\.(\d+)$/

interface Part {
  readonly path: string
  readonly position: number
  readonly lengthBytes: number
}

/** The output of one machine's console on this node. */
export class ConsoleHistory {
  readonly #directory: string
  readonly #log: string

  constructor(directory: string) {
    this.#directory = directory
    this.#log = join(directory, CONSOLE_LOG)
  }

  /** The length of console.log. Undefined if QEMU still writes to a part, since its node was killed right after `setAside`. */
  get logBytes(): number | undefined {
    return statSync(this.#log, { throwIfNoEntry: false })?.size
  }

  /** The position at which console.log begins. */
  get logPosition(): number {
    return endOf(this.#parts())
  }

  /** Reads from a position on. One that is no longer or not yet in the history stands for its beginning. */
  read(from: number | undefined, maxBytes: number): ConsoleOutput {
    const parts = this.#parts()
    parts.push({ path: this.#log, position: endOf(parts), lengthBytes: this.logBytes ?? 0 })
    const end = endOf(parts)
    const position = Math.max(parts[0]?.position ?? 0, end - HISTORY_BYTES, from === undefined || from > end ? 0 : from)
    const bytes = Buffer.alloc(Math.min(maxBytes, end - position))
    for (const part of parts) {
      const first = Math.max(position, part.position)
      const length = Math.min(position + bytes.length, endOf([part])) - first
      if (length <= 0) continue
      const file = openSync(part.path, 'r')
      try {
        readSync(file, bytes, first - position, length, first - part.position)
      } finally {
        closeSync(file)
      }
    }
    return { position, bytes }
  }

  /** Makes a part of console.log, and deletes the parts that are no longer needed. A QEMU goes on writing to it until it is told. */
  setAside(): void {
    if (this.logBytes) renameSync(this.#log, `${this.#log}.${endOf(this.#parts())}`)
    const parts = this.#parts()
    for (const [index, part] of parts.entries())
      if (endOf([part]) <= endOf(parts) - HISTORY_BYTES || index < parts.length - MAX_PARTS) rmSync(part.path)
  }

  /** Takes output that the machine has written on its former node. Unless that continues the history, it replaces it. */
  take({ bytes, position }: ConsoleOutput, isFirst: boolean): void {
    const parts = this.#parts()
    if (isFirst || position !== endOf(parts)) for (const { path } of parts) rmSync(path)
    writeFileSync(`${this.#log}.${position}`, bytes)
  }

  #parts(): Part[] {
    const parts = readdirSync(this.#directory).flatMap((name) => {
      const path = join(this.#directory, name)
      const position = PART.exec(name)?.[1]
      return position === undefined ? [] : [{ path, position: Number(position), lengthBytes: statSync(path).size }]
    })
    return parts.sort((one, other) => one.position - other.position)
  }
}

function endOf(parts: readonly Part[]): number {
  const { position = 0, lengthBytes = 0 } = parts.at(-1) ?? {}
  return position + lengthBytes
}
