import { closeSync, openSync, readFileSync, readSync, writeSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { DATA_ADDRESS, VARIABLES } from './bare-firmware.js'

const PIECE_BYTES = 256 * 1024
const POLL_MS = 5
const RUNNING_TIMEOUT_MS = 10_000

/**
 * The memory of a bare machine, read and written through `/proc/PID/mem` of its QEMU. That is quicker than the monitor, does not stop the
 * guest, and is the same for every mover. QEMU does not notice such writes, so they must not come during a move.
 */
export class GuestMemory implements Disposable {
  readonly #descriptor: number
  readonly #start: number
  readonly #bytes: number

  /** @throws an error unless the process has exactly one mapping of that size. */
  constructor(pid: number, bytes: number) {
    const mappings = [...readFileSync(`/proc/${pid}/maps`, 'utf8').matchAll(/^(\w+)-(\w+) rw-/gm)]
    const [found, ...others] = mappings.filter(([, from, to]) => Number(`0x${to}`) - Number(`0x${from}`) === bytes)
    if (found === undefined || others.length > 0) throw new Error(`QEMU (process ${pid}) has no single mapping of ${bytes} bytes`)
    this.#start = Number(`0x${found[1]}`)
    this.#bytes = bytes
    this.#descriptor = openSync(`/proc/${pid}/mem`, 'r+')
  }

  get(variable: keyof typeof VARIABLES): number {
    return this.read(VARIABLES[variable], Buffer.alloc(4)).readUInt32LE()
  }

  set(variable: keyof typeof VARIABLES, value: number): void {
    this.write(VARIABLES[variable], new Uint8Array(Uint32Array.of(value).buffer))
  }

  /** Fills `into` from that address on, and returns it. */
  read(address: number, into: Buffer): Buffer {
    if (readSync(this.#descriptor, into, 0, into.length, this.#start + address) < into.length) throw new Error('QEMU has ended')
    return into
  }

  write(address: number, bytes: Uint8Array): void {
    if (address + bytes.length > this.#bytes) throw new RangeError(`the data does not fit into a memory of ${this.#bytes} bytes`)
    if (writeSync(this.#descriptor, bytes, 0, bytes.length, this.#start + address) < bytes.length) throw new Error('QEMU has ended')
  }

  /** Copies a file to the place of the data. */
  load(file: string): void {
    for (const { address, piece, fileBytes } of this.#piecesOf(file)) {
      if (fileBytes === 0) return
      this.write(address, piece)
    }
  }

  /** @throws an error unless the memory holds the file at the place of the data, and only zeros behind it. */
  expectFile(file: string): void {
    const held = Buffer.alloc(PIECE_BYTES)
    for (const { address, piece } of this.#piecesOf(file)) {
      if (!this.read(address, held.subarray(0, piece.length)).equals(piece))
        throw new Error(`the guest's memory is wrong in the ${piece.length} bytes from 0x${address.toString(16)}`)
    }
  }

  /** Resolves when the guest has changed this variable. @throws an error if it has not within 10 s. */
  async changeOf(variable: keyof typeof VARIABLES): Promise<void> {
    const before = this.get(variable)
    for (let waitedMs = 0; waitedMs < RUNNING_TIMEOUT_MS; waitedMs += POLL_MS) {
      await delay(POLL_MS)
      if (this.get(variable) !== before) return
    }
    throw new Error('the guest does not run')
  }

  [Symbol.dispose](): void {
    closeSync(this.#descriptor)
  }

  /** Yields the file and then zeros, up to the end of the memory. Each piece is valid until the next. */
  *#piecesOf(file: string): Generator<{ readonly address: number; readonly piece: Buffer; readonly fileBytes: number }> {
    const descriptor = openSync(file, 'r')
    const buffer = Buffer.alloc(PIECE_BYTES)
    try {
      for (let address = DATA_ADDRESS; address < this.#bytes; address += PIECE_BYTES) {
        const piece = buffer.subarray(0, this.#bytes - address)
        const fileBytes = readSync(descriptor, piece)
        yield { address, piece: piece.fill(0, fileBytes), fileBytes }
      }
    } finally {
      closeSync(descriptor)
    }
  }
}
