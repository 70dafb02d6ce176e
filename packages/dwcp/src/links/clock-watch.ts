import type { AmstTransport } from '@dwcp/amst'
import { CLOCK_TOLERANCE_MS } from '@dwcp/base'
import type { Clock, Logger, NodeId } from '@dwcp/interface'
import { setBounded } from './bounded-map.js'
import type { Greetings } from './greetings.js'

interface ClockWatchParts {
  readonly transport: Pick<AmstTransport, 'send' | 'receive' | 'sessionStats'>
  readonly greetings: Pick<Greetings, 'fleets' | 'follow'>
  readonly clock: Clock
  readonly logger: Logger
}

/** A message is a kind and a big-endian double, in milliseconds. */
const CHANNEL = 'clock'
/** The sender's time of day; the same as an answer; how far the receiver is ahead of the sender. */
const TIME = 0
const ANSWER = 1
const LEAD = 2
const LOOK_MS = 5000
/** A peer whose clock differs is asked at each look, and forgotten when so many have not confirmed that. */
const CONFIRMED_LOOKS = 3
/** All peers are asked after so many looks, which are ten minutes, since clocks also drift. */
const DRIFT_LOOKS = 120

export interface ClockWatch extends Disposable {
  /** Says what is wrong if this node's clock differs from those of most of its peers. */
  problem(this: void): string | undefined
}

/** Compares this node's clock with those of its peers. It logs differences, jumps of this clock, and pauses of the process. */
export function watchClocks({ transport, greetings, clock, logger }: ClockWatchParts): ClockWatch {
  const leads = new Map<NodeId, { readonly ms: number; readonly look: number }>()
  let looks = 0
  const send = (peer: NodeId, kind: number, ms: number): void => {
    const message = Buffer.alloc(9, kind)
    message.writeDoubleBE(ms, 1)
    transport.send(peer, CHANNEL, message)
  }
  const report = (peer: NodeId, leadMs: number): void => {
    const knownMs = leads.get(peer)?.ms ?? 0
    const isNews = Math.abs(leadMs - knownMs) > CLOCK_TOLERANCE_MS
    if (isNews || knownMs !== 0) setBounded(leads, peer, { ms: isNews ? leadMs : knownMs, look: looks })
    if (isNews) logger.warn({ peer, leadMs }, `the clock of ${peer} is ${leadInWords(leadMs)} this node's: correct the wrong one`)
  }
  const receiver = transport.receive(CHANNEL, ({ nodeId }, payload) => {
    const ms = payload.length === 9 ? Buffer.from(payload).readDoubleBE(1) : Number.NaN
    if (!Number.isFinite(ms)) return
    if (payload[0] === LEAD) return report(nodeId, -ms)
    const leadMs = ms - clock.nowMs()
    // A message that was delayed makes its sender seem behind. So only a lead is believed, and the other end measures that.
    if (leadMs > CLOCK_TOLERANCE_MS) {
      report(nodeId, leadMs)
      send(nodeId, LEAD, leadMs)
    } else if (leadMs >= -CLOCK_TOLERANCE_MS) leads.delete(nodeId)
    else if (payload[0] === TIME) send(nodeId, ANSWER, clock.nowMs())
  })
  const isLinked = (peer: NodeId): boolean => greetings.fleets.get(peer) !== undefined && transport.sessionStats(peer) !== undefined
  const tell = (peer: NodeId): void => {
    if (isLinked(peer)) send(peer, TIME, clock.nowMs())
  }
  greetings.follow(tell)

  let timer: Disposable
  const look = (): void => {
    const wallMs = clock.nowMs()
    const monotonicMs = clock.monotonicMs()
    timer = clock.after(LOOK_MS, () => {
      const passedMs = clock.monotonicMs() - monotonicMs
      const pauseMs = passedMs - LOOK_MS
      const jumpMs = clock.nowMs() - wallMs - passedMs
      const hasJumped = Math.abs(jumpMs) > CLOCK_TOLERANCE_MS
      look()
      looks++
      if (pauseMs > CLOCK_TOLERANCE_MS) logger.warn({ pauseMs }, `this process has stood still for ${spanOf(pauseMs)}`)
      const how = jumpMs > 0 ? 'forward, or the machine was suspended' : 'back'
      if (hasJumped) logger.warn({ jumpMs }, `this node's clock was set ${spanOf(jumpMs)} ${how}`)
      for (const [peer, lead] of leads) if (hasJumped || looks - lead.look >= CONFIRMED_LOOKS) leads.delete(peer)
      for (const peer of (hasJumped || looks % DRIFT_LOOKS === 0 ? greetings.fleets : leads).keys()) tell(peer)
    })
  }
  look()
  return {
    problem() {
      const [first, ...others] = [...leads].toSorted(([one], [other]) => (one < other ? -1 : 1))
      if (first === undefined || 2 * leads.size <= [...greetings.fleets.keys()].filter(isLinked).length) return undefined
      const more =
        others.length === 0
          ? ''
          : `, and also differs from the ${others.length === 1 ? 'clock of one other node' : `clocks of ${others.length} other nodes`}`
      return `its clock is ${leadInWords(-first[1].ms)} that of ${first[0]}${more}: correct the wrong one`
    },
    [Symbol.dispose]: () => [receiver, timer].forEach((each) => each[Symbol.dispose]()),
  }
}

const leadInWords = (leadMs: number): string => `${spanOf(leadMs)} ${leadMs > 0 ? 'ahead of' : 'behind'}`

export function spanOf(ms: number): string {
  const seconds = Math.round(Math.abs(ms) / 1000)
  if (seconds < 120) return `${seconds} seconds`
  if (seconds < 7000) return `${Math.round(seconds / 60)} minutes`
  return seconds < 172_800 ? `${Math.round(seconds / 3600)} hours` : `${Math.round(seconds / 86_400)} days`
}
