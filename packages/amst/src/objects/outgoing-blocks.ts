import { Notifier } from '@dwcp/base'
import type { ObjectProgress } from '@dwcp/interface'
import { amstError } from '../errors.js'
import { FRAME } from '../protocol/frame.js'
import { BLOCKS_AHEAD, encodeChecked, encodeEndFrame, type HaveRange, type WindowUpdate } from '../protocol/frame-bodies.js'
import type { BlockSource } from '../storage/sources.js'
import type { Stream } from '../streams/stream.js'
import { Outgoing } from './outgoing-object.js'
import { CHUNK_COST_BYTES, type OutgoingEnvironment } from './send-window.js'

const DIGEST_BYTES = 16
/**
 * The state of a block, as bits. KNOWN: its digest is known. SENT: it was sent at least once, and has taken its part of the window.
 * CLAIMED: the receiver says that it has the block from before. PLACED: the receiver has it.
 */
const KNOWN = 1
const SENT = 2
const CLAIMED = 4
const PLACED = 8

/**
 * Sends an object whose source can be read at any offset. Lost blocks are read again, so only the digests of the blocks are kept in memory.
 */
export class OutgoingBlocks extends Outgoing {
  protected readonly algorithm = 'blocks-xxh3-128'
  readonly #source: BlockSource
  readonly #count: number
  readonly #states: Uint8Array
  readonly #digests: Buffer
  /** How many blocks have a known digest. */
  #known = 0
  #isClaimed = false
  #isEnding = false
  /** Blocks that were sent and must be sent again. */
  readonly #lost = new Set<number>()
  /** Blocks that the receiver claimed to have, and that must be sent after all. */
  readonly #refused = new Set<number>()
  /** The first block that was neither sent nor claimed. */
  #cursor = 0
  /** The first block that the receiver may not have. It never moves back. */
  #frontier = 0
  #ackedCostBytes = 0
  readonly #changes = new Notifier()

  constructor(id: number, source: BlockSource, environment: OutgoingEnvironment) {
    super(id, environment)
    this.#source = source
    this.#count = Math.ceil(source.lengthBytes / environment.chunkBytes)
    this.#states = new Uint8Array(this.#count)
    this.#digests = Buffer.alloc(this.#count * DIGEST_BYTES)
  }

  get backlogBytes(): number {
    return this.#source.lengthBytes - this.ackedBytes
  }

