// What a guest sends, and a plain TCP for its side that shares no logic with the node's.
import { GUEST } from '../../src/network/addresses.ts'
import {
  ACK,
  FIN,
  type Flow,
  flowOf,
  NO_DATA,
  PAYLOAD,
  RST,
  readPacket,
  readSegment,
  type Segment,
  SYN,
  tcpFrame,
} from '../../src/network/packets.ts'

/** Turns a frame for a guest into one from it. Swapping the addresses changes no checksum. */
export function reversed(frame: Buffer): Buffer {
  frame.copy(frame, PAYLOAD + 16, PAYLOAD + 12, PAYLOAD + 16)
  frame.writeUInt32BE(GUEST, PAYLOAD + 12)
  return frame
}

export const guestFrame = ({ address, guestPort, port }: Flow, segment: Partial<Segment>): Buffer =>
  reversed(tcpFrame({ address, port: guestPort, guestPort: port }, { seq: 0, ack: 0, flags: ACK, window: 1000, data: NO_DATA, ...segment }))

/** @throws unless the frame holds a sound segment */
export function segmentIn(frame: Buffer): Segment & Flow {
  const packet = readPacket(frame)
  const [flow, segment] = packet ? [flowOf(packet), readSegment(packet)] : []
  if (!flow || !segment) throw new Error(`no sound segment: ${frame.toString('hex', 0, 64)}`)
  return { ...flow, ...segment }
}

export interface StackOptions {
  readonly syn: number
  readonly mss: number
  readonly scale?: number | undefined
  readonly bufferBytes: number
}

/** It sends `output`, and then its FIN once `isClosing` is set. Each `repeat` goes back to the first byte that is not acknowledged. */
export class GuestStack {
  output: Buffer = NO_DATA
  isClosing = false
  isReading = true
  isReset = false
  hasEnded = false
  ackedBytes = -1
  readonly #options: StackOptions
  readonly #send: (segment: Segment) => void
  readonly #input: Buffer[] = []
  readonly #early = new Map<number, Segment>()
  #inputBytes = 0
  #readBytes = 0
  #sentBytes = 0
  #peer: Segment | undefined
  #peerWindow = 0

  constructor(options: StackOptions, send: (segment: Segment) => void) {
    this.#options = options
    this.#send = send
  }

  get input(): Buffer {
    return Buffer.concat(this.#input)
  }

  get isDone(): boolean {
    return this.hasEnded && this.ackedBytes > this.output.length
  }

  open(): void {
    this.#emit(-1, this.#peer ? SYN | ACK : SYN)
  }

  receive(segment: Segment): void {
    const { ack, data, flags, seq, window } = segment
    if (flags & RST) return void (this.isReset = true)
    if (flags & SYN) this.#peer ??= segment
    if (this.#peer === undefined) return
    if (!(flags & ACK)) return this.open()
    if (data.length > this.#options.mss) throw new Error(`a segment has ${data.length} bytes`)
    const acked = (ack - this.#options.syn - 1) | 0
    if (acked > this.output.length + Number(this.isClosing)) throw new Error(`${acked} bytes are acknowledged, which were never sent`)
    if (acked >= this.ackedBytes) [this.ackedBytes, this.#peerWindow] = [acked, window << (flags & SYN ? 0 : this.#scaleOf(this.#peer))]
    const at = (seq - this.#peer.seq - 1) | 0
    if (at >= 0 && (data.length > 0 || flags & FIN) && at + data.length <= this.#readBytes + this.#options.bufferBytes)
      this.#early.set(at, segment)
    for (const [from, piece] of [...this.#early].sort(([one], [other]) => one - other)) {
      if (from > this.#inputBytes) break
      this.#early.delete(from)
      this.#input.push(piece.data.subarray(this.#inputBytes - from))
      this.#inputBytes = Math.max(this.#inputBytes, from + piece.data.length)
      this.hasEnded ||= (piece.flags & FIN) !== 0
    }
    if (data.length > 0 || flags & (SYN | FIN) || at < this.#inputBytes + Number(this.hasEnded)) this.#emit(this.#sentBytes, ACK)
    this.push()
  }

  push(): void {
    if (this.ackedBytes < 0) return
    const limit = Math.min(this.output.length, this.ackedBytes + this.#peerWindow)
    for (this.#sentBytes = Math.max(this.#sentBytes, this.ackedBytes); this.#sentBytes < limit;) {
      const data = this.output.subarray(this.#sentBytes, Math.min(limit, this.#sentBytes + this.#options.mss))
      this.#emit(this.#sentBytes, ACK, data)
      this.#sentBytes += data.length
    }
    if (this.isClosing && this.#sentBytes === this.output.length) this.#emit(this.#sentBytes++, FIN | ACK)
  }

  repeat(): void {
    if (this.ackedBytes < 0) return
    this.#sentBytes = this.ackedBytes
    if (this.#peerWindow === 0) this.#emit(this.ackedBytes - 1, ACK)
    this.push()
  }

  reset(): void {
    this.#emit(this.#sentBytes, RST)
  }

  #scaleOf({ scale }: Pick<Segment, 'scale'>): number {
    return this.#options.scale === undefined || this.#peer?.scale === undefined ? 0 : (scale ?? 0)
  }

  #emit(position: number, flags: number, data: Buffer = NO_DATA): void {
    const { bufferBytes, mss, scale, syn } = this.#options
    if (this.isReading) this.#readBytes = this.#inputBytes
    const window = Math.min(0xffff, (this.#readBytes + bufferBytes - this.#inputBytes) >> (flags & SYN ? 0 : this.#scaleOf({ scale })))
    const ack = this.#peer ? (this.#peer.seq + 1 + this.#inputBytes + Number(this.hasEnded)) >>> 0 : 0
    this.#send({ seq: (syn + 1 + position) >>> 0, ack, flags, window, data, ...(flags & SYN && { mss, scale }) })
  }
}
