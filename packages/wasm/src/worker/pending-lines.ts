import type { ProgramLine } from './worker-protocol.js'

/** A slice that logs more lines than twice this many keeps only its last ones. */
const KEPT_LINES = 5000

/**
 * The lines of a durable class that wait for the record of their slice. A trap undoes its slice, and the work that has not caused it is
 * run again, so that work's lines must not get out.
 */
export class PendingLines {
  #finished: ProgramLine[] = []
  #ofSlice: ProgramLine[] = []
  /** Where in the slice's lines those of the present request or timer begin. */
  #workStart = 0
  #droppedCount = 0

  add(line: ProgramLine): void {
    if (this.#ofSlice.push(line) <= 2 * KEPT_LINES) return
    this.#ofSlice.splice(0, KEPT_LINES)
    this.#workStart = Math.max(0, this.#workStart - KEPT_LINES)
    this.#droppedCount += KEPT_LINES
  }

  beginWork(): void {
    this.#workStart = this.#ofSlice.length
  }

  endSlice(): void {
    const [first] = this.#ofSlice
    if (first === undefined) return
    if (this.#droppedCount > 0)
      this.#finished.push({ ...first, text: `${this.#droppedCount} lines were left out, since they came at once` })
    for (const line of this.#ofSlice) this.#finished.push(line)
    this.#ofSlice = []
    this.#workStart = this.#droppedCount = 0
  }

  /** Keeps only the lines of the work that has trapped. */
  undoSlice(): void {
    this.#ofSlice.splice(0, this.#workStart)
    this.endSlice()
  }

  /** Gives the lines of the slices that have ended. */
  take(): readonly ProgramLine[] {
    return this.#finished.splice(0)
  }
}
