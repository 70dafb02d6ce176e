import { availableParallelism } from 'node:os'

/** The worker takes no request. Any other value but FULL is its count of messages, and means that it waits for one. */
const CLOSED = 0
const FULL = -1
const ANSWER = { unwanted: 0, wanted: 1, ready: 2 } as const
const CELL = { request: 0, requestBytes: 1, answer: 2, answerBytes: 3, replies: 4 } as const
const HEAD_BYTES = 20
const ROOM_BYTES = 4096
/** How long the worker waits for the next request. A timer of its program may be this late. */
const OPEN_MS = 1
/** How long the main thread stands still for an answer. A later one comes as a message. */
const ANSWER_MS = 0.3
/** For this share of those times a thread spins. */
const SPIN_SHARE = 0.3
const MAX_PENALTY = 256

/**
 * Shared memory through which a lone small request reaches an idle worker and its answer comes back, while the main thread waits.
 * Two messages and the turns of two event loops cost several times as much as such a request. Each thread has its own SharedMailbox.
 */
export class SharedMailbox {
  readonly buffer: SharedArrayBuffer
  readonly #cells: Int32Array
  readonly #request: Uint8Array
  readonly #answer: Uint8Array
  /** How many messages the main thread has sent, or the worker has handled. A request passes only if both agree, so it overtakes none. */
  #messages = 1
  /** How many waits sleep at once, and how many will after the next spin that is in vain. */
  #sleeps = availableParallelism() > 1 ? 0 : Number.POSITIVE_INFINITY
  #penalty = 1

  constructor(buffer: SharedArrayBuffer = new SharedArrayBuffer(HEAD_BYTES + 2 * ROOM_BYTES)) {
    this.buffer = buffer
    this.#cells = new Int32Array(buffer, 0, HEAD_BYTES / 4)
    this.#request = new Uint8Array(buffer, HEAD_BYTES, ROOM_BYTES)
    this.#answer = new Uint8Array(buffer, HEAD_BYTES + ROOM_BYTES, ROOM_BYTES)
  }

  /** Both threads call this for each message to the worker. On the main thread it sends a waiting worker back to its event loop. */
  countMessage(): void {
    if (this.#turn(CELL.request, this.#messages, CLOSED)) Atomics.notify(this.#cells, CELL.request)
    this.#messages = (this.#messages % 2 ** 30) + 1
  }

  /** The main thread calls this when it has handled a message of the worker. */
  countReply(): void {
    Atomics.add(this.#cells, CELL.replies, 1)
  }

  /** On the worker: whether the main thread has handled all that was posted to it, so that the mailbox overtakes nothing. */
  hasHandled(replies: number): boolean {
    return Atomics.load(this.#cells, CELL.replies) === (replies | 0)
  }

  /** @returns the answers that came in time, valid until the next call; undefined if the request has to go as a message. */
  pass(request: Uint8Array): Uint8Array | undefined {
    const cells = this.#cells
    if (request.length > ROOM_BYTES || Atomics.load(cells, CELL.request) !== this.#messages) return undefined
    this.#request.set(request)
    cells[CELL.requestBytes] = request.length
    Atomics.store(cells, CELL.answer, ANSWER.wanted)
    if (!this.#turn(CELL.request, this.#messages, FULL)) return undefined
    Atomics.notify(cells, CELL.request)
    this.#wait(CELL.answer, ANSWER.wanted, ANSWER_MS)
    return this.#answer.subarray(0, this.#turn(CELL.answer, ANSWER.wanted, ANSWER.unwanted) ? 0 : cells[CELL.answerBytes])
  }

  /** On the worker: waits a moment for a request. {@link SharedMailbox.give} must follow if there is one. */
  take(): Uint8Array | undefined {
    const cells = this.#cells
    Atomics.store(cells, CELL.request, this.#messages)
    // This is for the last answer. The main thread is woken only now, since it may take this thread's core and bring the next request.
    Atomics.notify(cells, CELL.answer)
    this.#wait(CELL.request, this.#messages, OPEN_MS)
    const found = Atomics.compareExchange(cells, CELL.request, this.#messages, CLOSED)
    return found === FULL ? this.#request.slice(0, cells[CELL.requestBytes]) : undefined
  }

  /** On the worker. {@link SharedMailbox.take} or {@link SharedMailbox.close} must follow. @returns false if the answers have to go as a message. */
  give(answers: Uint8Array): boolean {
    const fits = answers.length <= ROOM_BYTES
    if (fits) this.#answer.set(answers)
    this.#cells[CELL.answerBytes] = fits ? answers.length : 0
    return this.#turn(CELL.answer, ANSWER.wanted, ANSWER.ready) && fits
  }

  close(): void {
    Atomics.store(this.#cells, CELL.request, CLOSED)
    Atomics.notify(this.#cells, CELL.answer)
  }

  /** Spins first, since sleeping and waking take longer than a small request. That stops paying when the cores are busy. */
  #wait(cell: number, value: number, timeoutMs: number): void {
    if (this.#sleeps-- <= 0) {
      const untilMs = performance.now() + SPIN_SHARE * timeoutMs
      while (Atomics.load(this.#cells, cell) === value && performance.now() < untilMs);
      const isInVain = Atomics.load(this.#cells, cell) === value
      this.#sleeps = isInVain ? this.#penalty : 0
      this.#penalty = isInVain ? Math.min(MAX_PENALTY, 2 * this.#penalty) : Math.ceil(this.#penalty / 2)
    }
    Atomics.wait(this.#cells, cell, value, timeoutMs)
  }

  #turn(cell: number, from: number, to: number): boolean {
    return Atomics.compareExchange(this.#cells, cell, from, to) === from
  }
}
