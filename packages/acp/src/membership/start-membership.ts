import { randomInt } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import {
  callListener,
  checkBytes,
  checkFunction,
  checkObject,
  checkPositive,
  checkString,
  KeyedSerialQueue,
  Listeners,
  messageOf,
  OwnTime,
  reportThrown,
  SerialQueue,
  TIMER_MS_MAX,
  withoutUndefined,
} from '@dwcp/base'
import { type Logger, type MemberState, type MessageTransport, type NodeId, silentLogger, systemClock } from '@dwcp/interface'
import { Budgets } from '../swim/budgets.js'
import type { SwimOutput } from '../swim/context.js'
import {
  BYTES_MAX,
  type Claim,
  decodeMessage,
  encodeMessage,
  isDatagram,
  NO_BYTES,
  type Rumour,
  type SwimMessage,
} from '../swim/messages.js'
import { Swim } from '../swim/swim.js'
import { SWIM_DEFAULTS, TICKS_PER_INTERVAL } from '../swim/tuning.js'
import type { Member, MemberProfile, Membership, MembershipOptions, MembershipProblem } from './membership.js'
import { RumourSignatures } from './rumour-signatures.js'

/** The transport's channel on which members gossip. */
export const MEMBERSHIP_CHANNEL = 'acp.swim'

type GossipTransport = Pick<MessageTransport, 'self' | 'send' | 'receive' | 'peers'>

const PROBLEM_PAUSE_MS = 60_000
/** A message that has waited this long for a session is not sent. */
const EXPIRY_MS = 5000
/** How many messages may wait for their signatures to be verified. */
const VERIFYING_MAX = 8192
const SIGNATURE_CHECK_INTERVALS = 5

/**
 * Makes this node a member of a fleet. It is alone until it joins a peer or a peer joins it. The caller puts the addresses that
 * `onChange` reports into the transport's directory.
 * @throws RangeError for a name or a part of the profile that is too long, or a tuning that is not positive.
 */
export function startMembership(transport: GossipTransport, options: MembershipOptions): Membership {
  checkObject('transport', transport, 'send', 'receive', 'peers')
  checkObject('options', options)
  const { clock = systemClock, logger = silentLogger, onProblem, signer, tuning = {} } = options
  checkString('fleet', options.fleet)
  checkObject('tuning', tuning)
  checkObject('clock', clock, 'nowMs', 'monotonicMs', 'after')
  checkObject('logger', logger, 'warn')
  if (signer !== undefined) checkObject('signer', signer, 'sign', 'verify')
  if (onProblem !== undefined) checkFunction('onProblem', onProblem)
  return new SwimMembership(transport, options)
}

class SwimMembership implements Membership {
  readonly #transport: GossipTransport
  readonly #options: MembershipOptions
  readonly #clock: OwnTime
  readonly #logger: Logger
  readonly #swim: Swim
  readonly #instances = new Map<NodeId, number>()
  readonly #signatures: RumourSignatures | undefined
  readonly #signing = new SerialQueue()
  readonly #verifying = new KeyedSerialQueue<NodeId>()
  readonly #members = new Map<NodeId, Member>()
  readonly #listeners = new Listeners<[Member]>((error) => this.#reportThrown(error))
  readonly #connected = new Set<NodeId>()
  readonly #reports = new Budgets(1, PROBLEM_PAUSE_MS)
  readonly #closed = new AbortController()
  readonly #receiver: Disposable
  readonly #probeIntervalMs: number
  #timer: Disposable | undefined
  #isResting = false
  #checkedAtMs: number
  #list: readonly Member[] | undefined
  #profile: MemberProfile
  #verifyingCount = 0
  #isCarryingOut = false

