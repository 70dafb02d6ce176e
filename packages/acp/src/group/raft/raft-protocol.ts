import type { NodeId } from '@dwcp/interface'
import { type Configuration, type ConfigurationState, membersOf, stateOf } from '../../raft/configuration.js'
import type { Message } from '../../raft/message.js'
import { isLarge, isPaced } from '../../raft/pace.js'
import { countVotes, isVoter } from '../../raft/quorum.js'
import type { Raft } from '../../raft/raft.js'
import type { Read, Write } from '../../raft/ready-builder.js'
import type { Protocol, ProtocolStatus } from '../protocol.js'
import { groupError } from '../state/group-errors.js'
import type { StoredSnapshot } from '../state/member-log.js'
import { AdminOperations } from './admin-operations.js'
import { DiskCheck } from './disk-check.js'
import { LogClock } from './log-clock.js'
import type { RaftHost } from './raft-host.js'
import { RaftMessenger } from './raft-messenger.js'
import { RaftSnapshots } from './raft-snapshots.js'
import { RequestRouter } from './request-router.js'

/** After so many election timeouts without an answer, a voter is reported as silent. A busy one misses fewer. */
const SILENT_TIMEOUTS = 5

/** Raft, as the driver of an epoch runs it. */
export class RaftProtocol implements Protocol<Write, Message> {
  readonly core: Raft
  readonly admin: AdminOperations
  readonly #host: RaftHost
  readonly #router: RequestRouter
  readonly #messenger: RaftMessenger
  readonly snapshots: RaftSnapshots
  readonly #clock: LogClock
  readonly #disk: DiskCheck
  /** Voters whose last message was refused because they are not trusted. */
  readonly #untrusted = new Set<NodeId>()
  #newcomers: readonly NodeId[] = []
  #listed: { readonly configuration: Configuration; readonly members: ConfigurationState } | undefined

  constructor(raft: Raft, host: RaftHost) {
    this.core = raft
    this.#host = host
    this.#clock = new LogClock(host.clock)
    this.snapshots = new RaftSnapshots(raft, host)
    this.admin = new AdminOperations(raft, host)
    this.#messenger = new RaftMessenger(host, {
      message: (message) => {
        this.#untrusted.delete(message.from)
        const { hasGoneBack } = raft
        host.step(() => this.#disk.mayReceive(message) && raft.step(message))
        if (raft.hasGoneBack && !hasGoneBack)
          host.logger.warn({}, 'the disk of this member is an old copy: it has no vote until it has caught up with the others')
      },
      request: (from, bytes) => this.#router.receive(from, bytes),
      report: (from, report) => host.step(() => this.#disk.receive(from, report)),
      snapshot: (message) => host.step(() => raft.step(message)),
      linkDown: (member) => host.step(() => raft.linkDown(member)),
      untrusted: (from) => this.#refuseUntrusted(from),
    })
    this.#router = new RequestRouter(raft, host, this.#clock, this.#messenger)
    this.#disk = new DiskCheck(raft, host, this.#messenger)
  }

  get isNewcomer(): boolean {
    return this.core.isNewcomer
  }

  get isPaced(): boolean {
    return isPaced(this.core.configuration, this.core.id)
  }

  /** A learner of a large group has no election to time. */
  get restMs(): number {
    return this.isPaced ? this.#host.electionTimeoutMs : this.core.restMs
  }

  get isBegun(): boolean {
    return this.core.leaderId !== undefined
  }

  get isEstablished(): boolean {
    return this.isBegun
  }

  /** A follower hears only its leader. */
  get unheard(): readonly NodeId[] {
    return membersOf(this.core.configuration).filter((member) => member !== this.core.id && member !== this.core.leaderId)
  }

  get contacts(): readonly NodeId[] {
    return [...new Set([...this.core.served, ...this.core.called])]
  }

