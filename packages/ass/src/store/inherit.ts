import type { Replica } from '../replica/replica.js'
import { nameOf } from '../spaces.js'
import { StrongCopies } from '../strong/strong-copies.js'
import { rulesOf } from './maps.js'

/**
 * Writes the values of a former fleet anew, since its records are signed for that fleet alone. Entries that other nodes own are left
 * out: this node cannot write in their names.
 */
export function inherit(from: Replica, to: Replica): void {
  const formerCopies = new StrongCopies(from)
  const copies = new StrongCopies(to)
  for (const space of from.spaces()) {
    if (space.owner !== undefined && space.owner !== to.node) continue
    const map = nameOf('map', space)
    const strongMap = nameOf('strong', space)
    for (const key of from.keys(space)) {
      if (strongMap !== undefined) {
        const { entry, rank } = formerCopies.get(strongMap, key)
        if (entry === undefined) copies.supersede(strongMap, key, rank)
        else copies.copy(strongMap, key, entry)
      } else if (nameOf('counter', space) !== undefined) to.increment(space, key, from.count(space, key))
      else to.set(space, key, from.get(space, key, map === undefined ? undefined : rulesOf(from, map)))
    }
  }
}
