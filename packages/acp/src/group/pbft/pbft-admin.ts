import { LinkedAbort } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { faultsOf, keyOf } from '../../pbft/data/configuration.js'
import type { NextEpoch } from '../../pbft/data/message.js'
import type { Pbft } from '../../pbft/pbft.js'
import { orderBytes } from '../../pbft/signatures.js'
import type { MemberChanges, ReconfigureOptions } from '../group.js'
import type { Administration } from '../protocol.js'
import { groupError } from '../state/group-errors.js'
import { KEY_LENGTH_MAX } from './introductions.js'
import type { PbftHost } from './pbft-host.js'
import { changedMembers, checkPbftMembers } from './protocol-choice.js'

const NO_SIGNATURE = new Uint8Array(0)
/** How many timeouts an order without a signature waits for the same order of other members. */
const APPROVAL_TIMEOUTS = 5
/** A member may get a new key once in so many timeouts, since each one costs an epoch. */
const NEW_KEY_TIMEOUTS = 30

/** Changes a PBFT group. Every change is an order in the log, which ends the epoch. */
export class PbftAdmin implements Administration {
  readonly #core: Pbft
  readonly #host: PbftHost

  constructor(core: Pbft, host: PbftHost) {
    this.#core = core
    this.#host = host
  }

  async reconfigure(changes: MemberChanges, options: ReconfigureOptions): Promise<boolean> {
    const present = this.#host.signatures.configuration.members
    const members = changedMembers(present, changes)
    if (changes.protocol === 'raft') await this.#order(await this.#raftEpoch(members, options), 'an operator has requested Raft', options)
    else if (members.join('\0') === present.join('\0')) return false
    else await this.seal(members, 'the members change', options)
    return true
  }

  async seal(given: readonly NodeId[], reason: string, options: ReconfigureOptions): Promise<void> {
    const { introductions, signatures } = this.#host
    const { configuration } = signatures
    const members = [...new Set(given)].sort()
    checkPbftMembers(members)
    const staying = members.filter((member) => configuration.members.includes(member))
    // New members believe a state that f + 1 others offer, and f of those that stay may be silent.
    const needed = 2 * faultsOf(members.length) + 1
    if (staying.length < needed)
      throw groupError(
        'ERR_ACP_PROTOCOL',
        `at least ${needed} of the present members must stay to hand the state over: change fewer at once`,
      )
    const cards = await introductions.askAll(
      members.filter((member) => !staying.includes(member)),
      options.signal,
    )
    const keys = members.map((member) => keyOf(configuration, member) ?? cards.get(member)?.key ?? '')
    await this.#order({ members, pbft: { ...configuration, members, keys } }, reason, options)
  }

  transferLeadership(): Promise<void> {
    return Promise.reject(
      groupError('ERR_ACP_PROTOCOL', 'nobody can choose the primary of a PBFT group: the members replace one that fails'),
    )
  }

  /** Asks for an epoch with the new key of a member that has lost its own. Each member hears that key from the member itself. */
  admitNewKeys(nowMs: number): void {
    const { admissions, epoch, logger, retryMs, signatures } = this.#host
    const { configuration } = signatures
    for (const [member, { key }] of this.#core.statuses) {
      if (key === keyOf(configuration, member) || key.length > KEY_LENGTH_MAX) continue
      const last = admissions.get(member)
      // If another order has ended that epoch first, the same key is asked for again at once.
      if (last && nowMs < last.nextMs && (last.epoch === epoch || last.key !== key)) continue
      const keys = configuration.keys.with(configuration.members.indexOf(member), key)
      const next = { members: configuration.members, pbft: { ...configuration, keys } }
      if (!this.#core.submit({ kind: 'order', next, reason: `"${member}" has a new key`, signature: NO_SIGNATURE })) return
      admissions.set(member, { epoch, key, nextMs: nowMs + NEW_KEY_TIMEOUTS * retryMs })
      logger.warn({ member }, 'a member came back without some of its stored data: it votes again in the next epoch, with a new key')
      this.#host.scheduleTurn()
    }
  }

  async #raftEpoch(members: readonly NodeId[], { sign, signal }: ReconfigureOptions): Promise<NextEpoch> {
    const { introductions, signatures } = this.#host
    if (signatures.configuration.operators.length === 0)
      throw groupError(
        'ERR_ACP_ORDER_NEEDED',
        'only an operator can switch to Raft, and this group was begun without the key of one ("operators")',
      )
    if (!sign)
      throw groupError('ERR_ACP_ORDER_NEEDED', 'under Raft one member that lies can break the group, so an operator must sign this command')
    const added = members.filter((member) => !signatures.configuration.members.includes(member))
    if (members.length === 0 || added.length > 0)
      throw groupError('ERR_ACP_PROTOCOL', 'Raft must begin with members that have the state: switch first, and add others then')
    for (const [member, { untrusted }] of await introductions.askAll(members, signal)) {
      if (untrusted.length === 0) continue
      const text = `Raft needs members of one trusted domain, and "${member}" does not trust ${untrusted.join(', ')}: trust or remove them first`
      throw groupError('ERR_ACP_PROTOCOL', text)
    }
    return { members, pbft: undefined }
  }

  async #order(next: NextEpoch, reason: string, { sign, signal }: ReconfigureOptions): Promise<void> {
    const { clock, retryMs, signatures } = this.#host
    const core = this.#core
    const signature = sign ? await sign(orderBytes(signatures.epochId, next)) : NO_SIGNATURE
    if (sign && !signatures.isOrdered(next, signature))
      throw groupError('ERR_ACP_ORDER_NEEDED', 'the command is not signed with the key of one of the operators of this group')
    if (core.isSealed) throw groupError('ERR_ACP_SEALED', 'the epoch is about to end: try again in the next one')
    if (!core.submit({ kind: 'order', next, reason, signature }))
      throw groupError('ERR_ACP_CHANGE_UNDER_WAY', `"${core.id}" has no vote yet: try again later, or ask another member`)
    const more = faultsOf(signatures.configuration.members.length)
    const text = `"${core.id}" has asked for the change. It takes effect when ${more} more of the members are asked for the same, or an operator signs it`
    using limit = new LinkedAbort(signal)
    if (!sign) limit.abortAfter(clock, APPROVAL_TIMEOUTS * retryMs, () => groupError('ERR_ACP_ORDER_NEEDED', text))
    await this.#host.waitUntil(() => core.isSealed, limit.signal)
    if (JSON.stringify(core.next) !== JSON.stringify(next))
      throw groupError('ERR_ACP_SEALED', 'another change has ended the epoch first: try again in the next one')
  }
}
