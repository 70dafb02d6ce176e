import type { World } from '@dwcp/sim'
import type { Entry } from '../../src/raft/entry.ts'
import { Invariants } from './invariants.ts'
import type { End, Member, MemberOptions } from './member.ts'
import type { MemberNode, OnDisk, Wire } from './member-types.ts'
import { endInWords, inNext, NextEpoch } from './next-epoch.ts'
import { Operator } from './operator.ts'

type EpochOptions = Omit<MemberOptions, 'invariants' | 'sealed'>

/** The second epoch of a group. Its members run on the same machines as those of the first. */
export class Epochs {
  readonly operator: Operator
  readonly #world: World<Wire, Entry, OnDisk>
  readonly #options: EpochOptions
  readonly #members = new Map<string, Member>()
  readonly #nodes = new Map<string, MemberNode>()
  /** The end of the first epoch, as each member saw it. */
  readonly #ends = new Map<string, End>()
  readonly #over = new Set<string>()
  /** The invariants of the second epoch, once that can begin. */
  invariants: Invariants | undefined

  constructor(world: World<Wire, Entry, OnDisk>, first: Operator, options: EpochOptions, isDoomed: boolean) {
    this.#world = world
    this.#options = options
    this.operator = new Operator(world, this.#members, this.#nodes, undefined, this, isDoomed)
    this.operator.other = first
    first.other = this.operator
  }

  lost(inSecond: string, isWhole: boolean): void {
    this.invariants?.lost(inSecond)
    if (!isWhole) return
    const id = inSecond.slice(0, -1)
    this.#ends.delete(id)
    this.#over.delete(id)
  }

  isOver(id: string): boolean {
    return this.#over.has(id)
  }

  /** Checks that all members see the same end: its place, the next members and the state. */
  sealed(id: string, end: End): void {
    const [known] = this.#ends.values()
    if (known && endInWords(known) !== endInWords(end))
      throw new Error(`${id} saw the epoch end with ${endInWords(end)}, others with ${endInWords(known)}`)
    this.#ends.set(id, end)
    this.invariants ??= new Invariants({ ...end.next, incoming: end.next.incoming.map(inNext) }, undefined, end.index)
  }

  /** @param retire - Called when the member's part in the first epoch is over. */
  add(id: string, retire: () => void): void {
    const options = {
      ...this.#options,
      first: [],
      sealed: () => undefined,
      invariants: () => {
        if (!this.invariants) throw new Error('an epoch begins before the one before has ended')
        return this.invariants
      },
    }
    this.#world.add(inNext(id), (node) => {
      this.#nodes.set(node.id, node)
      // This removes the member from before the restart.
      this.#members.delete(node.id)
      const joined = (member: Member): void => void this.#members.set(node.id, member)
      const end = (): End | undefined => this.#ends.get(id)
      return new NextEpoch(node, options, end, joined, () => {
        if (this.#over.has(id)) return
        this.#over.add(id)
        retire()
      })
    })
  }
}
