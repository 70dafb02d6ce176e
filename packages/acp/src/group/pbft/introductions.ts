import { ByteWriter, LinkedAbort, Notifier } from '@dwcp/base'
import { type Clock, isDwcpError, type Logger, type MessageTransport, type NodeId, type Principal } from '@dwcp/interface'
import type { PbftConfiguration } from '../../pbft/data/configuration.js'
import {
  readCount,
  readOneOf,
  readPbftConfiguration,
  readTexts,
  writeOptional,
  writePbftConfiguration,
  writeTexts,
} from '../../wire/pbft-codec.js'
import { malformed, wireReader } from '../../wire/wire-reader.js'
import { groupError } from '../state/group-errors.js'
import type { MemberRecord } from './member-record.js'

const KINDS = ['question', 'card', 'invitation', 'switch'] as const
const PROTOCOLS = ['undecided', 'raft', 'pbft'] as const
/** How many timeouts a member may take to answer. It is asked several times in each. */
const ANSWER_TIMEOUTS = 3
const QUESTIONS_PER_TIMEOUT = 10

/** A member's key has 60 characters. Much longer ones would make a proof too long to be stored. */
export const KEY_LENGTH_MAX = 256

/** What a member says of itself when it is asked. */
export interface Card {
  readonly key: string
  readonly operators: readonly string[]
  readonly snapshotEntries: number
  readonly protocol: (typeof PROTOCOLS)[number]
  /** Whether its group has begun, as far as it knows. */
  readonly isBegun: boolean
  /** Which of the members in the question it knows to be of the trusted domain, and which not. */
  readonly trusted: readonly NodeId[]
  readonly untrusted: readonly NodeId[]
}

/** A member's word that an epoch exists. Without `pbft` it runs Raft. */
export interface Invitation {
  readonly epoch: number
  readonly pbft: PbftConfiguration | undefined
}

export interface IntroductionsEvents {
  position(): Pick<Card, 'protocol' | 'isBegun'>
  invited(from: Principal, invitation: Invitation): void
  /** A member asks the leader of this epoch for PBFT with these members. */
  askedToSwitch(from: Principal, epoch: number, members: readonly NodeId[]): void
}

interface IntroductionsEnvironment extends Pick<Card, 'operators' | 'snapshotEntries'> {
  readonly transport: MessageTransport
  readonly name: string
  readonly cluster: Uint8Array
  readonly record: MemberRecord
  readonly clock: Clock
  readonly logger: Logger
  readonly retryMs: number
}

/** What members tell each other outside any epoch (docs/internals/wire/pbft.md). Software without PBFT does not listen on this channel. */
export class Introductions implements Disposable {
  readonly #environment: IntroductionsEnvironment
  readonly #channel: string
  readonly #domains = new Map<NodeId, Principal['domain']>()
  /** The answers to each open question, by its number. */
  readonly #answers = new Map<number, Map<NodeId, Card>>()
  readonly #answered = new Notifier()
  readonly #closing = new AbortController()
  #questions = Date.now()
  #events: IntroductionsEvents | undefined
  #receiving: Disposable | undefined

  constructor(environment: IntroductionsEnvironment) {
    this.#environment = environment
    this.#channel = `acp.${environment.name}.members`
  }

