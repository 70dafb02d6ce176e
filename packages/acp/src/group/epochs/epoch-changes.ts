import { unlessAborted } from '@dwcp/base'
import type { NodeId, Principal } from '@dwcp/interface'
import type { MemberChanges, ReconfigureOptions } from '../group.js'
import type { Introductions } from '../pbft/introductions.js'
import { historiesApart } from '../pbft/pbft-problem.js'
import { PbftProtocol } from '../pbft/pbft-protocol.js'
import { changedMembers } from '../pbft/protocol-choice.js'
import { groupError } from '../state/group-errors.js'
import type { GroupSettings } from './group-options.js'
import type { Epoch } from './open-epoch.js'
import { sealForPbft } from './protocol-switch.js'

/** After a refusal, `auto` waits so many timeouts before it asks all members again. */
const PAUSE_TIMEOUTS = 10

interface Epochs {
  current(): Epoch
  waitForEpochAfter(epoch: Epoch, signal: AbortSignal | undefined): Promise<void>
}

/** Carries out changes of members and of the protocol: those of an operator, and those that `auto` calls for. */
export class EpochChanges {
  readonly #environment: GroupSettings & { readonly introductions: Introductions }
  readonly #epochs: Epochs
  #isSwitching = false
  #lastRefusal = ''
  #followMs = 0

  constructor(environment: GroupSettings & { readonly introductions: Introductions }, epochs: Epochs) {
    this.#environment = environment
    this.#epochs = epochs
  }

  async reconfigure(changes: MemberChanges, options: ReconfigureOptions): Promise<void> {
    const { protocol = await this.#protocolFor(changes.add ?? [], options.signal) } = changes
    if (protocol !== undefined && protocol !== 'raft' && protocol !== 'pbft')
      throw new RangeError(`protocol is "${String(protocol)}": give raft or pbft`)
    const before = this.#epochs.current()
    const { group } = before
    const isOnRaft = before.number > 0 && !before.pbft
    const { add = [], addLearners = [], remove = [] } = changes
    if (isOnRaft && protocol === 'raft' && add.length + addLearners.length + remove.length === 0) return
    if (isOnRaft && protocol !== 'pbft') this.#requireTrusted(changes)
    if (isOnRaft && protocol === 'pbft') await sealForPbft(group, this.#membersAfter(changes), this.#environment, options.signal)
    else if (!(await group.protocol.admin.reconfigure(changes, options))) return
    const end = await unlessAborted(options.signal, Promise.race([group.ended, group.left.then((reason) => Promise.reject(reason))]))
    // An invitation may take this member to the next epoch before it has seen the end of this one.
    if (!end) await this.#epochs.waitForEpochAfter(before, options.signal)
    if (isOnRaft && !(end ?? this.#epochs.current()).pbft)
      throw groupError('ERR_ACP_SEALED', 'another change has ended the epoch first: try again in the next one')
    if (!end || end.next.incoming.includes(group.id)) await this.#waitUntilBegun(before, options.signal)
  }

  /** Switches for a member that does not lead. */
  switchFor({ domain, nodeId }: Principal, epoch: number, members: readonly NodeId[]): void {
    const { group, number } = this.#epochs.current()
    const { incoming, learners } = group.status().members
    if (domain === 'trusted' && epoch === number && [...incoming, ...learners].includes(nodeId))
      this.#switchAsLeader(() => [...new Set(members)].sort())
  }

  /** Under `auto`, switches when a member is no longer of the trusted domain. */
  followTrust(): void {
    const { clock, introductions, protocol } = this.#environment
    if (protocol !== 'auto' || clock.monotonicMs() < this.#followMs) return
    const { incoming } = this.#epochs.current().group.status().members
    if (incoming.some((member) => introductions.domainOf(member) === 'untrusted')) this.#switchAsLeader(() => this.#membersAfter({}))
  }

  /** Under `auto`, a new member that is not trusted brings PBFT with it. */
  async #protocolFor(added: readonly NodeId[], signal: AbortSignal | undefined): Promise<'pbft' | undefined> {
    const { introductions, protocol, retryMs } = this.#environment
    if (protocol !== 'auto' || added.length === 0) return undefined
    await introductions.ask(added, retryMs, signal)
    return added.some((member) => introductions.domainOf(member) === 'untrusted') ? 'pbft' : undefined
  }

  /** Raft ignores the messages of other domains, so such a member would never catch up. A voter may still lose its vote. */
  #requireTrusted({ add = [], addLearners = [] }: MemberChanges): void {
    const { incoming } = this.#epochs.current().group.status().members
    const { introductions } = this.#environment
    const untrusted = [...add, ...addLearners].filter((one) => introductions.domainOf(one) === 'untrusted' && !incoming.includes(one))
    if (untrusted.length === 0) return
    const remedy = 'admit it to that domain, or switch the group to PBFT and add it as a voter'
    throw groupError('ERR_ACP_UNTRUSTED', `Raft needs members of the trusted domain, and ${untrusted.join(', ')} is not in it: ${remedy}`)
  }

  /** @throws `ERR_ACP_PROTOCOL` */
  #membersAfter(changes: MemberChanges): readonly NodeId[] {
    const { incoming, learners } = this.#epochs.current().group.status().members
    const undecided = learners.filter((member) => !changes.add?.includes(member) && !changes.remove?.includes(member))
    if (undecided.length > 0)
      throw groupError('ERR_ACP_PROTOCOL', `every member of a PBFT group votes: add ${undecided.join(', ')} as voters, or remove them`)
    return changedMembers(incoming, changes)
  }

  #switchAsLeader(members: () => readonly NodeId[]): void {
    const { group, pbft } = this.#epochs.current()
    if (this.#isSwitching || pbft || group.status().role !== 'leader') return
    this.#isSwitching = true
    const seal = async (): Promise<void> => sealForPbft(group, members(), this.#environment, undefined)
    void seal()
      .catch((error: unknown) => {
        const { clock, logger, retryMs } = this.#environment
        this.#followMs = clock.monotonicMs() + PAUSE_TIMEOUTS * retryMs
        if (String(error) !== this.#lastRefusal) logger.warn({ error: String(error) }, 'the group cannot switch to PBFT')
        this.#lastRefusal = String(error)
      })
      .finally(() => (this.#isSwitching = false))
  }

  /** @throws `ERR_ACP_OTHER_HISTORY` */
  async #waitUntilBegun(before: Epoch, signal: AbortSignal | undefined): Promise<void> {
    await this.#epochs.waitForEpochAfter(before, signal)
    const { group } = this.#epochs.current()
    const statuses = group.changes()
    // The statuses end when this member stops, or yet another epoch begins.
    for (
      let next = await statuses.next();
      !next.done && next.value.leader === undefined;
      next = await unlessAborted(signal, statuses.next())
    ) {
      if (group.protocol instanceof PbftProtocol && historiesApart(group.protocol.core))
        throw groupError('ERR_ACP_OTHER_HISTORY', next.value.problem ?? 'the members have different histories')
    }
  }
}
