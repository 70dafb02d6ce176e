// The node's end of a guest's TCP connection: RFC 9293 with window scaling (RFC 7323), the timer of RFC 6298, and NewReno (RFC 6582).
// Positions count the bytes of one direction from its SYN, which is 0, so they never wrap.
//
// Its only peer is a guest, and docs/internals/wire/frames.md says why it exists. It leaves out:
// - selective acknowledgements and timestamps, so it repairs one lost segment in each round trip;
// - urgent data and explicit congestion notification, whose flags it ignores;
// - simultaneous open: in SYN-SENT, a SYN without an acknowledgement is dropped;
// - the wait of two segment lifetimes in TIME-WAIT;
// - Nagle's algorithm and delayed acknowledgements: all that is due leaves after each run of frames;
// - path MTU discovery: the guest's SYN settles the size of segments;
// - the checks of RFC 5961: a reset counts if it is within two windows of the expected position.
import type { Duplex } from 'node:stream'
import type { Clock } from '@dwcp/interface'
import { ACK, FIN, type Flow, MAX_SEGMENT_BYTES, NO_DATA, PSH, RST, resetFrames, type Segment, SYN, tcpFrame } from './packets.js'
import { hasGuestEnded, stateAfter, type TcpState } from './tcp-state.js'

/** What a connection gets from its door. */
export interface ConnectionParts {
  /** The socket to the other party. It must allow half-open connections, and may still be connecting. */
  readonly socket: Duplex & {
    readonly connecting: boolean
    resetAndDestroy(): unknown
    setKeepAlive(isOn: boolean, idleMs: number): unknown
  }
  readonly flow: Flow
  /** The node's first sequence number. */
  readonly ownSyn: number
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly send: (frames: readonly Buffer[]) => void
  readonly onEnd: () => void
}

/** The most bytes under way in each direction. That fills 200 Mbit/s at 40 ms. */
const WINDOW_BYTES = 1 << 20
/** The node's window scale: the least with which 16 bits can name that window. */
const SCALE = 5
const MAX_EARLY_SEGMENTS = 1024
const RTO_MS = { least: 250, mostForSyn: 1_000, most: 5_000 }
/** A guest that has booted again answers a probe with a reset. After a restart of its node, the probe also shows the way here. */
export const PROBE_MS = 15_000
/** How long a guest may be silent: while it boots, and later, as while it is paused or its node is away. */
const SILENCE_MS = { opening: 60_000, open: 15 * 60_000 }
/** The times of silence after which a system can begin to send keep-alives. */
const KEEP_ALIVE_MS = { least: 1_000, most: 32_767_000 }

/** Joins a socket of the node to a connection of a guest. A slow reader on either side slows the other side's writer down. */
export class TcpConnection {
  /** The socket, the clock and the way to the guest. */
  readonly #parts: ConnectionParts
  /** How far the connection has opened or closed. */
  #state: TcpState = 'SYN-SENT'
  /** The guest's first sequence number (IRS), from which its positions count. It is not known in SYN-SENT. */
  #guestSyn = 0
  /** The guest's window scale. It is undefined if the guest offers none, and then neither side scales. */
  #scale: number | undefined
  /** The most data that one segment to the guest carries. The RFC's default holds unless the guest's SYN names another size. */
  #mss = 536
  /** The frames that wait for the next flush, so that they travel in one message. */
  #out: Buffer[] = []
  /** Whether a flush is queued, so that many events cause only one. */
  #isFlushDue = false
  /** Whether the guest is owed an acknowledgement. Any segment carries one, so a bare one is sent only if no other goes. */
  #isAckDue = false

