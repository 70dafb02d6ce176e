import type { NodeId, Principal } from '@dwcp/interface'
import { isPaced } from '../../raft/pace.js'
import type { Raft } from '../../raft/raft.js'
import type { Read } from '../../raft/ready-builder.js'
import { encodeAgreement, partitionOf, withTimestamp } from '../state/proposal.js'
import { VersionTracker } from '../state/version-tracker.js'
import { decodeForwardedRequest, type ForwardedRequest } from './forwarded-request.js'
import type { LogClock } from './log-clock.js'
import type { RaftHost } from './raft-host.js'
import type { RaftMessenger } from './raft-messenger.js'
import { type AskedRead, RelayedReads } from './relayed-reads.js'

/** A member's version report expires after this many missed reports. */
const MISSED_REPORTS_MAX = 3

/** Sends this member's commands and reads on their way to the leader, and handles those of other members while it leads or feeds them. */
export class RequestRouter {
  readonly #raft: Raft
  readonly #host: RaftHost
  readonly #clock: LogClock
  readonly #messenger: RaftMessenger
  readonly #versionTracker: VersionTracker
  /** Reads that wait for Raft's answer, with the member that asked and its number for the read. */
  readonly #pendingReads = new Map<number, AskedRead>()
  readonly #relayedReads: RelayedReads
  #readNumber = 0
  #lastLeader: NodeId | undefined
  #lastSource: NodeId | undefined
  #retryMs = 0

  constructor(raft: Raft, host: RaftHost, time: LogClock, messenger: RaftMessenger) {
    this.#raft = raft
    this.#host = host
    this.#clock = time
    this.#messenger = messenger
    this.#relayedReads = new RelayedReads(host.retryMs)
    this.#versionTracker = new VersionTracker(MISSED_REPORTS_MAX * host.retryMs, host.learnerVersions)
  }

  /** Handles a request or an answer of another member. @throws `ERR_ACP_MALFORMED` */
  receive(from: Principal, bytes: Uint8Array): void {
    const request = decodeForwardedRequest(bytes)
    if (request.kind === 'index') {
      this.#host.requests.setReadIndex(request.id, request.index)
      this.#host.requests.appliedUpTo(this.#host.appliedIndex())
      for (const asked of this.#relayedReads.take(request.id)) this.#answerRead(asked, request.index)
    } else if (this.#raft.role !== 'leader') this.#relay(from.nodeId, request)
    else if (request.kind === 'read') this.#readIndex(from.nodeId, request.id)
    else if (request.kind === 'versions') this.#versionTracker.report(from.nodeId, request.versions, this.#host.clock.monotonicMs())
    // A command without a partition sets a version, which only the leader may do.
    else if (partitionOf(request.proposal) !== '' && this.forward(request.proposal)) this.#raft.expedite(from.nodeId, this.#raft.lastIndex)
  }

  /** Repeats unanswered requests, at once to a new leader or feeder and otherwise from time to time. @returns whether it was time for that. */
  tick(nowMs: number): boolean {
    const { leaderId, sourceId } = this.#raft
    const isNewLeader = leaderId !== this.#lastLeader || sourceId !== this.#lastSource
    this.#lastLeader = leaderId
    this.#lastSource = sourceId
    if (leaderId === undefined || (!isNewLeader && nowMs < this.#retryMs)) return false
    this.#retryMs = nowMs + this.#host.retryMs
    this.#host.requests.repeat(
      isNewLeader,
      (proposal) => this.forward(proposal),
      (id) => this.requestReadIndex(id),
    )
    this.#compareVersions(leaderId, nowMs)
    return true
  }

  /** Passes on the indexes that Raft has confirmed for reads. */
  answer(reads: readonly Read[]): void {
    for (const { id, index } of reads) {
      const asked = this.#pendingReads.get(id)
      this.#pendingReads.delete(id)
      // A member that gets no answer asks again, then a new leader.
      if (asked && index !== undefined) this.#answerRead(asked, index)
    }
  }

  /** Asks for one index for all reads that learners have sent since the last turn. */
  turned(): void {
    const id = this.#relayedReads.close(this.#host.clock)
    if (id !== undefined && this.#raft.role !== 'leader') this.requestReadIndex(id)
  }

  /** Puts a proposal into the log, or sends it on its way to the leader. @returns whether it may be in a log now. */
  forward(proposal: Uint8Array): boolean {
    const { id, sourceId } = this.#raft
    if (sourceId === undefined) return false
    if (sourceId !== id) {
      this.#messenger.sendRequest(sourceId, { kind: 'propose', proposal })
      return true
    }
    const proposed = this.#raft.propose(withTimestamp(this.#clock.nowMs(), proposal))
    this.#host.scheduleTurn()
    return !('refused' in proposed)
  }

  requestReadIndex(id: number): void {
    const { id: self, sourceId } = this.#raft
    if (sourceId === self) this.#readIndex(self, id)
    else if (sourceId !== undefined) this.#messenger.sendRequest(sourceId, { kind: 'read', id })
  }

  /** Passes on the request of a learner that this member feeds. If it is lost, the learner repeats it. */
  #relay(from: NodeId, request: ForwardedRequest): void {
    if (!this.#raft.feeds(from)) return
    if (request.kind === 'read') this.#relayedReads.add({ from, id: request.id })
    else if (request.kind === 'propose' && this.forward(request.proposal)) this.#raft.hurry(from)
    this.#host.scheduleTurn()
  }

  #answerRead({ from, id }: AskedRead, index: number): void {
    if (from === this.#raft.id) this.#host.requests.setReadIndex(id, index)
    else this.#messenger.sendRequest(from, { kind: 'index', id, index })
    if (!isPaced(this.#raft.configuration, from)) return
    this.#raft.expedite(from, index)
    this.#host.scheduleTurn()
  }

  #readIndex(from: NodeId, id: number): void {
    this.#readNumber += 1
    if (this.#raft.read(this.#readNumber)) this.#pendingReads.set(this.#readNumber, { from, id })
    this.#host.scheduleTurn()
  }

  /** Tells the leader which newer command versions this member supports. Once all members do, the leader puts them into the log. */
  #compareVersions(leaderId: NodeId, nowMs: number): void {
    const { versions } = this.#host.machines
    const higher = [...versions].filter(([name, [, max]]) => max > this.#host.machines.agreed(name))
    if (higher.length === 0) return
    // The leader assumes this much of a silent learner, and thousands of reports would each cost it a session.
    const isAssumed = higher.every(([name, [, max]]) => max <= (this.#host.learnerVersions?.get(name)?.[1] ?? 0))
    if (isAssumed && this.#raft.feederId !== undefined) return
    if (leaderId !== this.#raft.id) return this.#messenger.sendRequest(leaderId, { kind: 'versions', versions })
    this.#versionTracker.report(leaderId, versions, nowMs)
    for (const [name] of higher) {
      const version = this.#versionTracker.commonVersion(name, this.#raft.configuration, nowMs) ?? 0
      if (version > this.#host.machines.agreed(name)) this.forward(encodeAgreement(name, version))
    }
  }
}
