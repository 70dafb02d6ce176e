import type { MemberId } from './quorum.js'

/** How many members one member begins to call in one beat. Hundreds of handshakes at once would cost a leader the lead. */
export const FIRST_CALLS_MAX = 50
/** A member is called in so many beats in a row. One that must first open another epoch misses the first calls. */
const CALL_BEATS = 4

/** Spreads the calls to members that may be dead: each is called soon, and after that they take turns. */
export class Calls {
  /** The members that are called in this beat. */
  current: readonly MemberId[] = []
  readonly #repeatedMax: number
  /** The beat in which each member's last turn began, the earliest first. */
  readonly #turns = new Map<MemberId, number>()
  #beat = 0

  /** @param repeatedMax - A member gets another turn only while fewer than so many are called. */
  constructor(repeatedMax: number) {
    this.#repeatedMax = repeatedMax
  }

  /** How many of the wanted members have had a turn. */
  get count(): number {
    return this.#turns.size
  }

  has(member: MemberId): boolean {
    return this.#turns.has(member)
  }

  forget(member: MemberId): void {
    this.#turns.delete(member)
  }

  /** Chooses {@link Calls.current} from `wanted`. @returns how many have their first turn, which is at most `firstMax`. */
  beat(wanted: readonly MemberId[], firstMax: number): number {
    if (wanted.length + this.#turns.size + this.current.length === 0) return 0
    this.#beat += 1
    const staying = new Set(wanted)
    const going: MemberId[] = []
    const resting: MemberId[] = []
    for (const [member, beat] of this.#turns) {
      if (!staying.delete(member)) this.#turns.delete(member)
      else (this.#beat < beat + CALL_BEATS ? going : resting).push(member)
    }
    const first = [...staying].slice(0, firstMax)
    const beginning = [...first, ...resting.slice(0, Math.max(0, this.#repeatedMax - going.length - first.length))]
    for (const member of beginning) {
      this.#turns.delete(member)
      this.#turns.set(member, this.#beat)
    }
    this.current = [...going, ...beginning]
    return first.length
  }
}
