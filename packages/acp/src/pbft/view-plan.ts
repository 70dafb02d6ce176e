import { reachedBy } from './data/configuration.js'
import type { Acceptance, Digest, ViewChange } from './data/message.js'

/**
 * The batch that may have been decided at each sequence number, by a quorum's view changes.
 *
 * A batch that was decided by commits has the latest proof among them. One that was decided by the votes of all is the latest vote of
 * every honest member, in that view or a later one. So the later of the two counts, and in the same view the proof.
 *
 * @param honest - How many of these members are honest at least. They are more than half of them, and more than may lie.
 */
export function mayBeDecided(changes: readonly ViewChange[], honest: number): ReadonlyMap<number, Digest> {
  const latest = new Map<number, Acceptance>()
  const weigh = (one: Acceptance): void => {
    if (one.view > (latest.get(one.sequence)?.view ?? -1)) latest.set(one.sequence, one)
  }
  for (const certificate of changes.flatMap(({ prepared }) => prepared)) weigh(certificate)
  const views = new Map<string, readonly number[]>()
  for (const { digest, sequence, view } of changes.flatMap(({ accepted }) => accepted)) {
    const key = `${sequence} ${digest}`
    const all = [...(views.get(key) ?? []), view]
    views.set(key, all)
    weigh({ sequence, digest, view: reachedBy(honest, all) ?? -1 })
  }
  return new Map([...latest].map(([sequence, { digest }]) => [sequence, digest]))
}
