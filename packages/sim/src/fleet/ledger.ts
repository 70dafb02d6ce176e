/** One call that appends its name to the workload's list. */
export interface LedgerCall {
  readonly name: string
  /** Set once it is answered. */
  isEntry: boolean
  /** Notes that the workload had `count` entries at some time since this call began, and that the last one was `last`. */
  saw(count: number, last: string): void
  /** Notes that this call became entry `count`, behind `previous`. */
  answered(count: number, previous: string): void
}

/**
 * Judges the answers of one workload, which is a list that only grows. Each call writes, so two nodes that both answer give one place to
 * two calls. It throws at the first answer that contradicts an earlier one.
 */
export class Ledger {
  /** The highest count that an application has been told. */
  acknowledged = 0
  readonly #entries = new Map<number, string>()
  readonly #places = new Map<string, number>()
  #calls = 0
  /** The calls up to this one are not judged, since a loss may have come after their answers. */
  #excusedCalls = 0
  /** Present while a loss is allowed: how many entries must survive it. */
  #kept: number | undefined

  get mayLose(): boolean {
    return this.#kept !== undefined
  }

  begin(caller: string): LedgerCall {
    const number = ++this.#calls
    const name = `${caller}-${number}`
    const told = this.acknowledged
    const saw = (count: number, last: string): void => {
      const isExcused = this.#kept !== undefined || number <= this.#excusedCalls
      const least = isExcused ? Math.min(told, this.#kept ?? 0) : told
      if (count < least) throw new Error(`answers are lost: it had acknowledged ${least} entries, and ${name} finds ${count}`)
      if (count > this.#calls) throw new Error(`a call is doubled: ${name} finds ${count} entries after ${this.#calls} calls`)
      if (!isExcused && count > 0) this.#note(count, last)
      if (number > this.#excusedCalls) this.acknowledged = Math.max(this.acknowledged, count)
    }
    const answered = (count: number, previous: string): void => {
      saw(count - 1, previous)
      saw(count, name)
      call.isEntry = true
    }
    const call = { name, isEntry: false, saw, answered }
    return call
  }

  /** Call this when a command has said that all but the first `kept` entries may be lost. That holds until `endLoss`. */
  allowLoss(kept: number): void {
    this.#kept = Math.min(kept, this.#kept ?? kept)
  }

  endLoss(): void {
    const kept = this.#kept
    if (kept === undefined) return
    for (const count of this.#entries.keys()) if (count > kept) this.#entries.delete(count)
    for (const [name, count] of this.#places) if (count > kept) this.#places.delete(name)
    this.acknowledged = Math.min(this.acknowledged, kept)
    this.#excusedCalls = this.#calls
    this.#kept = undefined
  }

  #note(count: number, name: string): void {
    const other = this.#entries.get(count) ?? name
    const place = this.#places.get(name) ?? count
    if (other !== name) throw new Error(`an answer is lost, or two nodes answer: entry ${count} was ${other}, and now is ${name}`)
    if (place !== count) throw new Error(`a call is doubled: ${name} is entry ${place} and entry ${count}`)
    this.#entries.set(count, name)
    this.#places.set(name, count)
  }
}
