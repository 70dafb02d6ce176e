import { randomInt } from 'node:crypto'
import { sleep } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { votersOnly } from '../../pbft/data/configuration.js'
import type { ConfigurationChange } from '../../raft/changes.js'
import { isJoint, membersOf } from '../../raft/configuration.js'
import { isLarge } from '../../raft/pace.js'
import { isVoter } from '../../raft/quorum.js'
import type { Proposed, Raft, Refusal } from '../../raft/raft.js'
import { FIRST_TERM_RANGE } from '../../raft/voting-status.js'
import type { MemberChanges, ReconfigureOptions } from '../group.js'
import type { Administration, ProtocolHost } from '../protocol.js'
import { groupError } from '../state/group-errors.js'
import { encodeTakeOver, withTimestamp } from '../state/proposal.js'

type InLog = Exclude<Proposed, { readonly refused: Refusal }>
type Signal = AbortSignal | undefined

/** One caller's changes of learners, and the entry that has them once there is one. */
interface LearnerChanges {
  readonly changes: readonly ConfigurationChange[]
  proposed?: InLog
}

/** Each change of members lists them all in the log. A large group makes at most one for its learners in this time for each member. */
const COLLECT_MS_PER_MEMBER = 1
/** What a message needs besides the names of the members. */
const ENVELOPE_BYTES = 4096

/** An operator's changes to a group: other members, another leader, the next epoch. Only the leader can make them. */
export class AdminOperations implements Administration {
  readonly #raft: Raft
  readonly #host: ProtocolHost
  readonly #collected = new Set<LearnerChanges>()
  #collectsUntilMs = Number.NEGATIVE_INFINITY

  constructor(raft: Raft, host: ProtocolHost) {
    this.#raft = raft
    this.#host = host
  }

