import { HEARTBEAT_MS } from '@dwcp/base'
import { type BridgeFilters, type TapFrame, withLength } from './bridge-filters.js'
import { type CableState, costOf } from './cable.js'

/** What the cable of a guest on a bridge needs. */
export interface BridgeEnds {
  /** The replicas take over when their owner has been silent for this long. */
  readonly takeOverMs: number
  /** Aborts when QEMU has ended. */
  readonly ended: AbortSignal
  attach(
    listeners: Readonly<Record<'fromGuest' | 'fromLan', (frames: readonly TapFrame[]) => void>>,
    signals: Readonly<Record<'all' | 'sending', AbortSignal>>,
  ): Promise<BridgeFilters>
  /** Called when the guest stops for a move. The result takes frames for the node to which it moves. */
  passing(): (frames: readonly Buffer[]) => void
  onUnplug(): void
}

/** The most for one question to the gate, and the most that waits for a stopped guest. Linux lets a TCP connection have that under way. */
const MAX_BYTES = 4 << 20

/** QEMU's own announcement of a guest is a broadcast without a header. No header begins with that byte. */
const isAnnouncement = ({ bytes }: TapFrame): boolean => bytes[0] === 0xff

/** The only way from a durable guest to its LAN. The LAN's frames reach the guest without the node, except in the pause of a move. */
export class BridgeCable {
  /** Decides when the guest is heard. The frames so far go on when the promise resolves, or at once without one. A rejection drops them. */
  gate: () => Promise<void> | undefined = () => Promise.reject(new Error('the cable has no gate'))
  /** Resolves when QEMU has the node's filters. */
  readonly attached: Promise<void>
  readonly #ends: BridgeEnds
  readonly #all = new AbortController()
  readonly #sending = new AbortController()
  #state: CableState = 'waiting'
  #filters: BridgeFilters | undefined
  #pass: ((frames: readonly Buffer[]) => void) | undefined
  /** The bytes of the frames for the next question to the gate, and of those for the present one. The two take turns. */
  #filling: Buffer = Buffer.allocUnsafeSlow(MAX_BYTES)
  #asked: Buffer = Buffer.allocUnsafeSlow(MAX_BYTES)
  /** The frames for the next question. */
  #gated: TapFrame[] = []
  #gatedBytes = 0
  #isAsking = false
  /** The length of a header, which changes when a driver in the guest takes the card. */
  #headerBytes = 0
  /** The frames for the guest that wait until it runs here. */
  #kept: Buffer[] = []
  #keptBytes = 0

