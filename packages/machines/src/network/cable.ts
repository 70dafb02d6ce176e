import type { Socket } from 'node:net'
import type { NodeId } from '@dwcp/interface'
import { NO_DATA, splitFrames } from './packets.js'

/** Frames for a guest, and the node that has made them or taken them from another guest. */
export interface Run {
  readonly origin: NodeId
  readonly frames: readonly Buffer[]
}

/** What a cable tells its switch. */
export interface CableEnds {
  /** Connects to the guest's QEMU. */
  connect(signal: AbortSignal): Promise<Socket>
  /** Takes the frames of the guest that have passed the gate. */
  onFrames(frames: readonly Buffer[]): void
  /** Takes a run for the node to which the guest is moving. */
  onPass(run: Run): void
  onState(): void
}

/** `waiting`: the guest has not yet run here. `leaving`: it has stopped for a move. The last three are final. */
export type CableState = 'waiting' | 'open' | 'leaving' | 'moved' | 'ended' | 'detached'

/** The most bytes that wait at the gate, for a stopped guest, or to be repeated. */
const MAX_BYTES = 4 << 20
/** QEMU drops the frames that it has queued when its guest stops, so those of this last stretch are repeated. */
const REPEATED_MS = 50
/** How long delivered frames are kept, since a stop is noticed only after QEMU has flushed the disks. */
const KEPT_MS = 2_000
/** What a frame is counted with beyond its bytes, so that small ones cannot pile up without bound. */
const FRAME_COST_BYTES = 128

export const costOf = (frames: readonly Buffer[]): number => frames.reduce((sum, { length }) => sum + length + FRAME_COST_BYTES, 0)

/** The only way of frames into and out of one guest on this node. */
export class Cable {
  /**
   * Decides when the guest is heard. It is called for each run of frames that has been read. The run goes on when the promise resolves,
   * or at once without one, and never before an earlier run. A rejection drops it.
   */
  gate: () => Promise<void> | undefined = () => undefined
  state: CableState = 'waiting'
  readonly #ends: CableEnds
  readonly #closing = new AbortController()
  readonly #connected = Promise.withResolvers<void>()
  #socket: Socket | undefined
  #isReading = false
  #rest = NO_DATA
  #gated = Promise.resolve()
  #gatedBytes = 0
  /** While the cable is open, the runs that were delivered last. Otherwise those that wait. */
  #kept: (Run & { readonly atMs: number })[] = []
  #keptBytes = 0

  constructor(ends: CableEnds) {
    this.#ends = ends
    // Without a connection QEMU has ended, which its machine reports.
    void ends
      .connect(this.#closing.signal)
      .then((socket) => void (this.#socket = socket))
      .catch(() => undefined)
      .finally(() => this.#connected.resolve())
  }

  get isPlugged(): boolean {
    return !this.#closing.signal.aborted
  }

  /** Lets frames pass, beginning with those that have waited. Call it before the guest runs, since QEMU drops what nobody takes. */
  async open(): Promise<void> {
    await this.#connected.promise
    if (this.state !== 'waiting' && this.state !== 'leaving') return
    if (!this.#isReading) this.#socket?.on('data', (bytes: Buffer) => this.#read(bytes))
    this.#isReading = true
    this.state = 'open'
    for (const run of this.#takeKept()) this.deliver(run)
    this.#ends.onState()
  }

  /** Begins to pass frames on to the target of a move, and keeps copies in case the guest runs here again. */
  hold(stoppedForMs: number): void {
    if (this.state !== 'open') return
    const sinceMs = performance.now() - stoppedForMs - REPEATED_MS
    this.state = 'leaving'
    this.#ends.onState()
    for (const run of this.#takeKept()) if (run.atMs >= sinceMs) this.deliver(run)
  }

  /** Gives frames to the guest. As on any network, they are lost if too many wait. */
  deliver({ frames, origin }: Run): void {
    if (!this.isPlugged) return
    const atMs = performance.now()
    const bytes = Buffer.concat(frames)
    if (this.state === 'open' && (this.#socket?.writableLength ?? 0) < MAX_BYTES) this.#socket?.write(bytes)
    if (this.state === 'leaving') this.#ends.onPass({ origin, frames })
    this.#kept.push({ origin, frames: [bytes], atMs })
    this.#keptBytes += costOf([bytes])
    const keptSinceMs = this.state === 'open' ? atMs - KEPT_MS : 0
    while (this.#keptBytes > MAX_BYTES || (this.#kept[0]?.atMs ?? atMs) < keptSinceMs)
      this.#keptBytes -= costOf(this.#kept.shift()?.frames ?? [])
  }

  /** Only the first reason counts. Frames at the gate still go out when it lets them. */
  unplug(why: 'moved' | 'ended' | 'detached'): void {
    if (!this.isPlugged) return
    this.state = why
    this.#closing.abort()
    this.#takeKept()
    this.#ends.onState()
  }

  #takeKept(): readonly (Run & { readonly atMs: number })[] {
    this.#keptBytes = 0
    return this.#kept.splice(0).map((run) => ({ ...run, frames: run.frames.flatMap((bytes) => splitFrames(bytes).frames) }))
  }

  #read(bytes: Buffer): void {
    const { frames, rest } = splitFrames(this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]))
    this.#rest = rest
    // One read in each turn of the event loop leaves the node its time, however fast the guest sends.
    this.#socket?.pause()
    setImmediate(() => this.#readOn())
    if (frames.length === 0) return
    const opened = this.gate()
    if (opened === undefined && this.#gatedBytes === 0) return this.#ends.onFrames(frames)
    const cost = costOf(frames)
    this.#gatedBytes += cost
    const mayPass = Promise.resolve(opened).then(
      () => true,
      () => false,
    )
    this.#gated = this.#gated.then(async () => {
      if (await mayPass) this.#ends.onFrames(frames)
      this.#gatedBytes -= cost
      this.#readOn()
    })
  }

  #readOn(): void {
    if (this.#gatedBytes < MAX_BYTES) this.#socket?.resume()
  }
}
