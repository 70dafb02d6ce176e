import type { MemberId } from './quorum.js'

/** How many members one member begins to call in one beat. Hundreds of handshakes at once would cost a leader the lead. */
export const FIRST_CALLS_MAX = 50
/**
 * How many it begins to call in one beat while those before have not answered. They may only be slow, and each call that is answered late
 * costs both sides a session.
 */
export const FURTHER_CALLS_MAX = 5
/** A member is called in so many beats in a row. One that must first open another epoch misses the first calls. */
const CALL_BEATS = 4

/** Spreads the calls to members that may be dead: each is called soon, and after that they take turns. Those known to be gone only take turns. */
export class Calls {
  /** The members that are called in this beat. */
  current: readonly MemberId[] = []
  readonly #repeatedMax: number
  readonly #isGone: (member: MemberId) => boolean
  /** The beat in which each member's last turn began, the earliest first. */
  readonly #turns = new Map<MemberId, { readonly beat: number; wasGone: boolean }>()
  #beat = 0

  /** @param repeatedMax - A member gets another turn only while fewer than so many are called. */
  constructor(repeatedMax: number, isGone: (member: MemberId) => boolean) {
    this.#isGone = isGone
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
    for (const [member, turn] of this.#turns) {
      const { beat, wasGone } = turn
      // One that has come back is called like a new one.
      if ((wasGone && !this.#isGone(member)) || !staying.delete(member)) this.#turns.delete(member)
      else if (this.#beat < beat + CALL_BEATS) going.push(member)
      else {
        resting.push(member)
        turn.wasGone ||= this.#isGone(member)
      }
    }
    const { gone = [], fresh = [] } = Object.groupBy(staying, (member) => (this.#isGone(member) ? 'gone' : 'fresh'))
    const first = fresh.slice(0, firstMax)
    const beginning = [...first, ...[...gone, ...resting].slice(0, Math.max(0, this.#repeatedMax - going.length - first.length))]
    for (const member of beginning) {
      this.#turns.delete(member)
      this.#turns.set(member, { beat: this.#beat, wasGone: this.#isGone(member) })
    }
    this.current = [...going, ...beginning]
    return first.length
  }
}
