import type { MemberId } from '../raft/quorum.js'
import type { Certificate, Digest, Statement, Status } from './data/message.js'
import { CHECKPOINT_BATCHES, WINDOW_BATCHES } from './options.js'
import type { Replica } from './replica.js'
import type { Slots } from './slots.js'

/** A quorum has signed another history than this member has. More members lie than the group can bear, or this one's data is wrong. */
class DivergedHistory extends Error {}

/**
 * The members sign the chain of all batches from time to time (Castro and Liskov, § 4.3). What a quorum has signed is stable, and no view
 * change has to prove it again. The checkpoint at 0 is of the first state: the epoch begins when a quorum has the same one.
 */
export class Checkpoints {
  readonly #replica: Replica
  readonly #slots: Slots
  readonly #votes = new Map<number, Map<MemberId, Statement>>()
  /** This member's chain at each checkpoint from the stable one on. */
  readonly #chains = new Map<number, Digest>()
  /** The first state of each member, as it has signed it. */
  readonly origins: Map<MemberId, Digest> = new Map()

  constructor(replica: Replica, slots: Slots) {
    this.#replica = replica
    this.#slots = slots
  }

  wants({ sequence }: Statement): boolean {
    const { ballot, stable } = this.#replica
    if (sequence === 0) return !ballot.isBegun
    return sequence % CHECKPOINT_BATCHES === 0 && sequence > stable.sequence && sequence <= stable.sequence + WINDOW_BATCHES
  }

  take(statement: Statement): void {
    const { digest, sequence, signer } = statement
    if (!this.wants(statement)) return
    if (sequence === 0) return void this.origins.set(signer, digest)
    const votes = this.#votes.get(sequence) ?? new Map<MemberId, Statement>()
    this.#votes.set(sequence, votes)
    const known = votes.get(signer)
    if (known) return this.#replica.compare([known, statement])
    const certificate = this.#replica.certify(statement, votes.set(signer, statement).values())
    if (certificate) this.adopt(certificate)
  }

  /** Signs the checkpoint that the execution has reached, if it is one. The vote says that the batches are on this member's disk. */
  executed(): void {
    const { chain, sequence } = this.#replica.execution
    if (sequence % CHECKPOINT_BATCHES !== 0) return
    this.#chains.set(sequence, chain)
    if (sequence > this.#replica.stable.sequence) this.#send(this.#replica.members, sequence, chain)
    this.#settle()
  }

  adopt(certificate: Certificate): void {
    if (certificate.sequence <= this.#replica.stable.sequence) return
    this.#slots.record({ kind: 'stable', certificate })
    this.#settle()
  }

  /** Tells the members this one's first state. */
  sendOrigin(receivers: readonly MemberId[]): void {
    this.#send(receivers, 0, this.#replica.execution.origin)
  }

  /** Whether a quorum has this member's first state, or an honest member has begun with it. */
  isOriginAgreed(statuses: ReadonlyMap<MemberId, Status>): boolean {
    const { execution, faults, quorum } = this.#replica
    const equal = [...this.origins].flatMap(([member, digest]) => (digest === execution.origin ? [member] : []))
    return equal.length >= quorum || equal.filter((member) => statuses.get(member)?.isBegun).length > faults
  }

  /** Helps a member whose stable checkpoint has not moved since its last status. */
  repeat(to: MemberId, theirs: number): void {
    const { outbox, stable } = this.#replica
    if (theirs < stable.sequence) outbox.send([to], { kind: 'stable', certificate: stable })
    for (const [sequence, chain] of this.#chains) if (sequence > Math.max(theirs, stable.sequence)) this.#send([to], sequence, chain)
  }

  #send(receivers: readonly MemberId[], sequence: number, digest: Digest): void {
    if (!this.#replica.hasKey) return
    const statement = this.#replica.sign({ kind: 'checkpoint', view: 0, sequence, digest })
    this.#replica.outbox.sendWhenStored(receivers, { kind: 'checkpoint', statement })
  }

  /** @throws {@link DivergedHistory} */
  #settle(): void {
    const { digest, sequence } = this.#replica.stable
    if (sequence > 0 && (this.#chains.get(sequence) ?? digest) !== digest) {
      throw new DivergedHistory(
        `it has another history up to batch ${sequence} than the one that a quorum has signed; save its data directory, and start it with an empty one`,
      )
    }
    for (const at of this.#votes.keys()) if (at <= sequence) this.#votes.delete(at)
    for (const at of this.#chains.keys()) if (at < sequence) this.#chains.delete(at)
    this.#slots.collect()
  }
}
