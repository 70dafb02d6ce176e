import type { Program } from '@dwcp/sim'
import { configurationFrom } from '../../src/raft/configuration.ts'
import { isFromLeader } from '../../src/raft/message.ts'
import type { Invariants } from './invariants.ts'
import { type End, Member, type MemberOptions } from './member.ts'
import type { MemberNode, Wire } from './member-types.ts'

/** A member's name in the second epoch. */
export const inNext = (id: string): string => `${id}'`

/** Refuses requests on a node that is not a member of the epoch, or no longer one. */
export const refuseIn =
  (node: MemberNode) =>
  (from: string, wire: Wire): void => {
    if (wire.kind === 'ask') node.send(from, { kind: 'answer', number: wire.number, isRefused: true })
  }

/** A text that is the same for all members that saw the same end. */
export const endInWords = ({ index, next, values }: End): string =>
  JSON.stringify([index, next, [...values].map((entry) => entry.join()).sort()])

function bootstrapIdOf(end: End): number {
  let sum = 0x811c9dc5
  for (const character of endInWords(end)) sum = Math.imul(sum ^ (character.codePointAt(0) ?? 0), 0x01000193)
  return 1 + (sum >>> 0)
}

export interface NextEpochOptions extends Omit<MemberOptions, 'invariants'> {
  readonly invariants: () => Invariants
}

/** Becomes a member of the second epoch when the first one ends here, or when a leader of the second one sends a message. */
export class NextEpoch implements Program<Wire> {
  readonly #node: MemberNode
  readonly #options: NextEpochOptions
  readonly #retire: () => void
  readonly #end: () => End | undefined
  readonly #joined: (member: Member) => void
  #member: Member | undefined
  #isBeginning = false

  constructor(
    node: MemberNode,
    options: NextEpochOptions,
    end: () => End | undefined,
    joined: (member: Member) => void,
    retire: () => void,
  ) {
    this.#node = node
    this.#options = options
    this.#retire = retire
    this.#end = end
    this.#joined = joined
    if (node.disk.value('hardState')) this.#join()
  }

  receive(from: string, wire: Wire): void {
    if (!this.#member && wire.kind === 'raft' && isFromLeader(wire.message.kind)) this.#join()
    if (this.#member) this.#member.receive(from, wire)
    else refuseIn(this.#node)(from, wire)
  }

  tick(): void {
    this.#member?.tick()
    // A majority has begun this epoch, so nobody needs the previous one any more.
    if (this.#member?.raft.leaderId !== undefined) this.#retire()
    const end = this.#end()
    // A member that may have voted here before it lost its disk waits for a leader's message.
    if (this.#member || this.#isBeginning || !end || end.isNewcomer || !end.next.incoming.map(inNext).includes(this.#node.id)) return
    this.#isBeginning = true
    const { disk } = this.#node
    const configuration = configurationFrom({ ...end.next, incoming: end.next.incoming.map(inNext) })
    const bootstrapId = bootstrapIdOf(end)
    disk.set('kept', { mark: { index: end.index, term: 0, configuration }, values: end.values, version: 1 })
    disk.sync((isSynced) => {
      if (!isSynced) return this.#node.crash(500)
      // A leader may have sent a message meanwhile.
      if (this.#member) return
      disk.set('hardState', { term: 0, vote: undefined, recoveryNumber: bootstrapId, bootstrapId })
      disk.sync((isWritten) => (isWritten ? this.#join() : this.#node.crash(500)))
    })
  }

  #join(): void {
    if (this.#member) return
    this.#member = new Member(this.#node, { ...this.#options, invariants: this.#options.invariants() })
    this.#joined(this.#member)
  }
}
