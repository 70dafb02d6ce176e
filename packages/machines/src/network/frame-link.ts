import type { Clock, NodeId, WorkloadId } from '@dwcp/interface'
import { costOf } from './cable.js'

/** Says where frames go. `out` comes from a guest, `in` goes to it, `on` is an `in` that was forwarded, and `pass` goes ahead of a move. */
export interface Label {
  readonly kind: 'in' | 'on' | 'pass' | 'out'
  readonly workload: WorkloadId
  /** The node that has made the frames. */
  readonly origin: NodeId
  /** With `out`: the epoch under which the guest runs. */
  readonly epoch?: number | undefined
}

/** Sends one numbered message. Without a label it only asks for an acknowledgement. */
type SendFrames = (message: { readonly number: number; readonly label?: Label; readonly frames?: Buffer }) => void

/** How much the frames under way may add to the round trip, and so to the wait of every other message to that node. */
const QUEUE_MS = 20
const WINDOW_BYTES = { least: 16 << 10, first: 128 << 10, most: 2 << 20 }
const MAX_MESSAGE_BYTES = 64 << 10
/** The most that waits for one guest. More is dropped, as by a router. */
const MAX_QUEUE_BYTES = 4 << 20
/** Messages are lost with their session, so a silent peer is asked again this often. */
const ASK_MS = 1_000

/**
 * The frames on their way to one node. They share an ordered stream with the group's own messages, so only as much is under way as the
 * link carries in a round trip and {@link QUEUE_MS}. The rest waits here, where guests take turns.
 */
export class FrameLink {
  readonly #send: SendFrames
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #queues = new Map<WorkloadId, { readonly runs: { readonly label: Label; readonly frames: Buffer[] }[]; bytes: number }>()
  readonly #sent: { readonly number: number; readonly bytes: number; readonly atMs: number }[] = []
  #number = 0
  #sentBytes = 0
  #sentAtMs = 0
  #windowBytes = WINDOW_BYTES.first
  #leastRttMs = Number.POSITIVE_INFINITY

  constructor(send: SendFrames, clock: Pick<Clock, 'monotonicMs'>) {
    this.#send = send
    this.#clock = clock
  }

  get isIdle(): boolean {
    return this.#sent.length === 0
  }

  push(label: Label, frames: readonly Buffer[]): void {
    const queue = this.#queues.get(label.workload) ?? { runs: [], bytes: 0 }
    if (queue.bytes >= MAX_QUEUE_BYTES || frames.length === 0) return
    // Frames that have to wait are copied, since each view keeps all that was read with it.
    queue.runs.push({ label, frames: queue.bytes > 0 ? frames.map((frame) => Buffer.from(frame)) : [...frames] })
    queue.bytes += costOf(frames)
    this.#queues.set(label.workload, queue)
    this.#pump()
  }

  /** The peer has got that message, and whatever it will get of the earlier ones. */
  acknowledge(number: number): void {
    const done = this.#sent.splice(0, this.#sent.findIndex((each) => each.number === number) + 1)
    const last = done.at(-1)
    if (last === undefined) return
    const bytes = done.reduce((sum, each) => sum + each.bytes, 0)
    this.#sentBytes -= bytes
    const rttMs = this.#clock.monotonicMs() - last.atMs
    // With the least window, a longer round trip is the path's own.
    this.#leastRttMs = this.#windowBytes === WINDOW_BYTES.least ? rttMs : Math.min(this.#leastRttMs, rttMs)
    const ratio = Math.min(2, (this.#leastRttMs + QUEUE_MS) / rttMs)
    if (ratio < 1 || this.#queues.size > 0)
      this.#windowBytes = Math.max(WINDOW_BYTES.least, Math.min(WINDOW_BYTES.most, this.#windowBytes + bytes * (ratio - 1)))
    this.#pump()
  }

  tick(nowMs: number): void {
    if (this.isIdle || nowMs - this.#sentAtMs < ASK_MS) return
    if (this.#sent.at(-1)?.bytes === 0) this.#sent.pop()
    this.#send({ number: this.#note(0) })
  }

  #pump(): void {
    // A queue that is set again comes last, also within this loop.
    for (const [workload, queue] of this.#queues) {
      const [first] = queue.runs
      if (first === undefined || this.#sentBytes >= this.#windowBytes) return
      const limitBytes = Math.min(MAX_MESSAGE_BYTES, this.#windowBytes / 4)
      let count = 0
      let bytes = 0
      for (; count < first.frames.length && bytes < limitBytes; count++) bytes += first.frames[count]?.length ?? 0
      const frames = first.frames.splice(0, count)
      if (first.frames.length === 0) queue.runs.shift()
      queue.bytes -= costOf(frames)
      this.#queues.delete(workload)
      if (queue.runs.length > 0) this.#queues.set(workload, queue)
      this.#send({ number: this.#note(costOf(frames)), label: first.label, frames: Buffer.concat(frames) })
    }
  }

  #note(bytes: number): number {
    this.#sentAtMs = this.#clock.monotonicMs()
    this.#sent.push({ number: ++this.#number, bytes, atMs: this.#sentAtMs })
    this.#sentBytes += bytes
    return this.#number
  }
}
