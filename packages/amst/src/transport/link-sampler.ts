import type { Clock, LinkSample, NodeId, RateAdvisor } from '@dwcp/interface'
import type { TcpInfo } from '@dwcp/native-rdma/socket'
import type { TcpSession } from '../session/session.js'

/** Over shorter spans the clock's resolution distorts the rates. */
const LEAST_SPAN_MS = 20

/** Both ends are on one host: then the host limits the rate, and never the network. */
const LOOPBACK = /^(127\.|::1$|::ffff:127\.)/

/**
 * Measures one session between two calls, by the kernel's counters. Without TCP_INFO it reports nothing: loss and the sender's limit are
 * unknown then, and a guess would look like a measurement.
 */
export class LinkSampler {
  readonly #link: NodeId
  readonly #session: TcpSession
  readonly #clock: Clock
  readonly #advisor: Pick<RateAdvisor, 'observe'>
  #lastMs: number
  #last: ReadonlyMap<number, TcpInfo>
  #lastHeldMs = 0
  #lastStarvedMs = 0
  #lastDirectBytes = 0
  #lastObjectsSent = 0

  constructor(link: NodeId, session: TcpSession, clock: Clock, advisor: Pick<RateAdvisor, 'observe'>) {
    this.#link = link
    this.#session = session
    this.#clock = clock
    this.#advisor = advisor
    this.#lastMs = clock.monotonicMs()
    this.#last = session.streams.totals()
  }

  sample(): void {
    const timeMs = this.#clock.monotonicMs()
    const spanMs = timeMs - this.#lastMs
    if (spanMs < LEAST_SPAN_MS) return
    const lanes = this.#session.lanes?.totals() ?? []
    const now = new Map([...this.#session.streams.totals(), ...lanes])
    const before = this.#last
    this.#last = now
    this.#lastMs = timeMs
    const { directBytes = 0, objectsSent, rateHeldMs, streams } = this.#session.stats()
    const heldMs = rateHeldMs - this.#lastHeldMs
    this.#lastHeldMs = rateHeldMs
    const starvedMs = this.#session.sender.starvedMs - this.#lastStarvedMs
    this.#lastStarvedMs += starvedMs
    const direct = directBytes - this.#lastDirectBytes
    this.#lastDirectBytes = directBytes
    const hadBacklog =
      objectsSent > this.#lastObjectsSent ||
      [...this.#session.sender.chunks.backlogBytes.values()].some((bytes) => bytes > 0) ||
      [...now.values()].some(({ notSentBytes }) => notSentBytes > 0)
    this.#lastObjectsSent = objectsSent
    if (now.size === 0) return
    let acked = direct
    let sent = 0
    let resent = 0
    let cwndBytes = 0
    let minRttMs = Number.POSITIVE_INFINITY
    const limits = { busyMs: 0, receiverMs: 0, senderMs: 0 }
    for (const [stream, info] of now) {
      const past = before.get(stream)
      acked += info.bytesAcked - (past?.bytesAcked ?? 0)
      sent += info.bytesSent - (past?.bytesSent ?? 0)
      resent += info.bytesRetransmitted - (past?.bytesRetransmitted ?? 0)
      cwndBytes += info.cwndBytes
      minRttMs = Math.min(minRttMs, info.minRttMs)
      // The busiest stream shows what limits the session. Others may be idle only because it takes the chunks.
      const busyMs = info.busyMs - (past?.busyMs ?? 0)
      if (busyMs < limits.busyMs) continue
      limits.busyMs = busyMs
      limits.receiverMs = info.rwndLimitedMs - (past?.rwndLimitedMs ?? 0)
      limits.senderMs = info.sndbufLimitedMs - (past?.sndbufLimitedMs ?? 0)
    }
    // The kernel also counts the wait for acknowledgements as busy. On a long path, that hides the pauses of a slow source, and one small
    // request after the other looks like a full link.
    if (lanes.length === 0) limits.busyMs = hadBacklog ? Math.min(limits.busyMs, spanMs - starvedMs) : 0
    const limitedBy = heldMs > spanMs / 2 ? 'pacing' : limitOf(spanMs, limits)
    // A stream that carried nothing still has the round trip of the path as it was.
    const active = [...now].filter(([stream, { bytesAcked }]) => bytesAcked !== before.get(stream)?.bytesAcked)
    const rttMs = Math.min(...(active.length > 0 ? active : [...now]).map(([, info]) => info.rttMs))
    const isLocal = streams.every(({ remoteHost }) => LOOPBACK.test(remoteHost))
    this.#advisor.observe({
      link: this.#link,
      timeMs,
      deliveredBytesPerSecond: (acked * 1000) / spanMs,
      rttMs: isLocal ? minRttMs : rttMs,
      minRttMs,
      lossRatio: sent > 0 ? Math.min(1, resent / sent) : 0,
      cwndBytes,
      limitedBy: isLocal && limitedBy === 'network' ? 'sender' : limitedBy,
    })
  }
}

/** Returns 'network' only if TCP had data to send most of the time and neither end's buffers held it back. */
function limitOf(
  spanMs: number,
  { busyMs, receiverMs, senderMs }: { readonly busyMs: number; readonly receiverMs: number; readonly senderMs: number },
): LinkSample['limitedBy'] {
  if (busyMs < spanMs * 0.8) return 'sender'
  if (receiverMs > busyMs / 5) return 'receiver'
  return senderMs > busyMs / 5 ? 'sender' : 'network'
}
