import { isDwcpError, type NodeId, type Principal } from '@dwcp/interface'
import { keyOf, quorumOf, votersOnly } from '../../pbft/data/configuration.js'
import type { PbftContent, PbftMessage } from '../../pbft/data/message.js'
import type { PbftWrite } from '../../pbft/data/stored.js'
import type { Pbft } from '../../pbft/pbft.js'
import type { Read } from '../../raft/ready-builder.js'
import { decodePbftMessage, encodePbftMessage } from '../../wire/pbft-codec.js'
import { MessageBatcher } from '../messages/message-batcher.js'
import type { Protocol, ProtocolStatus } from '../protocol.js'
import type { StoredSnapshot } from '../state/member-log.js'
import { partitionOf } from '../state/proposal.js'
import { proofOf } from './evidence.js'
import { PbftAdmin } from './pbft-admin.js'
import type { PbftHost } from './pbft-host.js'
import { hasQuorum, problemOf } from './pbft-problem.js'
import { PbftSnapshots } from './pbft-snapshots.js'

/** How often the members' statuses are looked at for what the core does not do itself. */
const REVIEW_MS = 50

/** PBFT, as the driver of an epoch runs it. It listens to every member, trusted or not, and checks each message before the core sees it. */
export class PbftProtocol implements Protocol<PbftWrite, PbftMessage> {
  readonly core: Pbft
  readonly admin: PbftAdmin
  readonly #host: PbftHost
  readonly #batcher: MessageBatcher
  readonly snapshots: PbftSnapshots
  readonly #receiving: readonly Disposable[]
  /** The version that this member has offered of each state machine. */
  readonly #offered = new Map<string, number>()
  /** The reads that the core has refused. */
  readonly #waitingReads = new Set<number>()
  #lastSent: { readonly content: PbftContent; readonly bytes: Uint8Array } | undefined
  #hasRefused = false
  #lacksQuorum = false
  #keptEvidence = 0
  #reviewMs = 0
  #problem: string | undefined
  #newcomers: readonly NodeId[] = []

