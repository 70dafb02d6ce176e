// The account of the room that is promised to disks which are being written. A file system that runs full pauses each guest that writes.
import { readdir, stat, statfs } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { SerialQueue } from '@dwcp/base'
import { machineError } from '../errors.js'

/** A writer that does not know its total reserves at least so much at a time. */
const STEP_BYTES = 4 << 20
/** A writer that is no disk leaves so much free for the guests. */
const SPARE_BYTES = 64 << 20

/** All reservations of this process, each with its file system and the room that its directories will take in the end. */
const account = new Map<DiskRoom, { readonly device: number; readonly finalBytes: number }>()
const turns = new SerialQueue()

/** The room that one writer has reserved. It shrinks as the files in its directories grow, and disposal gives back the rest. */
export class DiskRoom implements Disposable {
  readonly #what: string
  readonly #directories: readonly [string, ...string[]]
  #untakenBytes = 0
  #disposals = 0

  /**
   * @param what - Follows "there is no room for".
   * @param directories - Where the writer puts its files. They lie in one folder, and need not exist yet.
   */
  constructor(what: string, ...directories: readonly [string, ...string[]]) {
    this.#what = what
    this.#directories = directories
  }

  /**
   * Reserves so much more than the directories hold now, in place of what was reserved before. It is negative if they will hold less.
   *
   * @param advice - A sentence that ends the refusal.
   * @throws `ERR_MACHINE_NO_ROOM`
   */
  reserve(moreBytes: number, advice?: string): Promise<void> {
    return this.#reserve(moreBytes, 0, advice)
  }

  /** As `reserve`, but leaves room for the guests. `writtenBytes` is for the refusal. @throws `ERR_MACHINE_NO_ROOM` */
  reserveBesideGuests(moreBytes: number, writtenBytes = 0): Promise<void> {
    const after = writtenBytes > 0 ? `is after its first ${mib(writtenBytes)}, and ` : ''
    return this.#reserve(moreBytes, SPARE_BYTES, `That ${after}keeps ${mib(SPARE_BYTES)} for the guests`)
  }

  #reserve(moreBytes: number, spareBytes: number, advice: string | undefined): Promise<void> {
    const disposals = this.#disposals
    return turns.run(async () => {
      const { device, folder, freeBytes, heldBytes, reservedBytes } = await this.#look()
      if (moreBytes + spareBytes > Math.max(0, freeBytes - reservedBytes)) {
        const reserved = reservedBytes > 0 ? `, of which ${mib(reservedBytes)} are reserved for other disks that are being written` : ''
        const message = `it needs ${mib(moreBytes + spareBytes)} more, and ${mib(freeBytes - (freeBytes % 2 ** 20))} are free in ${folder}${reserved}`
        throw machineError('ERR_MACHINE_NO_ROOM', `there is no room for ${this.#what}: ${message}${advice ? `. ${advice}` : ''}`)
      }
      if (disposals !== this.#disposals) return
      // A peer may have named no number.
      this.#untakenBytes = moreBytes || 0
      account.set(this, { device, finalBytes: heldBytes + this.#untakenBytes })
    })
  }

  /** The most that `reserve` would grant now. */
  availableBytes(): Promise<number> {
    return turns.run(async () => {
      const { freeBytes, reservedBytes } = await this.#look()
      return Math.max(0, freeBytes - reservedBytes)
    })
  }

  /** Announces a write, and reserves more if the reservation is used up. @throws `ERR_MACHINE_NO_ROOM` */
  async take(lengthBytes: number): Promise<void> {
    if (lengthBytes > this.#untakenBytes) await this.reserve(Math.max(lengthBytes, STEP_BYTES))
    this.#untakenBytes -= lengthBytes
  }

  /** The writer may reserve again afterwards. */
  [Symbol.dispose](): void {
    this.#disposals++
    this.#untakenBytes = 0
    account.delete(this)
  }

  async #look(): Promise<{ device: number; folder: string; freeBytes: number; heldBytes: number; reservedBytes: number }> {
    const folder = dirname(this.#directories[0])
    const { dev: device } = await stat(folder)
    let reservedBytes = 0
    for (const [other, { device: theirs, finalBytes }] of [...account])
      if (other !== this && theirs === device) reservedBytes += Math.max(0, finalBytes - (await other.#heldBytes()))
    const heldBytes = await this.#heldBytes()
    // This comes last, so that what is written meanwhile counts twice rather than not at all.
    const { bavail, bsize } = await statfs(folder)
    return { device, folder, freeBytes: bavail * bsize, heldBytes, reservedBytes }
  }

  async #heldBytes(): Promise<number> {
    let bytes = 0
    // What is renamed or deleted meanwhile counts as not yet written.
    for (const directory of this.#directories)
      for (const name of await readdir(directory).catch(() => []))
        bytes += ((await stat(join(directory, name)).catch(() => undefined))?.blocks ?? 0) * 512
    return bytes
  }
}

/** Writes a size in whole MiB, rounded up. */
export const mib = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20).toLocaleString('en')} MiB`
