import type { SeededRandom } from '@dwcp/sim'
import { createMemoryWal, type MemoryWalDisk } from '../../src/wal/memory-wal.ts'
import { nameOf, type StoredState, type Wal } from '../../src/wal/wal.ts'
import type { Timeline } from './timeline.ts'

const NEVER = new Promise<never>(() => undefined)

/** One member's disk. Its writes take time, and the process may end just before or after any of them. */
export class Disk {
  readonly logs: MemoryWalDisk = new Map()
  readonly #timeline: Timeline
  readonly #random: SeededRandom
  readonly #damage = new Map<string, { readonly isBallotKnown: boolean; readonly unknownFrom: number }>()
  #process = 0
  #crash: { steps: number; readonly crash: () => void } | undefined

  constructor(timeline: Timeline, random: SeededRandom) {
    this.#timeline = timeline
    this.#random = random
  }

  /** Each write has two steps. */
  crashAfter(steps: number, crash: () => void): void {
    this.#crash = { steps, crash }
  }

  /** Nothing more of this process is written, and none of its calls is answered. */
  endProcess(): void {
    this.#process += 1
    this.#crash = undefined
  }

  lose(): void {
    this.logs.clear()
    this.#damage.clear()
  }

  /** Each log of an epoch loses the end of its entries, and perhaps its snapshot or the certainty of its ballot. */
  damage(): void {
    for (const [name, log] of this.logs) {
      if (log.id.group !== 'main') continue
      const isWhole = this.#random.chance(0.25)
      if (isWhole) log.snapshot = undefined
      log.entries = log.entries.slice(0, isWhole ? 0 : this.#random.below(log.entries.length + 1))
      const unknownFrom = (log.entries.at(-1)?.index ?? log.snapshot?.index ?? 0) + 1
      this.#damage.set(name, { isBallotKnown: this.#random.chance(0.5), unknownFrom })
    }
  }

  open(): Wal {
    const wal = createMemoryWal(this.logs)
    const process = this.#process
    const goesOn = (): boolean => {
      if (process === this.#process && this.#crash && this.#crash.steps-- === 0) this.#crash.crash()
      return process === this.#process
    }
    let freeMs = 0
    const inOrder = <Result>(work: () => Promise<Result>): Promise<Result> =>
      new Promise((resolve) => {
        freeMs = Math.max(freeMs, this.#timeline.nowMs + this.#random.below(3))
        this.#timeline.after(freeMs - this.#timeline.nowMs, () => {
          const done = goesOn() ? work() : NEVER
          if (goesOn()) resolve(done)
        })
      })
    return {
      ...wal,
      log: (id) => {
        const log = wal.log(id)
        const name = nameOf(id)
        return {
          recover: () => inOrder(async () => ({ ...(await log.recover()), ...this.#damage.get(name) })),
          write: (write) =>
            inOrder(() => {
              if (write.isRepaired) this.#damage.delete(name)
              return log.write(write)
            }),
          async store(pieces) {
            const all: Uint8Array[] = []
            for await (const piece of pieces) all.push(piece)
            return inOrder(async () => stateOf(Buffer.concat(all)))
          },
          remove: () =>
            inOrder(() => {
              this.#damage.delete(name)
              return log.remove()
            }),
        }
      },
    }
  }
}

function stateOf(bytes: Uint8Array): StoredState {
  let isDiscarded = false
  return {
    lengthBytes: bytes.length,
    async *read() {
      if (isDiscarded) throw new Error('a state was read after it was discarded')
      yield bytes
    },
    async discard() {
      isDiscarded = true
    },
  }
}