  async run(): Promise<void> {
    try {
      // Runs until the receipt, because lost and damaged blocks have to be read again.
      while (!this.isOver) {
        await this.#endOnceKnown()
        const block = this.#next()
        if (block === undefined) await this.#changes.wait()
        else if (await this.#hasRoom(block)) await this.#offer(block)
      }
    } catch (error) {
      this.fail(error)
    }
  }

  requeue(stream: Stream): void {
    for (const block of this.window.takeLost(stream)) this.#lost.add(block)
    this.#wakeAll()
  }

  resend(block: number): void {
    if (block >= this.#count) throw this.#noSuchBlock(block)
    if (this.#is(block, PLACED)) this.ackedBytes -= this.#bytesOf(block)
    this.#unmark(block, CLAIMED | PLACED)
    const due = this.#is(block, SENT) ? this.#lost : this.#refused
    due.add(block)
    this.#wakeAll()
  }

  have(ranges: readonly HaveRange[]): void {
    if (this.#isClaimed) throw amstError('ERR_AMST_PROTOCOL', `the peer reported twice what it has of object ${this.id}`)
    this.#isClaimed = true
    for (const { first, count } of ranges) {
      if (first + count > this.#count) throw this.#noSuchBlock(first + count - 1)
      for (let block = first; block < first + count; block += 1) if (!this.#is(block, SENT)) this.#mark(block, CLAIMED)
    }
    void this.#verify(ranges).catch((error: unknown) => this.fail(error))
  }

  updateWindow({ granted, placed }: WindowUpdate): void {
    for (const block of placed) {
      if (!this.#is(block, SENT)) throw amstError('ERR_AMST_PROTOCOL', `the peer acknowledges block ${block}, which was not sent`)
      if (this.#is(block, PLACED)) continue
      this.window.acknowledge(block)
      this.#ackedCostBytes += this.#bytesOf(block) + CHUNK_COST_BYTES
      this.#settle(block)
    }
    this.window.grant(granted, this.#ackedCostBytes)
    this.#changes.notify()
    this.reportProgress()
  }

  protected override finish(): void {
    super.finish()
    this.#wakeAll()
    this.#source.close?.().catch(() => undefined)
  }

  /** Returns the block to send next. It stays the same until that block is offered. */
  #next(): number | undefined {
    for (const due of [this.#lost, this.#refused]) {
      for (const block of due) {
        if (!this.#is(block, CLAIMED | PLACED)) return block
        due.delete(block)
      }
    }
    while (this.#cursor < this.#count && this.#is(this.#cursor, SENT | CLAIMED | PLACED)) this.#cursor += 1
    while (this.#frontier < this.#cursor && this.#is(this.#frontier, CLAIMED | PLACED)) this.#frontier += 1
    return this.#cursor < this.#count && this.#cursor <= this.#frontier + BLOCKS_AHEAD ? this.#cursor : undefined
  }

  /** Waits until the block may be sent. @returns false if another block has become more urgent. */
  async #hasRoom(block: number): Promise<boolean> {
    // Lost blocks go first: the receiver may not extend the window before they arrive.
    const isPassed = (): boolean => this.#next() !== block
    await this.window.waitForCredit(this.#is(block, SENT) ? 0 : this.#bytesOf(block) + CHUNK_COST_BYTES, isPassed)
    return !this.isOver && !isPassed()
  }

  async #offer(block: number): Promise<void> {
    const body = await this.#read(block)
    // The peer may have reported meanwhile that it has the block.
    if (this.isOver || this.#is(block, CLAIMED | PLACED)) return
    const wasSent = this.#is(block, SENT)
    this.#lost.delete(block)
    this.#refused.delete(block)
    this.#mark(block, SENT)
    const frame = { type: FRAME.chunk, id: this.id, sequence: block, body, digest: this.#digestOf(block) }
    this.window.push(frame, wasSent ? 0 : body.byteLength + CHUNK_COST_BYTES)
  }

  async #read(block: number): Promise<Uint8Array> {
    const { chunkBytes, hash } = this.environment
    const lengthBytes = this.#bytesOf(block)
    const body = await this.#source.read(block * chunkBytes, lengthBytes)
    if (body.byteLength !== lengthBytes) {
      const text = `the source was asked for ${lengthBytes} bytes at ${block * chunkBytes} and gave ${body.byteLength}`
      throw amstError('ERR_AMST_SOURCE_LENGTH', text)
    }
    const digest = hash.xxh3_128(body)
    const known = this.#digestOf(block)
    if (this.#is(block, KNOWN)) {
      if (known.compare(digest) !== 0)
        throw amstError('ERR_AMST_SOURCE_CHANGED', 'the source changed while it was sent', { retryable: true })
    } else {
      known.set(digest)
      this.#mark(block, KNOWN)
      this.#known += 1
    }
    return body
  }

  async #verify(ranges: readonly HaveRange[]): Promise<void> {
    for (const { first, count, digest } of ranges) {
      const all = this.environment.hash.stream()
      for (let block = first; block < first + count && !this.isOver; block += 1) {
        await this.#read(block)
        all.update(this.#digestOf(block))
      }
      if (this.isOver) return
      const isSame = Buffer.compare(all.digest(), digest) === 0
      this.environment.sender.sendControl(FRAME.checked, this.id, encodeChecked({ first, count, isSame }))
      for (let block = first; block < first + count; block += 1) {
        if (!this.#is(block, CLAIMED)) continue
        if (isSame) this.#settle(block)
        else this.resend(block)
      }
      this.reportProgress()
    }
    // run() may be waiting for a window that the receiver extends only after the end frame.
    await this.#endOnceKnown()
    this.#wakeAll()
  }

  #settle(block: number): void {
    this.#unmark(block, CLAIMED)
    this.#mark(block, PLACED)
    this.ackedBytes += this.#bytesOf(block)
  }

  #is(block: number, marks: number): boolean {
    return ((this.#states[block] ?? 0) & marks) !== 0
  }

  #mark(block: number, mark: number): void {
    this.#states[block] = (this.#states[block] ?? 0) | mark
  }

  #unmark(block: number, marks: number): void {
    this.#states[block] = (this.#states[block] ?? 0) & ~marks
  }

  async #endOnceKnown(): Promise<void> {
    if (this.#isEnding || this.#known < this.#count) return
    this.#isEnding = true
    await this.#source.check?.()
    if (this.isOver) return
    const digest = this.environment.hash.xxh3_128(this.#digests)
    this.endFrame = { chunks: this.#count, lengthBytes: this.#source.lengthBytes, digest }
    this.environment.sender.sendControl(FRAME.end, this.id, encodeEndFrame(this.endFrame))
  }

  #wakeAll(): void {
    this.#changes.notify()
    this.window.wake()
  }

  #bytesOf(block: number): number {
    const { chunkBytes } = this.environment
    return Math.min(chunkBytes, this.#source.lengthBytes - block * chunkBytes)
  }

  #digestOf(block: number): Buffer {
    return this.#digests.subarray(block * DIGEST_BYTES, (block + 1) * DIGEST_BYTES)
  }

  protected progress(): ObjectProgress {
    return { ackedBytes: this.ackedBytes, lengthBytes: this.#source.lengthBytes }
  }

  #noSuchBlock(block: number): Error {
    return amstError('ERR_AMST_PROTOCOL', `the peer named block ${block} of object ${this.id}, which has only ${this.#count}`)
  }
}