  /** The socket's bytes from position `max(1, una)` on. They stay until they are acknowledged, since they may have to be sent again. */
  #buffer = NO_DATA
  /** Where those bytes begin in `#buffer`. An acknowledgement moves this, and copies nothing. */
  #from = 0
  /** Where they end in `#buffer`. The rest is room for the socket's next bytes. */
  #to = 0
  /** The first position that the guest has not acknowledged (SND.UNA). It is 0 until the guest has the node's SYN. */
  #una = 0
  /** The next position to send (SND.NXT). It goes back to `#una` after a timeout, and when a closed window opens. */
  #next = 0
  /** The position after all that was ever sent. It never goes back, so it bounds what the guest can acknowledge. */
  #highest = 0
  /** The position of the node's FIN, once the socket has ended. The FIN is sent only after all data before it. */
  #finAt: number | undefined
  /** How many bytes from `#una` on the guest has room for (SND.WND), with its scale applied. */
  #guestWindow = 0
  /** The congestion window: how many bytes may be under way, so that a slow link between nodes is not flooded. */
  #cwnd = 0
  /** The size of `#cwnd` up to which it doubles in each round trip. From there on it grows by one segment in each. */
  #ssthresh = WINDOW_BYTES
  /** How many acknowledgements have repeated `#una`. The third means that a segment was lost. */
  #duplicates = 0
  /** What `#highest` was at the last loss (`recover` of RFC 6582). Further losses below it do not halve the window again. */
  #recoverAt = 0

  /** The next position that is expected of the guest (RCV.NXT). It begins at 1, behind the guest's SYN. */
  #received = 1
  /** The window that the guest was last told. If it was small, the guest is told again when the socket has drained. */
  #offeredBytes = 0
  /** The segments that have come behind a gap, by position, so that the guest has to repeat only what was lost. */
  readonly #early = new Map<number, Pick<Segment, 'data' | 'flags'>>()

  /** The end of the segment whose round trip is being measured, and when it left. A repetition voids it (Karn's algorithm). */
  #timed: { readonly position: number; readonly atMs: number } | undefined
  /** The smoothed round trip and its variation (SRTT and RTTVAR), from which the timeout follows. */
  #rtt: { readonly meanMs: number; readonly spreadMs: number } | undefined
  /** The factor of the timeout. It doubles at each timeout, and is 1 again when the guest acknowledges something new. */
  #backoff = 1
  /** When the timer was last started. One timer serves for repeating segments and for probing an idle guest. */
  #timerAtMs: number
  /** When the guest was last heard. A connection whose guest stays silent too long is reset. */
  #heardAtMs: number
  /** When data last passed in either direction. It tells how long the guest waits before a keep-alive. */
  #usedAtMs: number

