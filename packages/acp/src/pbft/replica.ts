import type { MemberId } from '../raft/quorum.js'
import { faultsOf, keyOf, type PbftConfiguration, primaryOf, quorumOf } from './data/configuration.js'
import { type Certificate, type Contradiction, FIRST_CHECKPOINT, type Statement } from './data/message.js'
import type { Ballot, PbftRecovered } from './data/stored.js'
import { Execution } from './execution.js'
import type { PbftOptions } from './options.js'
import { Outbox } from './outbox.js'
import type { Claim, MemberKey, Signatures } from './signatures.js'
import { isContradiction } from './verification.js'

/** The state that all parts of a PBFT member share. */
export class Replica {
  readonly id: MemberId
  readonly signatures: Signatures
  readonly configuration: PbftConfiguration
  readonly key: MemberKey
  readonly options: PbftOptions
  readonly outbox: Outbox
  readonly members: readonly MemberId[]
  readonly others: readonly MemberId[]
  readonly faults: number
  readonly quorum: number
  /** A member that has lost its votes has lost its key with them. It only follows, until an epoch begins with its new key. */
  readonly hasKey: boolean
  ballot: Ballot
  execution: Execution
  stable: Certificate = FIRST_CHECKPOINT
  /** The time that this member has seen pass. It leaves out stalls of the process, which say nothing about the others. */
  nowMs = 0

  constructor(id: MemberId, signatures: Signatures, key: MemberKey, { ballot, snapshot }: PbftRecovered, options: PbftOptions) {
    this.id = id
    this.signatures = signatures
    this.configuration = signatures.configuration
    this.key = key
    this.options = options
    this.outbox = new Outbox(id)
    this.members = this.configuration.members
    this.others = this.members.filter((member) => member !== id)
    this.faults = faultsOf(this.members.length)
    this.quorum = quorumOf(this.members.length)
    this.hasKey = keyOf(this.configuration, id) === key.publicKey
    // A member whose disk has lost the state must get one before it executes the batches that it still has.
    this.ballot = snapshot ? ballot : { ...ballot, isBegun: false }
    this.execution = new Execution(signatures, snapshot)
  }

  get view(): number {
    return this.ballot.view
  }

  /** Whether the view has begun. */
  get isActive(): boolean {
    return this.ballot.change === undefined
  }

  get primary(): MemberId {
    return primaryOf(this.configuration, this.view)
  }

  get executed(): number {
    return this.execution.sequence
  }

  sign(claim: Claim): Statement {
    return this.signatures.sign(this.id, this.key, claim)
  }

  store(changes: Partial<Ballot>): void {
    this.ballot = { ...this.ballot, ...changes }
    this.outbox.flush({ ballot: this.ballot })
  }

  isLiar(member: MemberId): boolean {
    return this.ballot.evidence.some(([{ signer }]) => signer === member)
  }

  /** Keeps two statements as evidence if they contradict each other. One proof for each member is enough. */
  compare(contradiction: Contradiction): void {
    if (!isContradiction(contradiction) || this.isLiar(contradiction[0].signer)) return
    this.store({ evidence: [...this.ballot.evidence, contradiction] })
    this.outbox.send(this.others, { kind: 'evidence', contradiction })
  }

  /** The certificate of the statements that agree with this claim, if they are a quorum. */
  certify({ digest, sequence, view }: Omit<Claim, 'kind'>, statements: Iterable<Statement>): Certificate | undefined {
    const equal = [...statements].filter((one) => one.view === view && one.sequence === sequence && one.digest === digest)
    if (equal.length < this.quorum) return undefined
    return { view, sequence, digest, signatures: equal.slice(0, this.quorum).map(({ signer, signature }) => ({ signer, signature })) }
  }
}