  listen(events: IntroductionsEvents): void {
    this.#events = events
    this.#receiving = this.#environment.transport.receive(this.#channel, (from, bytes) => {
      try {
        this.#receive(from, bytes, events)
      } catch (error) {
        if (!isDwcpError(error, 'ERR_ACP_MALFORMED')) throw error
      }
    })
    void this.#followPeers()
  }

  /** Undefined unless the member is connected. */
  domainOf(member: NodeId): Principal['domain'] | undefined {
    return member === this.#environment.transport.self ? 'trusted' : this.#domains.get(member)
  }

  /** Asks until all have answered, or for so long. This member's own card is among the answers if it is among those asked. */
  async ask(members: readonly NodeId[], withinMs: number, signal?: AbortSignal): Promise<ReadonlyMap<NodeId, Card>> {
    const { clock, retryMs, transport } = this.#environment
    const number = ++this.#questions
    const cards = new Map<NodeId, Card>()
    const others = members.filter((member) => member !== transport.self)
    const missing = (): readonly NodeId[] => others.filter((member) => !cards.has(member))
    this.#answers.set(number, cards)
    try {
      for (const endMs = clock.monotonicMs() + withinMs; missing().length > 0 && clock.monotonicMs() < endMs;) {
        this.#send(missing(), writeTexts(this.#begin('question').varint(number), members))
        using round = new LinkedAbort(signal, this.#closing.signal)
        await this.#answered.until(() => missing().length === 0, clock, retryMs / QUESTIONS_PER_TIMEOUT, round.signal)
        signal?.throwIfAborted()
        this.#closing.signal.throwIfAborted()
      }
    } finally {
      this.#answers.delete(number)
    }
    if (others.length < members.length) cards.set(transport.self, await this.#card(members))
    return new Map([...cards].filter(([member]) => members.includes(member)))
  }

  /** @throws `ERR_ACP_PROTOCOL` unless all answer. */
  async askAll(members: readonly NodeId[], signal: AbortSignal | undefined): Promise<ReadonlyMap<NodeId, Card>> {
    const cards = await this.ask(members, ANSWER_TIMEOUTS * this.#environment.retryMs, signal)
    const why = (member: NodeId): string =>
      this.domainOf(member)
        ? `"${member}" runs a build without PBFT, or another group: upgrade it`
        : `"${member}" cannot be reached: start it`
    const missing = members.filter((member) => !cards.has(member))
    if (missing.length > 0)
      throw groupError('ERR_ACP_PROTOCOL', `every member must answer before this change, and ${missing.map(why).join('; ')}`)
    return cards
  }

  invite(members: readonly NodeId[], { epoch, pbft }: Invitation): void {
    const to = this.#begin('invitation').u32(epoch)
    this.#send(
      members,
      writeOptional(to, pbft, (configuration) => writePbftConfiguration(to, configuration)),
    )
  }

  askToSwitch(leader: NodeId, epoch: number, members: readonly NodeId[]): void {
    this.#send([leader], writeTexts(this.#begin('switch').u32(epoch), members))
  }

  [Symbol.dispose](): void {
    this.#closing.abort(groupError('ERR_ACP_CLOSED', `"${this.#environment.transport.self}" has left the group`))
    this.#receiving?.[Symbol.dispose]()
  }

  #receive(sender: Principal, bytes: Uint8Array, events: IntroductionsEvents): void {
    const { cluster, logger } = this.#environment
    const from = wireReader(bytes)
    if (Buffer.compare(from.take(cluster.length), cluster) !== 0) return
    const kind = readOneOf(from, KINDS, 'kind of introduction')
    if (kind === 'switch') return events.askedToSwitch(sender, from.u32(), readTexts(from))
    if (kind === 'invitation')
      return events.invited(sender, { epoch: from.u32(), pbft: from.flag() ? readPbftConfiguration(from) : undefined })
    const number = readCount(from)
    if (kind === 'question') {
      this.#answer(sender.nodeId, number, readTexts(from)).catch((error: unknown) =>
        logger.warn({ error: String(error) }, 'a key could not be stored'),
      )
      return
    }
    const own = { key: from.text16(), operators: readTexts(from), snapshotEntries: readCount(from) }
    if (own.key.length > KEY_LENGTH_MAX) throw malformed('a key is too long')
    const position = { protocol: readOneOf(from, PROTOCOLS, 'protocol'), isBegun: from.flag() }
    this.#answers.get(number)?.set(sender.nodeId, { ...own, ...position, trusted: readTexts(from), untrusted: readTexts(from) })
    this.#answered.notify()
  }

  async #answer(to: NodeId, number: number, members: readonly NodeId[]): Promise<void> {
    const { isBegun, key, operators, protocol, snapshotEntries, trusted, untrusted } = await this.#card(members)
    const card = writeTexts(this.#begin('card').varint(number).text16(key), operators).varint(snapshotEntries)
    this.#send([to], writeTexts(writeTexts(card.u8(PROTOCOLS.indexOf(protocol)).flag(isBegun), trusted), untrusted))
  }

  async #card(members: readonly NodeId[]): Promise<Card> {
    const { operators, record, snapshotEntries } = this.#environment
    const { publicKey: key } = await record.key()
    const of = (domain: Principal['domain']): readonly NodeId[] => members.filter((member) => this.domainOf(member) === domain)
    const position = this.#events?.position() ?? { protocol: 'undecided', isBegun: false }
    return { key, operators, snapshotEntries, ...position, trusted: of('trusted'), untrusted: of('untrusted') }
  }

  async #followPeers(): Promise<void> {
    for await (const { kind, peer } of this.#environment.transport.peers({ signal: this.#closing.signal })) {
      if (kind === 'down') this.#domains.delete(peer.nodeId)
      else this.#domains.set(peer.nodeId, peer.domain)
    }
  }

  #begin(kind: (typeof KINDS)[number]): ByteWriter {
    return new ByteWriter().raw(this.#environment.cluster).u8(KINDS.indexOf(kind))
  }

  #send(members: readonly NodeId[], message: ByteWriter): void {
    const bytes = message.finish()
    if (!this.#closing.signal.aborted)
      for (const member of members) this.#environment.transport.send(member, this.#channel, bytes, { class: 'consensus' })
  }
}