  send(message: Message): void {
    if ('snapshot' in message) this.snapshots.send(message, this.#messenger)
    else if (this.core.isCall(message)) this.#messenger.call(message)
    else if (this.#disk.maySend(message)) this.#messenger.send(message)
  }

  prepareWrite(write: Write, received: StoredSnapshot | undefined): () => Promise<void> {
    return () => this.#host.records.write(write, write.entries, received)
  }

  written(write: Write): void {
    for (const message of write.messages) this.send(message)
  }

  submit(proposal: Uint8Array): boolean {
    return this.#router.forward(proposal)
  }

  requestRead(id: number): void {
    this.#router.requestReadIndex(id)
  }

  answer(reads: readonly Read[]): void {
    this.#router.answer(reads)
  }

  turned(isIdle: boolean): void {
    this.#clock.adjust(this.#host.machines.timeMs, this.core.role === 'leader')
    this.#router.turned()
    if (isIdle) this.snapshots.takeIfLong()
    this.#warnOfRecoveringVoters()
  }

  restored(): void {
    this.snapshots.restored()
  }

  tick(nowMs: number): void {
    this.snapshots.tick(nowMs)
    this.#disk.tick(nowMs)
    if (this.#router.tick(nowMs) && this.#host.log.isInTheWay) this.#host.scheduleTurn()
  }

  status(): ProtocolStatus {
    const { commitIndex, configuration, feederId, hasFeeders, leaderId: leader, newcomers, role, term } = this.core
    const members = this.#membersOf(configuration)
    const { problem } = this.#disk
    const silent = [...members.incoming.filter((voter) => this.core.silenceOf(voter) >= SILENT_TIMEOUTS), ...this.core.unreached]
    return {
      protocol: 'raft',
      faultModel: 'crash',
      role,
      leader,
      term,
      commitIndex,
      members,
      newcomers,
      problem,
      ...(silent.length > 0 && { silent }),
      ...(feederId !== undefined && { feeder: feederId }),
      ...(hasFeeders && { hasFeeders }),
    }
  }

  observed(): readonly unknown[] {
    const { commitIndex, configurationIndex, leaderId, role, term } = this.core
    const { hasCommittedThisTerm, isSealed, isTransferring } = this.core
    const isCommitted = configurationIndex <= commitIndex
    const votes = this.#disk.problem ?? this.#newcomers.join()
    return [role, term, leaderId, configurationIndex, isCommitted, hasCommittedThisTerm, isSealed, isTransferring, votes]
  }

  [Symbol.dispose](): void {
    this.#disk[Symbol.dispose]()
    this.#messenger[Symbol.dispose]()
  }

  /** The status is read many times a second, so the lists of a large group are made once. All readers share them. */
  #membersOf(configuration: Configuration): ConfigurationState {
    if (this.#listed?.configuration === configuration) return this.#listed.members
    const members = stateOf(configuration)
    if (!isLarge(configuration)) return members
    for (const list of Object.values(members)) Object.freeze(list)
    this.#listed = { configuration, members: Object.freeze(members) }
    return members
  }

  /** Refuses a message of an untrusted node. If the trusted voters can never be a majority, waiting requests fail with that reason. */
  #refuseUntrusted(from: NodeId): void {
    this.#host.logger.warn({ from }, 'a message was refused: its sender is not of the trusted domain')
    const { voters } = this.core.configuration
    if (isVoter(voters, from)) this.#untrusted.add(from)
    if (countVotes(voters, (member) => (this.#untrusted.has(member) ? false : undefined)) !== 'lost') return
    const names = [...this.#untrusted].sort().join(', ')
    const message = `"${this.core.id}" accepts messages of the trusted domain only, and its transport does not trust ${names}: see its options "domainOf" and "trust"`
    this.#host.requests.fail(groupError('ERR_ACP_UNTRUSTED', message))
  }

  #warnOfRecoveringVoters(): void {
    const { configuration, id, newcomers } = this.core
    const text = 'a voter came back without some of its stored data: it has no vote until it has caught up'
    for (const member of newcomers)
      if (member !== id && isVoter(configuration.voters, member) && !this.#newcomers.includes(member))
        this.#host.logger.warn({ member }, text)
    this.#newcomers = newcomers
  }
}
