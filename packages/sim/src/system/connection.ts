// The kernel's part of TCP and of Unix sockets. It goes on while a process is frozen, and after it has ended.
import type { Host } from './host.js'
import type { Network } from './network.js'

type Segment = Buffer | 'end' | 'reset'

/** How many bytes the buffers of both ends hold together. */
const WINDOW_BYTES = 2 << 20
const SEGMENT_BYTES = 65_536
/** How many segments leave without an acknowledgement. */
const UNACKNOWLEDGED_MAX = 10
/** Linux repeats a segment after 200 ms, then each time twice as late, and gives up after 15 times. */
const RETRY = { firstMs: 200, mostMs: 120_000, times: 15 }
const SPLIT_RATIO = 0.05

/** One end of a connection. */
export class Connection {
  readonly host: Host
  readonly port: number
  peer: Connection = this
  /** Called when there is something to read, room to write, or an error. */
  onChange: (() => void) | undefined
  /** Why it has broken. What had arrived before can still be read. */
  error: 'ECONNRESET' | 'ETIMEDOUT' | undefined
  hasPeerEnded = false
  readonly #network: Network
  readonly #boot: number
  readonly #received: Buffer[] = []
  /** What has not arrived yet, in order. */
  readonly #sending: Segment[] = []
  /** The bytes that this end has written and the other has not read. */
  #unreadBytes = 0
  #arrivesAtMs = 0
  #unacknowledged = 0
  /** Counts the losses. What was on its way at the last one is sent again. */
  #losses = 0
  #isRetrying = false
  #hasEnded = false
  #isClosed = false

  constructor(network: Network, host: Host, port: number) {
    this.#network = network
    this.host = host
    this.port = port
    this.#boot = host.boot
  }

  get hasRoom(): boolean {
    return this.#unreadBytes < WINDOW_BYTES
  }

  get isReadable(): boolean {
    return this.#received.length > 0
  }

  /** @param afterMs - When it leaves. */
  write(bytes: Buffer, afterMs: number): void {
    const { random } = this.host
    const cut = random.chance(SPLIT_RATIO) ? random.below(Math.min(bytes.length, SEGMENT_BYTES)) : 0
    this.#unreadBytes += bytes.length
    if (cut > 0) this.#send(bytes.subarray(0, cut), afterMs)
    for (let at = cut; at < bytes.length; at += SEGMENT_BYTES) this.#send(bytes.subarray(at, at + SEGMENT_BYTES), afterMs)
  }

  /** Takes what has arrived, as far as one read gets. */
  read(): Buffer | undefined {
    let count = 0
    let lengthBytes = 0
    for (const { length } of this.#received) {
      if (count > 0 && lengthBytes + length > SEGMENT_BYTES) break
      lengthBytes += length
      count++
    }
    const { peer } = this
    const hadRoom = peer.hasRoom
    peer.#unreadBytes -= lengthBytes
    if (!hadRoom && peer.hasRoom) peer.onChange?.()
    return count > 1 ? Buffer.concat(this.#received.splice(0, count)) : this.#received.shift()
  }

  end(afterMs: number): void {
    if (!this.#hasEnded) this.#send('end', afterMs)
    this.#hasEnded = true
  }

  /** What closing the descriptor does, also by a kill: bytes that were not read turn the end into a reset. */
  close(afterMs: number, isAbrupt = false): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.onChange = undefined
    if (isAbrupt || this.isReadable) this.#sendReset(afterMs)
    else this.end(afterMs)
  }

  get #isGone(): boolean {
    return this.#boot !== this.host.boot || this.error !== undefined
  }

  #send(segment: Segment, afterMs: number): void {
    if (this.#isGone) return
    this.#sending.push(segment)
    if (!this.#isRetrying) this.#transmit(segment, afterMs)
  }

  #transmit(segment: Segment, afterMs: number): void {
    const { simulation } = this.#network
    const losses = this.#losses
    const transitMs = this.#network.transitMs(this.host, this.peer.host, typeof segment === 'string' ? 0 : segment.length, afterMs)
    // The small step keeps the order, whatever the rounding does.
    this.#arrivesAtMs = Math.max(this.#arrivesAtMs + 1e-6, simulation.nowMs + transitMs)
    simulation.after(this.#arrivesAtMs - simulation.nowMs, () => losses === this.#losses && this.#arrive(segment))
  }

  #arrive(segment: Segment): void {
    const { host, peer } = this
    if (this.#isGone) return
    if (!this.#network.passes(host, peer.host)) return this.#lose()
    this.#sending.shift()
    peer.#receive(segment)
    this.#unacknowledged = this.#network.passes(peer.host, host) ? 0 : this.#unacknowledged + 1
    if (this.#unacknowledged >= UNACKNOWLEDGED_MAX) this.#lose()
  }

  #lose(): void {
    this.#losses++
    this.#isRetrying = true
    this.#retry(0)
  }

  #retry(times: number): void {
    const { host, peer } = this
    const network = this.#network
    network.simulation.after(Math.min(RETRY.firstMs * 2 ** times, RETRY.mostMs), () => {
      if (this.#isGone) return
      if (!network.passes(host, peer.host) || !network.passes(peer.host, host))
        return times < RETRY.times ? this.#retry(times + 1) : this.#break('ETIMEDOUT')
      this.#isRetrying = false
      this.#unacknowledged = 0
      for (const segment of this.#sending) this.#transmit(segment, 0)
    })
  }

  #receive(segment: Segment): void {
    const isData = typeof segment !== 'string'
    this.#network.simulation.note(this.host.name, isData ? 'receives' : `receives ${segment}`, this.port, isData ? segment : undefined)
    if (segment === 'reset') return this.#break('ECONNRESET')
    if (this.#isGone || (this.#isClosed && isData)) return this.#sendReset(0)
    if (isData) this.#received.push(segment)
    else this.hasPeerEnded = true
    this.onChange?.()
  }

  /** A reset is sent once, and what was not sent before it is dropped. */
  #sendReset(afterMs: number): void {
    const { host, peer } = this
    const network = this.#network
    const delayMs = Math.max(network.transitMs(host, peer.host, 0, afterMs), this.#arrivesAtMs + 1e-6 - network.simulation.nowMs)
    if (!host.isOn) return
    network.simulation.after(delayMs, () => {
      this.error ??= 'ECONNRESET'
      if (network.passes(host, peer.host)) peer.#receive('reset')
    })
  }

  #break(error: 'ECONNRESET' | 'ETIMEDOUT'): void {
    this.error ??= error
    this.onChange?.()
  }
}
