import { expect } from 'vitest'
import type { Entry } from './ledger.ts'

/** The key for whose number several clients race. Each other key belongs to the client of that name. */
export const SHARED = 'shared'

/** Is told what the clients and readers of a ledger get, and throws at the first contradiction. */
export class LedgerJudge {
  /** How far each client and reader has come. */
  readonly progress: Map<string, number> = new Map()
  readonly #read: Entry[] = []
  readonly #shared = new Set<number>()

  answered(name: string, key: string, count: number): void {
    const told = this.progress.get(name) ?? 0
    if (key === SHARED) expect(this.#shared.size, `${count} was given twice`).toBeLessThan(this.#shared.add(count).size)
    else expect(count, `a call was lost or repeated: ${name}`).toBe(told + 1)
    this.progress.set(name, told + 1)
  }

  /** Each reader must get what any other has got at that position, so nothing that was not durable. */
  read(name: string, entry: Entry): void {
    const position = this.progress.get(name) ?? 0
    expect(entry, `entry ${position} of ${name}`).toEqual((this.#read[position] ??= entry))
    this.progress.set(name, position + 1)
  }

  entriesOf(key: string): readonly Entry[] {
    return this.#read.filter((entry) => entry.key === key)
  }

  /** Checks that each answer is there exactly once, after a reader has reached the end. @returns how many entries each key has. */
  finish(ownKeys: readonly string[]): ReadonlyMap<string, number> {
    for (const key of ownKeys) expect(this.entriesOf(key), key).toHaveLength(this.progress.get(key) ?? -1)
    expect(this.entriesOf(SHARED)).toHaveLength(this.#shared.size)
    expect(new Set(this.#read.map(({ secret }) => secret)).size).toBe(this.#read.length)
    const counts = new Map<string, number>()
    for (const [at, { key, count, atMs }] of this.#read.entries()) {
      counts.set(key, (counts.get(key) ?? 0) + 1)
      if (count !== counts.get(key) || atMs < (this.#read[at - 1]?.atMs ?? 0)) expect.fail(`entry ${at} is out of order`)
    }
    return counts
  }
}