  async reconfigure({ add = [], addLearners = [], remove = [] }: MemberChanges, { signal }: ReconfigureOptions): Promise<boolean> {
    const of = (kind: ConfigurationChange['kind'], members: readonly NodeId[]): readonly ConfigurationChange[] =>
      members.map((member) => ({ kind, member }))
    await this.#catchUp(add, signal)
    const changes = [...of('add', add), ...of('add-learner', addLearners), ...of('remove', remove)]
    const changesVoters = changes.some(({ kind, member }) => kind === 'add' || isVoter(this.#raft.configuration.voters, member))
    await (changesVoters ? this.#change(changes, signal) : this.#changeLearners(changes, signal))
    const { learners, voters } = this.#raft.configuration
    const isMade =
      add.every((member) => voters.incoming.has(member)) &&
      addLearners.every((member) => learners.has(member)) &&
      remove.every((member) => !voters.incoming.has(member) && !learners.has(member))
    // Another caller may have asked for the opposite. Or a new leader without this entry has removed it from the log here, too.
    if (!isMade) throw this.#refusal(this.#raft.role === 'leader' ? 'change-under-way' : 'not-leader')
    return false
  }

  /** Ends the epoch. `members` are the voters of the next one. */
  async seal(members: readonly NodeId[], reason: string, { pbft, signal }: Parameters<Administration['seal']>[2]): Promise<void> {
    // A new member of PBFT gets the state there. It may be one that Raft does not listen to.
    if (pbft) this.#raft.promote(members)
    else await this.#catchUp(members, signal)
    const proposed = await this.#propose(() => this.#raft.seal(votersOnly(members), reason, pbft), signal)
    await this.#host.waitUntil(() => this.#raft.commitIndex >= proposed.index || this.#isLost(proposed), signal)
    if (this.#isLost(proposed)) throw this.#refusal('not-leader')
  }

  /** A newcomer may lack what it has acknowledged, and a sealed log takes no further entry. */
  get logEnd(): { readonly term: number; readonly index: number } | undefined {
    const { isNewcomer, isSealed, lastIndex: index } = this.#raft
    return isNewcomer || isSealed || index === 0 ? undefined : { term: this.#raft.termAt(index) ?? 0, index }
  }

  async sealAlone(learners: readonly NodeId[], signal: Signal): Promise<void> {
    const raft = this.#raft
    const others = learners.filter((member) => member !== raft.id)
    // The leap in the term keeps a leader of the lost members from replacing these entries before the epoch has ended.
    const term = raft.term + randomInt(FIRST_TERM_RANGE / 2, FIRST_TERM_RANGE)
    const command = withTimestamp(this.#host.machines.timeMs, encodeTakeOver())
    this.#host.step(() => raft.sealAlone(term, others, command, 'the group was recovered'))
    const sealed = { index: raft.lastIndex, term }
    await this.#host.waitUntil(() => raft.commitIndex >= sealed.index || this.#isLost(sealed), signal)
    if (this.#isLost(sealed)) throw this.#refusal('not-leader')
  }

  async transferLeadership(to: NodeId): Promise<void> {
    const { id } = this.#raft
    if (!this.#raft.transferLeadership(to)) throw this.#refusal('not-leader')
    await this.#host.waitUntil(() => this.#raft.role !== 'leader' || !this.#raft.isTransferring)
    if (this.#raft.role === 'leader')
      throw groupError('ERR_ACP_NOT_LEADER', `"${to}" did not take over in time`, { details: { leader: id } })
  }

  /** Adds new voters as learners first and waits until they have caught up. A voter without a vote would only make the majority larger. */
  async #catchUp(voters: readonly NodeId[], signal: Signal): Promise<void> {
    const before = membersOf(this.#raft.configuration)
    const unknown = voters.filter((member) => !before.includes(member))
    const changes = unknown.map((member): ConfigurationChange => ({ kind: 'add-learner', member }))
    if (unknown.length > 0) await this.#change(changes, signal)
    this.#raft.promote(voters)
    const haveCaughtUp = (): boolean => !voters.some((member) => this.#raft.newcomers.includes(member))
    await this.#host.waitUntil(() => this.#raft.role !== 'leader' || haveCaughtUp(), signal)
    // Another operator may have removed one of them meanwhile.
    const after = membersOf(this.#raft.configuration)
    if (this.#raft.role === 'leader' && !voters.every((member) => after.includes(member))) throw this.#refusal('change-under-way')
  }

  async #change(changes: readonly ConfigurationChange[], signal: Signal): Promise<void> {
    await this.#untilMade(await this.#propose(() => this.#append(changes), signal), signal)
  }

  /** Waits for its turn. The first caller whose turn has come proposes the changes of all who wait. */
  async #changeLearners(changes: readonly ConfigurationChange[], signal: Signal): Promise<void> {
    const raft = this.#raft
    const { clock, retryMs } = this.#host
    const own: LearnerChanges = { changes }
    this.#collected.add(own)
    try {
      while (own.proposed === undefined) {
        await this.#host.waitUntil(() => raft.role !== 'leader' || (raft.hasCommittedThisTerm && this.#isSettled), signal)
        if (own.proposed !== undefined) break
        const leftMs = raft.role === 'leader' ? this.#collectsUntilMs - clock.monotonicMs() : 0
        // A caller soon hears it if this member stops, or no longer leads.
        if (leftMs > 0) await sleep(clock, Math.min(leftMs, retryMs), signal)
        else this.#proposeCollected()
      }
    } finally {
      this.#collected.delete(own)
    }
    await this.#untilMade(own.proposed, signal)
  }

  #proposeCollected(): void {
    const proposed = this.#append([...this.#collected].flatMap(({ changes }) => changes))
    if ('refused' in proposed) throw this.#refusal(proposed.refused)
    for (const one of this.#collected) one.proposed = proposed
    this.#collected.clear()
    const { configuration } = this.#raft
    const collectMs = isLarge(configuration) ? COLLECT_MS_PER_MEMBER * membersOf(configuration).length : 0
    this.#collectsUntilMs = this.#host.clock.monotonicMs() + collectMs
  }

  /** @throws `ERR_ACP_PROTOCOL` for an entry that fits into no message. It could never be committed, and nor could any behind it. */
  #append(changes: readonly ConfigurationChange[]): Proposed {
    const members = new Set(membersOf(this.#raft.configuration))
    for (const { kind, member } of changes) members[kind === 'remove' ? 'delete' : 'add'](member)
    const namesBytes = [...members].reduce((sum, member) => sum + 2 + Buffer.byteLength(member), 0)
    const limitBytes = this.#host.transport.maxMessageBytes - ENVELOPE_BYTES
    if (namesBytes <= limitBytes) return this.#raft.reconfigure(changes)
    const text = `the names of ${members.size} members take ${namesBytes} bytes, and a group has room for ${limitBytes}: remove some first`
    throw groupError('ERR_ACP_PROTOCOL', text)
  }

  async #untilMade(proposed: InLog, signal: Signal): Promise<void> {
    await this.#host.waitUntil(() => this.#isSettled || this.#isLost(proposed), signal)
    if (this.#isLost(proposed)) throw this.#refusal('not-leader')
  }

  /** A joint configuration is followed by the final one. A change is over when both are committed. */
  get #isSettled(): boolean {
    return this.#raft.commitIndex >= this.#raft.configurationIndex && !isJoint(this.#raft.configuration)
  }

  /** Whether a new leader has removed the entry from the log. An entry that a snapshot replaced was committed. */
  #isLost({ index, term }: InLog): boolean {
    return index > this.#raft.lastIndex || (this.#raft.termAt(index) ?? term) !== term
  }

  async #propose(propose: () => Proposed, signal: Signal): Promise<InLog> {
    // A new leader may change nothing before an entry of its own term is committed.
    await this.#host.waitUntil(() => this.#raft.role !== 'leader' || this.#raft.hasCommittedThisTerm, signal)
    const proposed = propose()
    if ('refused' in proposed) throw this.#refusal(proposed.refused)
    return proposed
  }

  #refusal(refused: Refusal): Error {
    const { id, leaderId: leader, newcomers } = this.#raft
    if (refused === 'change-under-way')
      return groupError('ERR_ACP_CHANGE_UNDER_WAY', 'another membership change is in progress; retry when it has finished')
    if (refused === 'sealed') return groupError('ERR_ACP_SEALED', 'the epoch is about to end: try again in the next one')
    const late = `a majority of the new voters cannot vote yet; retry when ${newcomers.join(', ')} have caught up`
    if (refused === 'no-majority') return groupError('ERR_ACP_CHANGE_UNDER_WAY', late)
    const where = leader === undefined || leader === id ? 'nobody leads just now' : `ask "${leader}"`
    return groupError('ERR_ACP_NOT_LEADER', `"${id}" does not lead the group: ${where}`, { details: { leader } })
  }
}
