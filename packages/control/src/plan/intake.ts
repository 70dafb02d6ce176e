import type { Declared } from './declared.js'
import { releaseTakenBack } from './outcome.js'
import type { Action, History } from './plan-types.js'

/** How many orders are under way at most, beside those that are paced. */
const OTHERS_MAX = 16
/** A decision takes two of the 128 steps of a transaction. */
const DECISIONS_MAX = 32

/** Whether an action costs its node a moment of work and no more. The orders for machines mostly wait, for an image or a guest. */
export const isPaced = (action: Action['action'], workload: Declared | undefined): boolean =>
  (action === 'start' || action === 'upgrade') && workload?.spec.program !== undefined

/** Counts the starts or upgrades of programs in one round against the room that the fleet has for them. */
export class Intake {
  readonly #room: History['room']
  readonly #taken = new Map<string, number>()
  #total = 0

  /** @param room - Without it, there is no limit. */
  constructor(room: History['room']) {
    this.#room = room
  }

  hasRoomOn(node: string): boolean {
    const room = this.#room
    return room === undefined || (this.#total < room.total && (this.#taken.get(node) ?? 0) < room.on(node))
  }

  /** @returns false if there is no room. */
  take(node: string): boolean {
    if (!this.hasRoomOn(node)) return false
    this.#taken.set(node, (this.#taken.get(node) ?? 0) + 1)
    this.#total++
    return true
  }
}

/**
 * The actions of a plan for which there is room. Healing and rollbacks come first. The starts and the upgrades of each program then share
 * what is left evenly, so that a large spec holds up no other.
 */
export function chooseActions(
  actions: readonly Action[],
  { busy, declared, room }: Pick<History, 'busy' | 'room'> & { readonly declared: ReadonlyMap<string, Declared> },
): readonly Action[] {
  const goesByPace = ({ action, subject }: Action): boolean => isPaced(action, declared.get(subject))
  const counts = new Map<string, number>()
  const rankOf = (one: Action): number => {
    if (!goesByPace(one)) return Number(one.action === 'start')
    if (releaseTakenBack(one)) return 0
    const kind = `${one.action} ${declared.get(one.subject)?.program}`
    const count = (counts.get(kind) ?? 0) + 1
    counts.set(kind, count)
    return count
  }
  for (const one of busy.values()) rankOf(one)
  const intake = new Intake(room)
  let othersLeft = OTHERS_MAX - [...busy.values()].filter((one) => !goesByPace(one)).length
  return actions
    .map((action) => ({ action, rank: rankOf(action) }))
    .sort((one, other) => one.rank - other.rank)
    .flatMap(({ action }) => ((goesByPace(action) ? intake.take(action.node) : othersLeft-- > 0) ? [action] : []))
    .slice(0, DECISIONS_MAX)
}