  constructor(ends: BridgeEnds) {
    this.#ends = ends
    const listeners = {
      fromGuest: (frames: readonly TapFrame[]) => this.#fromGuest(frames),
      fromLan: (frames: readonly TapFrame[]) => this.#fromLan(frames),
    }
    this.attached = ends.attach(listeners, { all: this.#all.signal, sending: this.#sending.signal }).then(
      (filters) => void (this.#filters = filters),
      (error: unknown) => (this.#sending.signal.aborted ? undefined : Promise.reject(error)),
    )
    // `open` reports it.
    this.attached.catch(() => undefined)
  }

  /** Whether no frame can go out, as when a node has restarted without its addon under a guest. */
  get isMute(): boolean {
    return this.#filters !== undefined && this.#filters.toLan === undefined
  }

  /** Lets frames pass, beginning with those that have waited. Call it before the guest runs. */
  async open(): Promise<void> {
    await this.attached
    if (this.#state !== 'waiting' && this.#state !== 'leaving') return
    this.#state = 'open'
    this.#filters?.divert(false)
    this.#keptBytes = 0
    if (this.#kept.length > 0) this.deliver(this.#kept.splice(0))
    void this.#ask()
  }

  /** Passes the LAN's frames on to the target of a move, and keeps copies in case the guest runs here again. Call it before the stop. */
  hold(): void {
    if (this.#state !== 'open') return
    this.#state = 'leaving'
    this.#pass = this.#ends.passing()
    this.#filters?.divert(true)
  }

  /** Gives the guest frames that have their lengths before them. As on any network, they are lost if too many wait. */
  deliver(frames: readonly Buffer[]): void {
    if (this.#state === 'open') return this.#filters?.toGuest(frames)
    if (this.#sending.signal.aborted || this.#keptBytes >= MAX_BYTES) return
    this.#kept.push(Buffer.concat(frames))
    this.#keptBytes += costOf(frames)
  }

  /** Only the first reason counts. From now on no frame goes out. */
  unplug(why: 'moved' | 'ended' | 'detached'): void {
    if (this.#sending.signal.aborted) return
    this.#state = why
    this.#sending.abort()
    this.#gated = []
    this.#kept = []
    // The LAN goes on sending here until the target's gate has opened.
    if (why === 'moved' && !this.#ends.ended.aborted) this.#ends.ended.addEventListener('abort', () => this.#all.abort())
    else this.#all.abort()
    this.#ends.onUnplug()
  }

  #fromLan(frames: readonly TapFrame[]): void {
    // The guest has heard these on the source.
    if (this.#state === 'waiting') return
    // A guest that runs on its target hears broadcasts there.
    const isNeeded = ({ bytes, headerBytes }: TapFrame): boolean => this.#state !== 'moved' || ((bytes[headerBytes] ?? 1) & 1) === 0
    const needed = frames.filter(isNeeded).map(({ bytes }) => withLength(bytes))
    if (this.#state !== 'open') this.#pass?.(needed)
    this.deliver(needed)
  }

  #fromGuest(frames: readonly TapFrame[]): void {
    for (const frame of frames) {
      const { bytes, headerBytes } = frame
      const at = this.#gatedBytes
      this.#headerBytes = headerBytes
      if (this.#sending.signal.aborted || at + bytes.length > MAX_BYTES) continue
      // QEMU goes on announcing a guest that has stopped, which may be on its target by then.
      if (this.#state === 'leaving' && isAnnouncement(frame)) continue
      this.#gated.push({ bytes: this.#filling.subarray(at, at + bytes.copy(this.#filling, at)), headerBytes })
      this.#gatedBytes += costOf([bytes])
    }
    void this.#ask()
  }

  /** Asks the gate for all frames that wait, and then for those that have come meanwhile. */
  async #ask(): Promise<void> {
    if (this.#isAsking || this.#state === 'waiting') return
    this.#isAsking = true
    while (this.#gated.length > 0) {
      const frames = this.#gated.splice(0)
      ;[this.#filling, this.#asked, this.#gatedBytes] = [this.#asked, this.#filling, 0]
      // A gate that has closed drops them.
      await this.#release(frames).catch(() => undefined)
    }
    this.#isAsking = false
  }

  async #release(frames: readonly TapFrame[]): Promise<void> {
    let isFresh = (): boolean => false
    for (const frame of frames) {
      while (!this.#sending.signal.aborted && !isFresh()) {
        isFresh = this.#freshness()
        await this.gate()
      }
      if (this.#sending.signal.aborted) return
      this.#send(frame)
    }
  }

  /**
   * The replicas' answer may have lain unread while this process or its host was frozen, and one of them may have taken over since. A
   * frame would then draw the LAN's traffic here. So an answer counts only for as long as no failover can follow its question.
   */
  #freshness(): () => boolean {
    const limitMs = Math.max(HEARTBEAT_MS, this.#ends.takeOverMs - HEARTBEAT_MS)
    const askedMs = performance.now()
    const askedAtMs = Date.now()
    // The first clock stands still while the host sleeps, and the second may be set back.
    return () => Math.max(performance.now() - askedMs, Date.now() - askedAtMs) < limitMs
  }

  #send(frame: TapFrame): void {
    if (isAnnouncement(frame)) this.#filters?.toLan?.(Buffer.concat([Buffer.alloc(this.#headerBytes), frame.bytes]))
    else if (frame.headerBytes === this.#headerBytes) this.#filters?.toLan?.(frame.bytes)
  }
}
