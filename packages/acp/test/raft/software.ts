import type { World } from '@dwcp/sim'
import type { Entry } from '../../src/raft/entry.ts'
import type { MemberNode, OnDisk, Wire } from './member-types.ts'

const NEWEST = 4

/**
 * The software of each member, which decides the command versions it can apply. Members are upgraded one after the other while the group
 * works.
 */
export class Software {
  /** The highest version that any leader has ever proposed. */
  proposed = 1
  #isResting = false
  readonly #installed = new Map<string, number>()
  readonly #nodes: ReadonlyMap<string, MemberNode>

  constructor(world: World<Wire, Entry, OnDisk>, nodes: ReadonlyMap<string, MemberNode>) {
    this.#nodes = nodes
    const random = world.random.stream('software')
    const replace = (): void => {
      if (this.#isResting) return
      const id = random.pick([...nodes.keys()]) ?? ''
      this.install(id, Math.min(NEWEST, this.of(id) + 1 + random.below(2)))
      world.after(random.unit() * 2000, replace)
    }
    world.after(random.unit() * 2000, replace)
  }

  of(id: string): number {
    return this.#installed.get(id) ?? 1
  }

  /** Ends the upgrades. */
  rest(): void {
    this.#isResting = true
  }

  /** Upgrades a node, which restarts for that. */
  install(id: string, version: number): void {
    if (version <= this.of(id)) return
    this.#installed.set(id, version)
    this.#nodes.get(id)?.crash(50)
  }
}