  /** @param syn - The segment with which the guest has opened the connection. Without one, the node opens it. */
  constructor(parts: ConnectionParts, syn?: Segment) {
    this.#parts = parts
    this.#timerAtMs = this.#heardAtMs = this.#usedAtMs = parts.clock.monotonicMs()
    if (syn !== undefined) this.#takeSyn(syn)
    const { socket } = parts
    socket.on('data', (bytes: Buffer) => this.#append(bytes))
    socket.on('end', () => {
      // libuv reports a reset that comes together with data as the end. Then even an empty write fails, which closes the socket.
      if (socket.writable && socket.writableLength === 0) socket.write(NO_DATA, (error) => error || this.#takeEnd())
      else this.#takeEnd()
    })
    socket.on('connect', () => this.#flushSoon())
    socket.on('drain', () => this.#offeredBytes < WINDOW_BYTES / 2 && this.#acknowledge())
    socket.on('error', () => undefined)
    socket.on('close', (hadError?: boolean) =>
      hadError || !socket.readableEnded || !hasGuestEnded(this.#state) ? this.reset() : this.#flushSoon(),
    )
    this.#flushSoon()
  }

  receive(segment: Segment): void {
    const { ack, flags, seq } = segment
    const acked = this.#una + ((ack - this.#parts.ownSyn - this.#una) | 0)
    if (this.#state === 'SYN-SENT') {
      if (!(flags & ACK)) return
      // The guest still has an earlier connection with these ports.
      if (acked !== 1) return this.#parts.send(resetFrames(this.#parts.flow, segment))
      if (flags & RST) return this.#abort()
      if (!(flags & SYN)) return
      this.#takeSyn(segment)
    }
    const position = this.#received + ((seq - this.#guestSyn - this.#received) | 0)
    if (Math.abs(position - this.#received) > 2 * WINDOW_BYTES) return this.#acknowledge()
    // A guest forgets a connection some time after it has closed it. A slow client still gets the rest, and a later probe ends it.
    if (flags & RST && hasGuestEnded(this.#state) && this.#parts.socket.writableLength > 0)
      return void (this.#heardAtMs = this.#parts.clock.monotonicMs())
    if (flags & RST) return this.#abort()
    if (!(flags & ACK) || acked > this.#highest) return
    this.#heardAtMs = this.#parts.clock.monotonicMs()
    this.#takeAck(acked, segment)
    if (flags & SYN || position < this.#received) this.#isAckDue = true
    if (position === this.#received - 1 && segment.data.length <= 1 && !(flags & (SYN | FIN))) this.#passKeepAlive()
    if (!(flags & SYN) && (segment.data.length > 0 || flags & FIN)) this.#takeData(position, segment)
    this.#flushSoon()
  }

  /** Repeats what is overdue. It must be called several times a second. */
  tick(nowMs: number): void {
    const isOpen = this.#una > 0
    if (nowMs - this.#heardAtMs > (isOpen ? SILENCE_MS.open : SILENCE_MS.opening)) return this.reset()
    const { meanMs = 0, spreadMs = 0 } = this.#rtt ?? {}
    const rtoMs = Math.min((meanMs + Math.max(RTO_MS.least, 4 * spreadMs)) * this.#backoff, isOpen ? RTO_MS.most : RTO_MS.mostForSyn)
    const isWaiting = this.#highest > this.#una || this.#end > this.#next
    if (nowMs - this.#timerAtMs < (isWaiting ? rtoMs : PROBE_MS)) return
    this.#timerAtMs = nowMs
    if (isWaiting) this.#backoff = Math.min(64, this.#backoff * 2)
    if (isOpen && (this.#highest === this.#una || this.#guestWindow === 0)) return this.poke()
    if (isOpen) {
      if (this.#una >= this.#recoverAt) this.#halveWindow()
      this.#cwnd = this.#mss
    }
    this.#next = this.#una
    this.#timed = undefined
    this.#flushSoon()
  }

  /** Makes the guest answer at once, as when it runs in another place. */
  poke(): void {
    if (this.#highest > this.#una) this.#repeatFirst()
    else if (this.#una > 0) this.#emit(this.#una - 1, ACK)
    this.#flushSoon()
  }

  /** Ends the connection at once, on both sides. */
  reset(): void {
    if (this.#state === 'CLOSED') return
    this.#out = []
    this.#emit(this.#highest, this.#state === 'SYN-SENT' ? RST : RST | ACK)
    this.#parts.send(this.#out)
    this.#abort()
  }

  /** The position after the last byte that the socket has given. */
  get #end(): number {
    return Math.max(1, Math.min(this.#una, this.#finAt ?? this.#una)) + this.#to - this.#from
  }

  #takeSyn({ mss = 536, scale, seq }: Segment): void {
    this.#state = stateAfter(this.#state, 'synCame')
    this.#guestSyn = seq
    this.#scale = scale
    this.#mss = Math.max(64, Math.min(mss, MAX_SEGMENT_BYTES))
    this.#cwnd = 10 * this.#mss
  }

  #takeAck(acked: number, { data, flags, window }: Segment): void {
    if (acked < this.#una) return
    const formerWindow = this.#guestWindow
    this.#guestWindow = window * 2 ** (flags & SYN ? 0 : (this.#scale ?? 0))
    if (acked === this.#una) {
      // What a closed window has refused is sent again when it opens.
      if (formerWindow === 0 && acked > 0) this.#next = acked
      const isDuplicate = this.#highest > acked && data.length === 0 && formerWindow === this.#guestWindow && window > 0
      if (!isDuplicate || ++this.#duplicates !== 3 || acked < this.#recoverAt) return
      this.#halveWindow()
      return this.#repeatFirst()
    }
    const bytes = Math.min(acked - Math.max(1, this.#una), this.#to - this.#from)
    this.#from += bytes
    if (this.#from === this.#to) {
      this.#buffer = NO_DATA
      this.#from = this.#to = 0
    }
    if (this.#to - this.#from < WINDOW_BYTES) this.#parts.socket.resume()
    if (this.#una === 0) this.#state = stateAfter(this.#state, 'synAcked')
    if (acked > (this.#finAt ?? acked)) this.#state = stateAfter(this.#state, 'finAcked')
    this.#una = acked
    this.#next = Math.max(this.#next, acked)
    this.#cwnd = Math.min(WINDOW_BYTES, this.#cwnd + (this.#cwnd < this.#ssthresh ? bytes : Math.ceil((bytes * this.#mss) / this.#cwnd)))
    this.#duplicates = 0
    this.#backoff = 1
    this.#timerAtMs = this.#usedAtMs = this.#heardAtMs
    if (this.#timed !== undefined && acked >= this.#timed.position) this.#takeRtt(this.#heardAtMs - this.#timed.atMs)
    if (acked < this.#recoverAt && this.#next > acked && this.#next === this.#highest) this.#repeatFirst()
  }

  /** The node answers a guest's keep-alive itself. So its system must ask the other party as often, or a dead one would never be noticed. */
  #passKeepAlive(): void {
    const idleMs = this.#heardAtMs - this.#usedAtMs
    this.#usedAtMs = this.#heardAtMs
    // A closed window is probed in the same way.
    if (this.#room >= this.#mss && idleMs >= KEEP_ALIVE_MS.least)
      this.#parts.socket.setKeepAlive(true, Math.min(idleMs, KEEP_ALIVE_MS.most))
  }

  #takeRtt(sampleMs: number): void {
    const { meanMs = sampleMs, spreadMs = sampleMs / 2 } = this.#rtt ?? {}
    this.#rtt = { meanMs: meanMs + (sampleMs - meanMs) / 8, spreadMs: spreadMs + (Math.abs(sampleMs - meanMs) - spreadMs) / 4 }
    this.#timed = undefined
  }

  #halveWindow(): void {
    this.#cwnd = this.#ssthresh = Math.max(2 * this.#mss, Math.floor(this.#cwnd / 2))
    this.#recoverAt = this.#highest
  }

  #takeData(position: number, { data, flags }: Segment): void {
    this.#isAckDue = true
    if (hasGuestEnded(this.#state) || position + data.length > this.#received + this.#room) return
    // The bytes are copied, since a view would keep the whole run of frames alive.
    const piece = { data: Buffer.from(data), flags }
    if (position > this.#received) {
      const earlyBytes = [...this.#early.values()].reduce((sum, each) => sum + each.data.length, 0)
      if (this.#early.size < MAX_EARLY_SEGMENTS && earlyBytes < WINDOW_BYTES) this.#early.set(position, piece)
      // The guest counts these acknowledgements to notice the gap.
      return this.#emit(this.#highest, ACK)
    }
    this.#deliver(position, piece)
    for (const [at, early] of [...this.#early].sort(([one], [other]) => one - other)) {
      if (at > this.#received) break
      this.#early.delete(at)
      this.#deliver(at, early)
    }
  }

  #deliver(position: number, { data, flags }: Pick<Segment, 'data' | 'flags'>): void {
    const { socket } = this.#parts
    if (hasGuestEnded(this.#state) || position + data.length < this.#received) return
    const fresh = data.subarray(this.#received - position)
    if (socket.writableCorked === 0) socket.cork()
    if (fresh.length > 0) socket.write(fresh)
    this.#usedAtMs = this.#heardAtMs
    this.#received += fresh.length + (flags & FIN)
    if (!(flags & FIN)) return
    this.#state = stateAfter(this.#state, 'finCame')
    socket.end()
  }

  get #room(): number {
    return Math.max(0, WINDOW_BYTES - this.#parts.socket.writableLength)
  }

  #append(bytes: Buffer): void {
    const heldBytes = this.#to - this.#from
    if (this.#to + bytes.length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(2 * heldBytes + bytes.length)
      this.#buffer.copy(larger, 0, this.#from, this.#to)
      this.#buffer = larger
      this.#from = 0
      this.#to = heldBytes
    }
    this.#to += bytes.copy(this.#buffer, this.#to)
    if (heldBytes + bytes.length >= WINDOW_BYTES) this.#parts.socket.pause()
    this.#flushSoon()
  }

  #takeEnd(): void {
    this.#finAt = this.#end
    this.#flushSoon()
  }

  #acknowledge(): void {
    this.#isAckDue = true
    this.#flushSoon()
  }

  /** All segments of one run of frames get one answer. */
  #flushSoon(): void {
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    queueMicrotask(() => this.#flush())
  }

  #flush(): void {
    const { clock, send, socket } = this.#parts
    this.#isFlushDue = false
    if (this.#state === 'CLOSED' || socket.connecting) return
    socket.uncork()
    const limit = this.#una === 0 ? 1 : this.#una + Math.min(this.#guestWindow, this.#cwnd)
    while (this.#next < Math.min(limit, this.#end) || this.#next === this.#finAt) {
      if (this.#una === 0 && this.#next > 0) break
      if (this.#highest === this.#una) this.#timerAtMs = clock.monotonicMs()
      this.#next = this.#sendFrom(this.#next, limit)
      if (this.#next <= this.#highest) continue
      this.#highest = this.#next
      this.#timed ??= { position: this.#next, atMs: clock.monotonicMs() }
    }
    if (this.#isAckDue && this.#una > 0) this.#emit(this.#highest, ACK)
    if (this.#out.length > 0) send(this.#out.splice(0))
    if (this.#state === 'TIME-WAIT' && socket.destroyed) this.#finish()
  }

  #repeatFirst(): void {
    this.#timed = undefined
    this.#sendFrom(this.#una, this.#highest)
  }

  /** Sends one segment. @returns the position after it */
  #sendFrom(position: number, limit: number): number {
    if (position === 0) this.#emit(0, this.#state === 'SYN-SENT' ? SYN : SYN | ACK)
    else if (position === this.#finAt) {
      this.#state = stateAfter(this.#state, 'finSent')
      this.#emit(position, FIN | ACK)
    } else {
      const end = Math.min(position + this.#mss, limit, this.#end)
      const at = this.#from + position - this.#una
      this.#emit(position, ACK | PSH, this.#buffer.subarray(at, at + end - position))
      return end
    }
    return position + 1
  }

  #emit(position: number, flags: number, data: Buffer = NO_DATA): void {
    const isScaled = this.#state === 'SYN-SENT' || this.#scale !== undefined
    this.#offeredBytes = this.#room
    const window = Math.min(0xffff, this.#offeredBytes >> (isScaled && !(flags & SYN) ? SCALE : 0))
    const ack = this.#state === 'SYN-SENT' ? 0 : this.#guestSyn + this.#received
    const options = flags & SYN ? { mss: MAX_SEGMENT_BYTES, scale: isScaled ? SCALE : undefined } : {}
    this.#out.push(tcpFrame(this.#parts.flow, { seq: this.#parts.ownSyn + position, ack, flags, window, data, ...options }))
    this.#isAckDue = false
  }

  #abort(): void {
    const { socket } = this.#parts
    // A socket that has written all and is being shut down cannot be reset. Any other must be, or a part would look like the whole.
    const isShutDown = socket.writableEnded && socket.writableLength === 0
    socket.uncork()
    if (socket.connecting || socket.destroyed || isShutDown) socket.destroy()
    else socket.resetAndDestroy()
    this.#finish()
  }

  #finish(): void {
    if (this.#state === 'CLOSED') return
    this.#state = 'CLOSED'
    this.#parts.onEnd()
  }
}
