import type { AmstTransport } from '@dwcp/amst'
import { disposable } from '@dwcp/base'
import type { Clock, Logger, NodeId } from '@dwcp/interface'
import { setBounded } from './bounded-map.js'
import type { Greetings } from './greetings.js'

interface ClockWatchParts {
  readonly transport: Pick<AmstTransport, 'send' | 'receive' | 'sessionStats'>
  readonly greetings: Pick<Greetings, 'fleets' | 'follow'>
  readonly clock: Clock
  readonly logger: Logger
}

/** Nodes of former versions ignore this channel. A message is a kind and a big-endian double, in milliseconds. */
const CHANNEL = 'clock'
/** The sender's time of day; the same as an answer; how far the receiver is ahead of the sender. */
const TIME = 0
const ANSWER = 1
const LEAD = 2
const LOOK_MS = 5000
const TOLERATED_MS = 10_000

/** Logs it when this node's clock jumps, when the process has stood still, and when the clock of a peer differs. */
export function watchClocks({ transport, greetings, clock, logger }: ClockWatchParts): Disposable {
  const loggedLeadsMs = new Map<NodeId, number>()
  const send = (peer: NodeId, kind: number, ms: number): void => {
    const message = Buffer.alloc(9, kind)
    message.writeDoubleBE(ms, 1)
    transport.send(peer, CHANNEL, message)
  }
  const report = (peer: NodeId, leadMs: number): void => {
    if (Math.abs(leadMs - (loggedLeadsMs.get(peer) ?? 0)) <= TOLERATED_MS) return
    setBounded(loggedLeadsMs, peer, leadMs)
    const where = leadMs > 0 ? 'ahead of' : 'behind'
    logger.warn({ peer, leadMs }, `the clock of ${peer} is ${spanOf(leadMs)} ${where} this node's: correct the wrong one`)
  }
  const receiver = transport.receive(CHANNEL, ({ nodeId }, payload) => {
    const ms = payload.length === 9 ? Buffer.from(payload).readDoubleBE(1) : Number.NaN
    if (!Number.isFinite(ms)) return
    if (payload[0] === LEAD) return report(nodeId, -ms)
    const leadMs = ms - clock.nowMs()
    // A message that was delayed makes its sender seem behind. So only a lead is believed, and the other end measures that.
    if (leadMs > TOLERATED_MS) {
      report(nodeId, leadMs)
      send(nodeId, LEAD, leadMs)
    } else if (leadMs >= -TOLERATED_MS) loggedLeadsMs.delete(nodeId)
    else if (payload[0] === TIME) send(nodeId, ANSWER, clock.nowMs())
  })
  const tell = (peer: NodeId): void => {
    if (greetings.fleets.get(peer) !== undefined && transport.sessionStats(peer) !== undefined) send(peer, TIME, clock.nowMs())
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
      look()
      if (pauseMs > TOLERATED_MS) logger.warn({ pauseMs }, `this process has stood still for ${spanOf(pauseMs)}`)
      if (Math.abs(jumpMs) <= TOLERATED_MS) return
      const how = jumpMs > 0 ? 'forward, or the machine was suspended' : 'back'
      logger.warn({ jumpMs }, `this node's clock was set ${spanOf(jumpMs)} ${how}`)
      for (const peer of greetings.fleets.keys()) tell(peer)
    })
  }
  look()
  return disposable(() => [receiver, timer].forEach((each) => each[Symbol.dispose]()))
}

function spanOf(ms: number): string {
  const seconds = Math.round(Math.abs(ms) / 1000)
  if (seconds < 120) return `${seconds} seconds`
  if (seconds < 7000) return `${Math.round(seconds / 60)} minutes`
  return seconds < 172_800 ? `${Math.round(seconds / 3600)} hours` : `${Math.round(seconds / 86_400)} days`
}