  constructor(core: Pbft, host: PbftHost) {
    this.core = core
    this.#host = host
    this.admin = new PbftAdmin(core, host)
    this.#batcher = MessageBatcher.of(host.transport)
    this.snapshots = new PbftSnapshots(core, host)
    this.#receiving = [
      this.snapshots,
      this.#batcher.watch((member) => host.step(() => core.linkDown(member))),
      this.#batcher.receive(host.name, (from, bytes) => this.#receive(from, bytes)),
    ]
  }

  get isNewcomer(): boolean {
    return !this.core.hasKey
  }

  get isBegun(): boolean {
    return this.core.isBegun
  }

  /** A quorum that has begun has f + 1 honest members, which is enough to invite the others. */
  get isEstablished(): boolean {
    const others = [...this.core.statuses.values()].filter(({ isBegun }) => isBegun)
    return this.isBegun && others.length + 1 >= quorumOf(this.#host.signatures.configuration.members.length)
  }

  get unheard(): readonly NodeId[] {
    const { id, statuses } = this.core
    return this.#host.signatures.configuration.members.filter((member) => member !== id && !statuses.has(member))
  }

  send(message: PbftMessage): void {
    const { clock, name, signatures } = this.#host
    const { content, to } = message
    if (this.#lastSent?.content !== content) this.#lastSent = { content, bytes: encodePbftMessage(signatures, content) }
    if (this.core.mayWait(message)) this.#batcher.sendLater(to, name, this.#lastSent.bytes, clock)
    else this.#batcher.send(to, name, this.#lastSent.bytes)
  }

  prepareWrite(write: PbftWrite, received: StoredSnapshot | undefined): () => Promise<void> {
    return this.#host.records.prepare(write, received)
  }

  /** The core repeats what it has taken. What it cannot take yet is offered again after each turn, in the same order. */
  submit(proposal: Uint8Array): boolean {
    const isTaken = !this.#hasRefused && this.#take(proposal)
    this.#hasRefused = !isTaken
    this.#host.scheduleTurn()
    return isTaken
  }

  requestRead(id: number): void {
    if (!this.core.read(id)) this.#waitingReads.add(id)
    this.#host.scheduleTurn()
  }

  answer(reads: readonly Read[]): void {
    for (const { id, index } of reads) if (index !== undefined) this.#host.requests.setReadIndex(id, index)
  }

  turned(): void {
    const { core } = this
    if (!core.isBegun) return
    this.#offerMachines()
    for (const id of this.#waitingReads) if (core.read(id) && this.#waitingReads.delete(id)) this.#host.scheduleTurn()
    if (this.#hasRefused) this.#submitAgain(false)
    const { epochName, logger, record, signatures } = this.#host
    for (; this.#keptEvidence < core.evidence.length; this.#keptEvidence += 1) {
      const contradiction = core.evidence[this.#keptEvidence]
      const found =
        contradiction &&
        record.keep(proofOf(epochName, signatures.configuration, contradiction), (error) =>
          logger.warn({ error: String(error) }, 'evidence could not be stored'),
        )
      if (found) logger.error({ member: found.member, kind: found.kind }, 'a member has signed two messages that contradict each other')
    }
  }

  /** The snapshot may cover commands whose outcome this member has not seen. They are applied once however often they come. */
  restored(): void {
    this.#submitAgain(true)
  }

  tick(nowMs: number): void {
    if (nowMs < this.#reviewMs) return
    this.#reviewMs = nowMs + Math.min(REVIEW_MS, this.#host.retryMs / 10)
    this.snapshots.review()
    this.admin.admitNewKeys(nowMs)
    const { core } = this
    const { configuration } = this.#host.signatures
    const others = [...core.statuses].flatMap(([member, { key }]) => (key === keyOf(configuration, member) ? [] : [member]))
    this.#newcomers = core.hasKey ? others : [core.id, ...others]
    this.#problem = problemOf(core)
    const lacksQuorum = core.isBegun && !core.isSealed && !hasQuorum(core)
    if (lacksQuorum && !this.#lacksQuorum) this.#host.logger.warn({ problem: this.#problem }, 'commands wait for a quorum')
    this.#lacksQuorum = lacksQuorum
  }

  status(): ProtocolStatus {
    const { commitIndex, id, isBegun, primary, view } = this.core
    const role = primary === id ? 'leader' : primary === undefined && isBegun ? 'candidate' : 'follower'
    const { members: names, keys: publicKeys, operators } = this.#host.signatures.configuration
    const members = votersOnly(names)
    const keys = Object.fromEntries(names.map((name, at) => [name, publicKeys[at] ?? '']))
    const position = { role, leader: primary, term: view, primary, view, commitIndex, keys, operators: [...operators] } as const
    return { protocol: 'pbft', faultModel: 'byzantine', ...position, members, newcomers: this.#newcomers, problem: problemOf(this.core) }
  }

  observed(): readonly unknown[] {
    const { isBegun, isSealed, primary, view } = this.core
    return [view, primary, isBegun, isSealed, this.#keptEvidence, this.#problem, this.#newcomers.join(), this.snapshots.mayCompact]
  }

  [Symbol.dispose](): void {
    for (const one of this.#receiving) one[Symbol.dispose]()
  }

  #take(proposal: Uint8Array): boolean {
    return this.core.serves(partitionOf(proposal)) && this.core.submit({ kind: 'command', proposal })
  }

  #submitAgain(isAll: boolean): void {
    this.#hasRefused = false
    this.#host.requests.submitAgain(isAll, (proposal) => {
      const isTaken = this.#take(proposal)
      if (isTaken) this.#host.scheduleTurn()
      else this.#hasRefused = true
      return isTaken
    })
  }

  #offerMachines(): void {
    for (const [machine, [, version]] of this.#host.machines.versions) {
      if (this.#offered.get(machine) === version || !this.core.submit({ kind: 'offer', machine, version })) continue
      this.#offered.set(machine, version)
      this.#host.scheduleTurn()
    }
  }

  #receive({ nodeId: from }: Principal, bytes: Uint8Array): void {
    const { logger, signatures } = this.#host
    if (!signatures.configuration.members.includes(from)) return
    try {
      const message = { from, to: this.core.id, content: decodePbftMessage(signatures, bytes) }
      if (this.core.accepts(message)) this.#host.step(() => this.core.step(message))
    } catch (error) {
      if (!isDwcpError(error, 'ERR_ACP_MALFORMED')) throw error
      // A liar could fill the log with warnings.
      logger.debug({ from, error: error.message }, 'a message was refused')
    }
  }
}
