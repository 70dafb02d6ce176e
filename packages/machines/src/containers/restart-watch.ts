import { SerialQueue } from '@dwcp/base'
import type { HostedWorkload } from '@dwcp/interface'
import type { MachineFiles } from '../qemu/machine-files.js'
import { SECTOR_BYTES } from './boot-loader.js'
import { readDisk } from './disk-access.js'
import { RESTARTS_OFFSET, STEADY_SECONDS } from './guest-restarts.js'

/** The first of these ends may follow a long run. The others have each come early. */
const LOOPING_ENDS = 4
const CRASH_LOOP = {
  name: 'crash-loop',
  problem: `is in a crash loop, since its command keeps ending within ${STEADY_SECONDS} s of its restart: "dwcp logs" may say why`,
}
/** A move can cut in two the line that tells of the end of a crash loop, and a read can fail. */
const AGAIN_MS = 10_000

/** Follows the restarts of an image's command. They are read from the disk, so they move with it, and no output can change them. */
export class RestartWatch {
  count = 0
  condition: HostedWorkload['condition']
  readonly #files: MachineFiles
  readonly #closed: AbortSignal
  readonly #reads = new SerialQueue()
  #onChange: (() => void) | undefined
  #isDue = false
  #timer: NodeJS.Timeout | undefined

  /** @param closed - Aborts when the node lets go of the machine. */
  constructor(files: MachineFiles, closed: AbortSignal) {
    this.#files = files
    this.#closed = closed
  }

  /** Takes the one function that is called at each change. The machine may have arrived with restarts, or have been found so. */
  follow(onChange: () => void): void {
    this.#onChange = onChange
    this.look()
  }

  /** Reads the guest's record soon. */
  look(): void {
    if (this.#isDue) return
    this.#isDue = true
    void this.#reads.run(async () => {
      this.#isDue = false
      clearTimeout(this.#timer)
      if (this.#closed.aborted) return
      const record = await readDisk(this.#files, RESTARTS_OFFSET, SECTOR_BYTES).catch(() => undefined)
      if (record !== undefined) this.#take(record.toString('latin1'))
      if (record === undefined || this.condition !== undefined) this.#timer = setTimeout(() => this.look(), AGAIN_MS).unref()
    })
  }

  #take(record: string): void {
    const [, count = 0, ends = 0] = /^(\d{1,9}) (\d{1,9})\n/.exec(record)?.map(Number) ?? []
    const condition = ends >= LOOPING_ENDS ? CRASH_LOOP : undefined
    if (this.#closed.aborted || (count === this.count && condition === this.condition)) return
    this.count = count
    this.condition = condition
    this.#onChange?.()
  }
}
