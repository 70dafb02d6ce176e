import { faultsOf, primaryOf, quorumOf } from '../../src/pbft/data/configuration.ts'
import type { Batch, Certificate, Item, PbftContent, Request, Statement, ViewChange } from '../../src/pbft/data/message.ts'
import type { Claim, MemberKey } from '../../src/pbft/signatures.ts'
import { encodeItems } from '../../src/wire/pbft-codec.ts'
import { digestOf } from './keys.ts'
import { type Group, Member, type MemberNode, type MemberOptions } from './member.ts'
import { type Image, snapshotOf } from './storage.ts'

/** How a liar departs from the protocol. It runs a real core, and lies about what that says. */
export interface Tactics {
  /** Returns what is sent in place of a message of its core, or undefined to send that. */
  out?(content: PbftContent, to: string): readonly PbftContent[] | undefined
  /** Sees each message that arrives. If it returns false, its core does not. */
  hear?(content: PbftContent, from: string): unknown
  /** Called about once for each heartbeat. */
  beat?(): void
}

export interface Attack {
  readonly name: string
  /** Whether the liars are the first primaries, the ones after the first, or the last ones. */
  readonly seats: 'first' | 'second' | 'last'
  /** Whether it needs view changes or members that lag, which only faults bring about. */
  readonly needsFaults?: boolean
  /** Whether each liar runs two cores under one key, and shows each to a part of the group (Bano and others, "Twins", 2020). */
  readonly hasTwins?: boolean
  /**
   * What the honest members must achieve besides progress. `found slow` and `evidence` are asked for only in runs without other faults,
   * since long round trips explain a slow primary, and a lost message may hide a contradiction.
   */
  readonly outcome?: 'replaced' | 'found slow' | 'evidence'
  tactics(liar: Liar): Tactics
}

/** The liars of one simulation. They share their keys, and have no others. */
export interface Plot {
  readonly attack: Attack
  readonly keys: ReadonlyMap<string, MemberKey>
  /** The first digest that a twin has signed for each place. */
  readonly signed: Map<string, string>
  /** How many messages they have made up, changed or withheld. */
  lies: number
}

export class Liar extends Member {
  readonly plot: Plot
  readonly members: readonly string[]
  readonly honest: readonly string[]
  readonly quorum: number
  readonly faults: number
  readonly timeoutMs: number
  /** The last sequence number that it has seen a vote for. */
  sequence = 0
  /** A state that it serves, though nobody has had it. */
  falseImage: Image | undefined
  readonly #key: MemberKey
  readonly #tactics: Tactics

  constructor(node: MemberNode, group: Group, options: MemberOptions, plot: Plot) {
    super(node, group, options)
    this.plot = plot
    this.members = group.signatures.configuration.members
    this.honest = this.members.filter((member) => !plot.keys.has(member))
    this.quorum = quorumOf(this.members.length)
    this.faults = faultsOf(this.members.length)
    this.timeoutMs = group.options.electionTimeoutMs
    this.#key = options.key
    this.#tactics = plot.attack.tactics(this)
  }

  get isPrimary(): boolean {
    return this.core.primary === this.id
  }

  primaryOf(view: number): string {
    return primaryOf(this.group.signatures.configuration, view)
  }

  /** Whether the member is in the half of the honest ones that gets the other story. */
  isDeceived(member: string): boolean {
    return this.honest.indexOf(member) % 2 === 1
  }

  override tick(nowMs: number): void {
    super.tick(nowMs)
    if (this.core.isBegun && this.node.random.chance(0.2)) this.#tactics.beat?.()
  }

  tell(content: PbftContent, receivers: readonly string[] = this.honest): void {
    this.plot.lies += 1
    for (const to of receivers) this.transmit(to, content)
  }

  tellLater(delayMs: number, content: PbftContent, to: string): readonly PbftContent[] {
    this.node.after(delayMs, () => this.tell(content, [to]))
    return []
  }

  /** Signs in anybody's name. The signature holds only if that is a liar. */
  sign(claim: Claim, signer: string = this.id): Statement {
    return this.group.signatures.sign(signer, this.plot.keys.get(signer) ?? this.#key, claim)
  }

  request(view: number, sequence: number, items: readonly Item[] | Uint8Array, signer: string = this.id): Request {
    const body = items instanceof Uint8Array ? items : encodeItems(items)
    return { statement: this.sign({ kind: 'request', view, sequence, digest: digestOf(body) }, signer), body }
  }

  proposal({ sequence, view }: Pick<Statement, 'view' | 'sequence'>, batch: Batch): PbftContent & { readonly kind: 'pre-prepare' } {
    return {
      kind: 'pre-prepare',
      statement: this.sign({ kind: 'prepare', view, sequence, digest: this.group.signatures.ofBatch(batch) }),
      batch,
      isFast: sequence % 2 === 0,
    }
  }

  /** A proposal with all the votes that the liar can give it. */
  backed(place: Pick<Statement, 'view' | 'sequence'>, batch: Batch): readonly PbftContent[] {
    const proposal = this.proposal(place, batch)
    const { digest, sequence, view } = proposal.statement
    const prepares = [...this.plot.keys.keys()].map(
      (liar) => ({ kind: 'prepare', statement: this.sign(proposal.statement, liar) }) as const,
    )
    return [proposal, ...prepares, { kind: 'accept', view, sequence, digest }, { kind: 'commit', view, sequence, digest }]
  }

  /** A certificate with too few signatures, with the liar's own several times, or with false ones of honest members. */
  forge(claim: Claim): Certificate {
    const ways = [[...this.plot.keys.keys()], this.members.slice(0, this.quorum).map(() => this.id), this.members.slice(0, this.quorum)]
    const signatures = (this.node.random.pick(ways) ?? []).map((signer) => ({ signer, signature: this.sign(claim, signer).signature }))
    return { view: claim.view, sequence: claim.sequence, digest: claim.digest, signatures }
  }

  change(view: number, proofs: Omit<ViewChange, 'statement'>, signer: string = this.id): ViewChange {
    const digest = this.group.signatures.ofViewChange(proofs)
    return { ...proofs, statement: this.sign({ kind: 'view-change', view, sequence: 0, digest }, signer) }
  }

  newView(view: number, changes: readonly ViewChange[]): PbftContent {
    const statement = this.sign({ kind: 'new-view', view, sequence: 0, digest: this.group.signatures.ofNewView(changes) })
    return { kind: 'new-view', newView: { statement, changes } }
  }

  protected override get isLoaded(): boolean {
    return this.plot.attack.hasTwins === true
  }

  protected override hear(from: string, content: PbftContent): void {
    if ((content.kind === 'commit' || content.kind === 'accept') && this.honest.includes(from))
      this.sequence = Math.max(this.sequence, content.sequence)
    // A liar does not turn against itself.
    if (this.#tactics.hear?.(content, from) !== false && content.kind !== 'evidence') super.hear(from, content)
  }

  protected override send(to: string, content: PbftContent): void {
    const instead = this.#tactics.out?.(content, to)
    if (instead) this.plot.lies += 1
    for (const one of instead ?? [content]) this.transmit(to, one)
  }

  protected override serve(to: string, digest: string): void {
    if (this.falseImage && snapshotOf(this.falseImage).digest === digest) this.group.carry(this.node, to, { image: this.falseImage })
    else super.serve(to, digest)
  }
}
