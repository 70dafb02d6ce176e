import { statSync } from 'node:fs'
import { sep } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'

/** How often the user's files are polled. */
const POLL_MS = 30
/** Libraries have many files and seldom change, so only one in this many polls includes them. */
const POLLS_FOR_LIBRARIES = 30

/**
 * The files of one build, each as it was before it was read. It polls their status, since events of the file system miss some saves: those
 * by renaming, in a folder that was replaced, behind a link, or on a mounted drive.
 */
export class WatchedFiles {
  readonly #stamps = new Map<string, string>()

  /** Adds a file, which need not exist. */
  add(path: string): void {
    if (!this.#stamps.has(path)) this.#stamps.set(path, stampOf(path))
  }

  /** Whether a file is no longer as it was when it was added. */
  hasChanged(withLibraries: boolean = true): boolean {
    for (const [path, stamp] of this.#stamps)
      if ((withLibraries || !path.includes(`${sep}node_modules${sep}`)) && stampOf(path) !== stamp) return true
    return false
  }

  /** Resolves to true at the first change, and to false after `timeoutMs` or when `signal` aborts. */
  async changed(signal: AbortSignal, timeoutMs: number = Infinity): Promise<boolean> {
    const endMs = performance.now() + timeoutMs
    for (let polls = 1; !signal.aborted && performance.now() < endMs; polls++) {
      const hasChanged = this.hasChanged(polls % POLLS_FOR_LIBRARIES === 0)
      // After a change, the pause lets an editor finish what it writes.
      await pause(POLL_MS)
      if (hasChanged) return true
    }
    return false
  }
}

function stampOf(path: string): string {
  try {
    const { ino, size, mtimeMs, ctimeMs } = statSync(path)
    return `${ino} ${size} ${mtimeMs} ${ctimeMs}`
  } catch {
    // The build says what is wrong with such a file.
    return ''
  }
}