  constructor(transport: GossipTransport, options: MembershipOptions) {
    const tuning = { ...SWIM_DEFAULTS, ...withoutUndefined(options.tuning ?? {}) }
    for (const [name, value] of Object.entries(tuning))
      checkPositive(name, value, { max: name === 'probeIntervalMs' ? TIMER_MS_MAX : Infinity })
    checkLength("the fleet's name", options.fleet, BYTES_MAX.name)
    checkLength("the node's name", transport.self, BYTES_MAX.name)
    this.#profile = changedProfile({ address: '', region: '', metadata: NO_BYTES }, options)
    this.#transport = transport
    this.#options = options
    this.#clock = new OwnTime(options.clock ?? systemClock)
    this.#logger = options.logger ?? silentLogger
    this.#signatures = options.signer && new RumourSignatures(options.signer, options.fleet)
    const incarnation = Math.floor(this.#clock.nowMs())
    this.#swim = new Swim(transport.self, { profile: this.#profile, incarnation, seed: randomInt(2 ** 32), tuning, time: this.#clock })
    this.#receiver = transport.receive(MEMBERSHIP_CHANNEL, ({ nodeId }, payload) => this.#receive(nodeId, payload))
    this.#probeIntervalMs = tuning.probeIntervalMs
    this.#checkedAtMs = this.#clock.monotonicMs()
    this.#tick()
    this.#inBackground(this.#followLinks())
  }

  members(): readonly Member[] {
    this.#list ??= [...this.#members.values()]
    return this.#list
  }

  neighbours(): readonly NodeId[] {
    return this.#swim.neighbours
  }

  doubtedMs(id: NodeId): number {
    return this.#swim.doubtedMs(id)
  }

  member(id: NodeId): Member | undefined {
    return this.#members.get(id)
  }

  instanceOf(id: NodeId): number | undefined {
    const { claim } = this.#swim
    return id === claim.id ? claim.instance : this.#instances.get(id)
  }

  onChange(listener: (member: Member) => void): Disposable {
    checkFunction('listener', listener)
    return this.#listeners.add(listener)
  }

  join(peer: NodeId): void {
    checkString('peer', peer)
    this.#step(() => this.#swim.join(peer))
  }

  update(change: Partial<MemberProfile>): void {
    const profile = changedProfile(this.#profile, change)
    if (isDeepStrictEqual(profile, this.#profile)) return
    this.#profile = profile
    this.#step(() => this.#swim.update(profile))
  }

  exclude(id: NodeId): void {
    checkString('id', id)
    this.#step(() => this.#swim.exclude(id))
  }

  async close(): Promise<void> {
    this.#step(() => {
      this.#closed.abort()
      this.#timer?.[Symbol.dispose]()
      this.#receiver[Symbol.dispose]()
      this.#swim.leave(this.#connected)
    })
    await this.#signing.idle()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #tick(): void {
    const nowMs = this.#clock.monotonicMs()
    // A stall is noticed only while a timer waits, so the next one is set first.
    this.#scheduleTick(undefined)
    this.#step(() => this.#swim.tick())
    if (nowMs - this.#checkedAtMs < SIGNATURE_CHECK_INTERVALS * this.#probeIntervalMs) return
    this.#checkedAtMs = nowMs
    this.#inBackground(this.#renewStaleClaim())
  }

  /** A member at rest wakes only for its next probe. */
  #scheduleTick(restMs: number | undefined): void {
    if (this.#closed.signal.aborted) return
    this.#isResting = restMs !== undefined
    this.#timer?.[Symbol.dispose]()
    // Node's timers may fire a millisecond early, which would cost another one.
    const delayMs = restMs === undefined ? this.#probeIntervalMs / TICKS_PER_INTERVAL : Math.ceil(restMs) + 1
    this.#timer = this.#clock.after(delayMs, () => this.#tick())
  }

  /** New members could not verify the claim that the others keep of this one, once its signature has stopped holding. */
  async #renewStaleClaim(): Promise<void> {
    if (await this.#signatures?.signAgainIfStale(this.#swim.claim)) this.#step(() => this.#swim.update({}))
  }

  async #followLinks(): Promise<void> {
    for await (const { kind, peer } of this.#transport.peers({ signal: this.#closed.signal })) {
      if (kind === 'path') continue
      if (kind === 'up') this.#connected.add(peer.nodeId)
      else this.#connected.delete(peer.nodeId)
      this.#step(() => this.#swim.linkChanged(peer.nodeId, kind === 'up'))
    }
  }

  #receive(from: NodeId, payload: Uint8Array): void {
    const decoded = this.#decode(from, payload)
    if (!decoded) return
    this.#step(() => {
      const message = this.#swim.admit(from, decoded)
      if (message?.kind === 'rumours' && this.#signatures) this.#inBackground(this.#verify(from, message.rumours, this.#signatures))
      else if (message) this.#swim.receive(from, message)
    })
  }

  /** Reads a message. Whatever comes from another fleet counts as a refusal. */
  #decode(from: NodeId, payload: Uint8Array): SwimMessage | undefined {
    try {
      const { fleet, message } = decodeMessage(payload)
      if (fleet === this.#options.fleet) return message
      const names = `"${from}" belongs to the fleet ${JSON.stringify(fleet)} and this node to "${this.#options.fleet}"`
      this.#report('other-fleet', from, `${names}: fleets of different names never merge`)
      if (message.kind === 'ping') this.#transmit(from, { kind: 'refusal' })
      return { kind: 'refusal' }
    } catch (error) {
      this.#report('misbehaviour', from, `gossip of "${from}" was dropped: ${messageOf(error)}`)
      return undefined
    }
  }

