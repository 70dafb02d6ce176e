import { messageOf, sleepUntilAborted } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { faultsOf, votersOnly } from '../../pbft/data/configuration.js'
import type { NextEpoch } from '../../pbft/data/message.js'
import type { Entry } from '../../raft/entry.js'
import type { Card, Introductions } from '../pbft/introductions.js'
import { checkPbftMembers, configurationOf } from '../pbft/protocol-choice.js'
import type { Administration, Protocol, ProtocolHost, ProtocolStatus } from '../protocol.js'
import { groupError } from '../state/group-errors.js'

interface FoundingHost extends ProtocolHost {
  readonly members: readonly NodeId[]
  readonly protocol: 'pbft' | 'auto'
  readonly hasGrown: boolean
  readonly introductions: Introductions
}

/**
 * Epoch 0 of a member that has no stored data and may need PBFT. It asks the first members for their keys and their trust, and ends with a
 * seal that names the first real epoch. Requests wait for that one, as they do at any seal.
 */
export class Founding implements Protocol {
  readonly isNewcomer = false
  readonly isBegun = false
  readonly isEstablished = false
  readonly unheard: readonly NodeId[] = []
  readonly #host: FoundingHost
  readonly #leaving = new AbortController()
  readonly #committed: Entry[] = []
  #problem = 'this member waits until the group adds it'

  readonly core: Protocol['core'] = {
    isSealed: false,
    tick: () => false,
    ready: () => ({ write: undefined, messages: [], committed: this.#committed.splice(0), reads: [] }),
    persisted: () => undefined,
  }

  readonly #refuse = (): Promise<never> => Promise.reject(groupError('ERR_ACP_NOT_LEADER', this.#problem))
  readonly admin: Administration = { reconfigure: this.#refuse, seal: this.#refuse, transferLeadership: this.#refuse }

  constructor(host: FoundingHost) {
    this.#host = host
    if (host.hasGrown || !host.members.includes(host.transport.self)) return
    this.#problem = 'the group begins when all its first members are up'
    // The others are asked once this member listens for their answers.
    host.clock.after(0, () => void this.#found().catch((error: unknown) => host.fail(error)))
  }

  send(): void {}
  prepareWrite(): () => Promise<void> {
    return () => Promise.resolve()
  }
  submit(): boolean {
    return false
  }
  requestRead(): void {}
  answer(): void {}
  turned(): void {}
  tick(): void {}

  status(): ProtocolStatus {
    const { members, protocol } = this.#host
    const position = { role: 'follower', leader: undefined, term: 0, commitIndex: 0 } as const
    const faultModel = protocol === 'pbft' ? 'byzantine' : 'crash'
    return { protocol, faultModel, ...position, members: votersOnly(members), newcomers: [], problem: this.#problem }
  }

  observed(): readonly unknown[] {
    return [this.#problem]
  }

  [Symbol.dispose](): void {
    this.#leaving.abort()
  }

  async #found(): Promise<void> {
    const { clock, introductions, members, retryMs } = this.#host
    const { signal } = this.#leaving
    while (!signal.aborted) {
      const next = this.#decide(await introductions.ask(members, retryMs, signal))
      this.#host.scheduleTurn()
      if (typeof next === 'object') {
        this.#committed.push({
          index: 0,
          term: 0,
          payload: { kind: 'seal', next: votersOnly(members), reason: 'the group begins', pbft: next.pbft },
        })
        return
      }
      this.#problem = next
      await sleepUntilAborted(clock, retryMs / 10, signal)
    }
  }

  /** @returns the first epoch, or why there is none yet. */
  #decide(cards: ReadonlyMap<NodeId, Card>): NextEpoch | string {
    const { introductions, members, protocol } = this.#host
    const those = (isSo: (card: Card, member: NodeId) => boolean): readonly NodeId[] =>
      [...cards].flatMap(([member, card]) => (isSo(card, member) ? [member] : []))
    const onRaft = those((card, member) => card.protocol === 'raft' && card.isBegun && introductions.domainOf(member) === 'trusted')
    if (onRaft.length > faultsOf(members.length)) return { members, pbft: undefined }
    if (those(({ isBegun }) => isBegun).length > 0) return 'the group has begun already, and this member waits until the others invite it'
    const missing = members.filter((member) => !cards.has(member))
    if (missing.length > 0)
      return `the group begins when all its first members are up with a build that has PBFT: start ${missing.join(', ')}`
    const needsPbft = protocol === 'pbft' || those((card) => card.untrusted.length > 0 || card.protocol === 'pbft').length > 0
    if (!needsPbft) {
      const isKnown = those((card) => card.protocol !== 'raft' && card.trusted.length < members.length).length === 0
      return isKnown ? { members, pbft: undefined } : 'the group begins when all its first members have reached each other'
    }
    const others = those((card) => card.protocol === 'raft')
    if (others.length > 0)
      return `this group needs PBFT, and ${others.join(', ')} began with Raft: start them with the same protocol and an empty directory`
    try {
      checkPbftMembers(members)
    } catch (error) {
      return `not all members are of the trusted domain, and ${messageOf(error)}`
    }
    return { members, pbft: configurationOf(members, cards) }
  }
}
