import { execFileSync } from 'node:child_process'
import { closeSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'

const CHUNK = Buffer.alloc(65_536)

/** Gives each member a small disk in memory, which a test can fill completely. This needs the right to mount. */
export class SmallDisks implements Disposable {
  readonly #directory: string
  readonly #mounted: string[] = []

  private constructor(directory: string) {
    this.#directory = directory
  }

  /** Mounts the disks. Returns undefined, and prints a warning, if this process may not mount. */
  static open(directory: string, ids: readonly string[], diskMiB = 48): SmallDisks | undefined {
    const disks = new SmallDisks(directory)
    try {
      for (const id of ids) {
        const path = join(directory, id)
        mkdirSync(path)
        execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${diskMiB}m`, 'tmpfs', path], { stdio: 'pipe' })
        disks.#mounted.push(path)
      }
      return disks
    } catch (error) {
      disks[Symbol.dispose]()
      process.stderr.write(`NOT TESTED WITH FULL DISKS: ${String(error)}\n`)
      return undefined
    }
  }

  /** Fills a disk, so that nothing can be written to it until {@link SmallDisks.free}. */
  fill(id: string): void {
    const file = openSync(this.#fillerOf(id), 'w')
    try {
      // Until there is no space.
      for (;;) writeSync(file, CHUNK)
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error
    } finally {
      closeSync(file)
    }
  }

  free(id: string): void {
    rmSync(this.#fillerOf(id))
  }

  #fillerOf(id: string): string {
    return join(this.#directory, id, 'filler')
  }

  [Symbol.dispose](): void {
    for (const path of this.#mounted) execFileSync('umount', ['-l', path])
  }
}