  async #verify(from: NodeId, unverified: readonly Rumour[], signatures: RumourSignatures): Promise<void> {
    if (this.#verifyingCount >= VERIFYING_MAX) return
    this.#verifyingCount += 1
    try {
      const rumours = await this.#verifying.run(from, () => signatures.verified(this.#swim.newsIn(unverified)))
      this.#step(() => this.#swim.receive(from, { kind: 'rumours', rumours }))
    } finally {
      this.#verifyingCount -= 1
    }
  }

  /** Calls the protocol and carries out what follows. If a listener calls back, its outputs wait for the earlier ones. */
  #step(call: () => void): void {
    if (this.#closed.signal.aborted) return
    this.#swim.advance()
    call()
    if (this.#isCarryingOut) return
    this.#isCarryingOut = true
    for (let outputs = this.#swim.drain(); outputs.length > 0; outputs = this.#swim.drain())
      for (const output of outputs) this.#guarded(() => this.#carryOut(output))
    this.#isCarryingOut = false
    const restMs = this.#swim.rest()
    if (this.#isResting !== (restMs !== undefined)) this.#scheduleTick(restMs)
  }

  #carryOut(output: SwimOutput): void {
    if (output.kind === 'send') return this.#send(output.to, output.message)
    if (output.kind === 'member') return this.#publish(output.claim, output.state)
    if (output.kind === 'flood')
      return this.#report('misbehaviour', output.peer, `"${output.peer}" gossips too much: some of it is dropped`)
    const { self } = this.#transport
    this.#report('same-name', self, `the node at ${output.address} is also called "${self}": give each node a name of its own`)
  }

  #send(to: NodeId, message: SwimMessage): void {
    const signatures = this.#signatures
    if (!signatures || message.kind !== 'rumours') return this.#transmit(to, message)
    this.#inBackground(this.#signing.run(async () => this.#transmit(to, { ...message, rumours: await signatures.sign(message.rumours) })))
  }

  #transmit(to: NodeId, message: SwimMessage): void {
    const options = { class: 'consensus', datagram: isDatagram(message), expiresAtMs: this.#clock.nowMs() + EXPIRY_MS } as const
    this.#transport.send(to, MEMBERSHIP_CHANNEL, encodeMessage(this.#options.fleet, message), options)
  }

  #publish({ id, address, region, metadata, hasLeft, instance }: Claim, state: MemberState | 'unlisted'): void {
    const hasRestarted = instance !== this.#instances.get(id)
    if (state === 'unlisted') this.#instances.delete(id)
    else this.#instances.set(id, instance)
    const member = { id, state: state === 'unlisted' ? 'gone' : state, address, region, metadata, hasLeft }
    if (state === 'unlisted') this.#members.delete(id)
    else if (!hasRestarted && isDeepStrictEqual(member, this.#members.get(id))) return
    else this.#members.set(id, member)
    this.#list = undefined
    this.#listeners.emit(member)
  }

  #report(kind: MembershipProblem['kind'], peer: NodeId, message: string): void {
    if (!this.#reports.take(`${kind} ${peer}`, this.#clock.monotonicMs())) return
    this.#logger.warn({ peer }, message)
    this.#guarded(() => this.#options.onProblem?.({ kind, peer, message }))
  }

  /** Gossip must go on if a listener throws: the fleet would take this node for dead otherwise. */
  #guarded(call: () => void): void {
    callListener(call, (error) => this.#reportThrown(error))
  }

  #reportThrown(error: unknown): void {
    reportThrown(this.#logger, { error }, 'a listener or the transport threw during gossip')
  }

  #inBackground(work: Promise<void>): void {
    work.catch((error: unknown) => this.#logger.error({ error: messageOf(error) }, 'gossip could not be signed, verified or sent'))
  }
}

function changedProfile(former: MemberProfile, change: Partial<MemberProfile>): MemberProfile {
  checkObject('the profile', change)
  const { address = former.address, region = former.region, metadata = former.metadata } = change
  checkString('address', address)
  checkString('region', region)
  checkBytes('metadata', metadata)
  checkLength('the address', address, BYTES_MAX.address)
  checkLength('the region', region, BYTES_MAX.region)
  checkLength('the metadata', metadata, BYTES_MAX.metadata)
  return { address, region, metadata: new Uint8Array(metadata) }
}

function checkLength(what: string, value: string | Uint8Array, mostBytes: number): void {
  const lengthBytes = Buffer.byteLength(value)
  if (lengthBytes > mostBytes) throw new RangeError(`${what} has ${lengthBytes} bytes, and may have ${mostBytes}`)
}
