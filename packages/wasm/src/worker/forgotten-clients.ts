import { hash } from 'node:crypto'

/** The hashes of some clients, and the highest forgotten sequence of each. */
export type Generation = readonly [hashes: readonly number[], sequences: readonly number[]]

export interface ForgottenState {
  readonly recent: Generation
  readonly older: Generation
  /** The times of day at which the older generation was full, and the one before it, which is gone. Each is 0 until then. */
  readonly fullMs: readonly [older: number, gone: number]
}

/** At least so many clients are remembered, and at most twice as many. Each checkpoint and each move carries 10 to 18 bytes for each. */
export const GENERATION_CLIENTS = 65_536
/** A client repeats a request for 30 s by default. The rest allows for clocks that differ. */
const REPEAT_MS = 60_000

/**
 * Remembers how far each client had come whose answers are forgotten. This only refuses requests before they are recorded, so a replay
 * need not arrive at the same content.
 */
export class ForgottenClients {
  #recent: Map<number, number>
  #older: Map<number, number>
  #fullMs: ForgottenState['fullMs']

  constructor(state?: ForgottenState) {
    this.#recent = mapOf(state?.recent)
    this.#older = mapOf(state?.older)
    this.#fullMs = state?.fullMs ?? [0, 0]
  }

  /** Whether so many clients have come that one which still repeats a request may have left no trace. */
  get isOverrun(): boolean {
    const [, goneMs] = this.#fullMs
    return goneMs > 0 && Math.abs(Date.now() - goneMs) < REPEAT_MS
  }

  /** The highest sequence of this client whose answer was forgotten, or -1. */
  highestOf(client: string): number {
    return this.#isEmpty ? -1 : this.#highestOf(hashOf(client))
  }

  add(client: string, sequence: number): void {
    const key = hashOf(client)
    this.#recent.set(key, Math.max(sequence, this.#highestOf(key)))
    if (this.#recent.size < GENERATION_CLIENTS) return
    this.#older = this.#recent
    this.#recent = new Map()
    this.#fullMs = [Date.now(), this.#fullMs[0]]
  }

  state(): ForgottenState | undefined {
    return this.#isEmpty ? undefined : { recent: listsOf(this.#recent), older: listsOf(this.#older), fullMs: this.#fullMs }
  }

  get #isEmpty(): boolean {
    return this.#recent.size + this.#older.size === 0
  }

  #highestOf(key: number): number {
    return this.#recent.get(key) ?? this.#older.get(key) ?? -1
  }
}

/** With these 53 bits, fewer than one of 10^10 new clients is taken for a known one, and refused. */
const hashOf = (client: string): number => Number(hash('sha256', client, 'buffer').readBigUInt64BE() >> 11n)

const mapOf = ([hashes, sequences]: Generation = [[], []]): Map<number, number> =>
  new Map(hashes.map((key, at) => [key, sequences[at] ?? 0]))

const listsOf = (clients: ReadonlyMap<number, number>): Generation => [[...clients.keys()], [...clients.values()]]
