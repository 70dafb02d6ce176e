import { asError, codeOf, messageOf, Notifier } from '@dwcp/base'
import { type NodeId, TRAFFIC_CLASSES } from '@dwcp/interface/internal'
import type { Hash } from '@dwcp/native-rdma/hash'
import { amstError } from '../errors.js'
import { EMPTY, FRAME, type ReceivedFrame, type SendControl } from '../protocol/frame.js'
import {
  type Checked,
  type EndFrame,
  encodeFailure,
  encodeHave,
  encodeNumber,
  encodeWindowUpdate,
  haveRangesIn,
  type OpenFrame,
} from '../protocol/frame-bodies.js'
import type { Arrival, ArrivedBlock, IncomingTransfer } from '../storage/incoming-transfer.js'
import { ReceivedBlocks } from '../storage/received-blocks.js'
import { saveTransfer } from '../storage/save-object.js'
import { ReceiveWindow, type ReceiveWindowEnvironment } from './receive-window.js'

export interface IncomingEnvironment extends ReceiveWindowEnvironment {
  readonly peer: NodeId
  readonly hash: Hash
  /** The length of the longest control frame. */
  readonly controlBytes: number
  readonly sendControl: SendControl
  /** Called when the object has ended, in whatever way. */
  readonly ended: (windowBytes: number) => void
}

/** A chunk that nobody has read yet. */
interface Arrived {
  readonly bytes: Uint8Array
  readonly digest: Uint8Array
}

/** The blocks of an object that is sent in blocks. */
interface Layout {
  readonly map: ReceivedBlocks
  readonly blockBytes: number
  readonly lengthBytes: number
}

/** Gives the chunks of an arriving object to one reader, and verifies the object. */
export class IncomingObjectState {
  readonly id: number
  readonly #environment: IncomingEnvironment
  readonly #window: ReceiveWindow
  readonly #chunks = new Map<number, Arrived>()
  /** The length that the sender announced. */
  #lengthBytes: number | undefined
  #layout: Layout | undefined
  #arrived = 0
  #nextRead = 0
  #readBytes = 0
  #endFrame: EndFrame | undefined
  #state: 'open' | 'reading' | 'ended' | 'over' = 'open'
  #broken: Error | undefined
  readonly #changes = new Notifier()

  constructor(id: number, environment: IncomingEnvironment) {
    this.id = id
    this.#environment = environment
    this.#window = new ReceiveWindow(environment, (granted, taken) => this.#sendWindowUpdate(granted, taken))
  }

  /** Handles the open frame. @throws `ERR_AMST_PROTOCOL` if it is impossible, or contradicts chunks that arrived earlier. */
  transfer(openFrame: OpenFrame): IncomingTransfer {
    const trafficClass = TRAFFIC_CLASSES[openFrame.className]
    if (!trafficClass) throw amstError('ERR_AMST_PROTOCOL', `unknown traffic class ${openFrame.className}`)
    const { blockBytes, key, lengthBytes, metadata, name } = openFrame
    const { hash, peer } = this.#environment
    this.#lengthBytes = lengthBytes
    if (blockBytes > 0 && lengthBytes !== undefined) {
      const map = new ReceivedBlocks(Math.ceil(lengthBytes / blockBytes))
      this.#layout = { map, blockBytes, lengthBytes }
      for (const [sequence, { bytes }] of this.#chunks) this.#checkBlock(this.#layout, sequence, bytes)
    }
    const arrival = (transfer: IncomingTransfer): Arrival => ({
      peer,
      openFrame,
      hash,
      transfer,
      blocks: this.#layout?.map,
      readBlocks: (whole) => this.#readBlocks(whole),
      settleClaim: (block, isRight) => this.#settleClaim(block, isRight),
      completeIfOpen: () => {
        if (this.#state !== 'over') this.#complete()
      },
    })
    const transfer: IncomingTransfer = {
      name,
      metadata,
      class: trafficClass,
      ...(lengthBytes === undefined ? {} : { lengthBytes }),
      ...(key === '' ? {} : { resumeKey: key }),
      stream: { [Symbol.asyncIterator]: () => this.#readInOrder() },
      complete: () => this.#complete(),
      reject: (error) => this.reject(error),
      saveTo: (sink, options = {}) => saveTransfer(arrival(transfer), sink, options),
    }
    return transfer
  }

  /** Handles a chunk. @throws `ERR_AMST_PROTOCOL` if the sender exceeds its window, or sends a block that the object does not have. */
  chunk(frame: ReceivedFrame): void {
    const { sequence, body, digest } = frame
    if (this.#state === 'over' || sequence < this.#arrived || this.#chunks.has(sequence) || this.#layout?.map.hasArrived(sequence)) return
    if (this.#layout) this.#checkBlock(this.#layout, sequence, body)
    this.#window.addArrived(body)
    this.#chunks.set(sequence, { bytes: body, digest })
    while (this.#chunks.has(this.#arrived)) this.#arrived += 1
    this.#changes.notify()
  }

  damaged(sequence: number): void {
    if (this.#state !== 'over' && sequence >= this.#arrived && !this.#layout?.map.hasArrived(sequence)) this.#requestResend(sequence)
  }

  end(endFrame: EndFrame): void {
    this.#endFrame = { ...endFrame, digest: Uint8Array.from(endFrame.digest) }
    this.#changes.notify()
  }

  /** Handles the sender's answer about blocks that this end has from before. @throws `ERR_AMST_PROTOCOL` for blocks that do not exist. */
  checked({ first, count, isSame }: Checked): void {
    const map = this.#layout?.map
    if (!map || first + count > map.count)
      throw amstError('ERR_AMST_PROTOCOL', `the peer named ${count} blocks from ${first} on, which object ${this.id} does not have`)
    map.applyComparison(first, count, isSame)
    this.#changes.notify()
  }

  /** The sender has more to send, and has used up most or all of its window. */
  senderBlocked(granted: number): void {
    if (this.#window.widen(granted, this.#state === 'reading')) this.#window.grant(this.#chunks.size > 0)
  }

  /** Rejects the object: the sender gets the error, and so does the reader, if there is one. */
  reject(error: unknown): void {
    if (this.#state === 'over') return
    this.#environment.sendControl(FRAME.reject, this.id, encodeFailure(codeOf(error), messageOf(error)))
    this.#finish(asError(error))
  }

  /** Ends the object because its sender or the session has ended. */
  fail(reason: Error): void {
    if (this.#state !== 'over') this.#finish(reason)
  }

  #complete(): void {
    if (this.#state === 'over') throw this.#broken ?? alreadyOver()
    if (this.#state !== 'ended')
      throw amstError('ERR_AMST_INCOMPLETE', 'the object has not been read to its end: read the rest, or reject it')
    this.#environment.sendControl(FRAME.done, this.id, EMPTY)
    this.#finish(undefined)
  }

  #finish(broken: Error | undefined): void {
    this.#state = 'over'
    this.#broken = broken
    this.#chunks.clear()
    this.#window.stop()
    this.#changes.notify()
    this.#environment.ended(this.#window.windowBytes)
  }

  async *#readInOrder(): AsyncGenerator<Uint8Array, void, undefined> {
    this.#begin()
    const { hash } = this.#environment
    const map = this.#layout?.map
    const whole = hash.stream()
    try {
      // Runs until the object has ended, at the pace of its reader.
      for (;;) {
        const chunk = this.#chunks.get(this.#nextRead)
        this.#window.grant(chunk !== undefined)
        if (this.#broken) throw this.#broken
        if (chunk) {
          this.#take(this.#nextRead, chunk.bytes)
          if (map) map.addReceived(this.#nextRead, chunk.digest)
          else whole.update(chunk.bytes)
          this.#nextRead += 1
          yield chunk.bytes
        } else if (this.#endFrame && this.#nextRead >= this.#endFrame.chunks) {
          const digest = map ? map.digest(hash) : whole.digest()
          this.#verify(this.#endFrame, { chunks: this.#nextRead, lengthBytes: this.#readBytes, digest })
          return
        } else await this.#changes.wait()
      }
    } finally {
      this.#leave()
    }
  }

  async *#readBlocks(whole: Uint8Array | undefined): AsyncGenerator<ArrivedBlock, void, undefined> {
    const layout = this.#layout
    if (!layout) throw new TypeError('the object does not come in blocks')
    this.#begin()
    const { hash } = this.#environment
    const { map, blockBytes, lengthBytes } = layout
    try {
      this.#reportPresentBlocks(map, whole)
      let repeated = whole
      // Runs until the object has ended, at the pace of its reader.
      for (;;) {
        const [next] = this.#chunks
        if (!repeated) this.#window.grant(next !== undefined)
        if (this.#broken) throw this.#broken
        if (repeated && this.#endFrame && !isSame(repeated, this.#endFrame.digest)) repeated = undefined
        else if (this.#endFrame && (repeated || map.isWhole)) {
          this.#verify(this.#endFrame, { chunks: map.count, lengthBytes, digest: repeated ?? map.digest(hash) })
          return
        } else if (next && !repeated) {
          const [block, { bytes, digest }] = next
          this.#take(block, bytes)
          map.addReceived(block, digest)
          yield { block, offset: block * blockBytes, bytes, digest }
        } else await this.#changes.wait()
      }
    } finally {
      this.#leave()
    }
  }

  #reportPresentBlocks(map: ReceivedBlocks, whole: Uint8Array | undefined): void {
    const { controlBytes, hash } = this.#environment
    const ranges = whole ? [{ first: 0, count: map.count, digest: whole }] : map.claims(hash, haveRangesIn(controlBytes))
    if (ranges.length > 0) this.#environment.sendControl(FRAME.have, this.id, encodeHave(ranges))
  }

  #settleClaim(block: number, isRight: boolean): void {
    const map = this.#layout?.map
    if (!map?.isClaimed(block) || this.#state === 'over') return
    if (isRight) map.confirm(block)
    else {
      map.refuse(block)
      this.#requestResend(block)
    }
    this.#changes.notify()
  }

  #begin(): void {
    if (this.#state === 'over') throw this.#broken ?? alreadyOver()
    if (this.#state !== 'open') throw new TypeError('the bytes of an object can be read only once')
    this.#state = 'reading'
  }

  #leave(): void {
    if (this.#state === 'reading') this.reject(amstError('ERR_AMST_INCOMPLETE', 'the receiver stopped reading before the end'))
  }

  #take(sequence: number, bytes: Uint8Array): void {
    this.#chunks.delete(sequence)
    this.#readBytes += bytes.byteLength
    this.#window.addRead(sequence, bytes)
  }

  #requestResend(sequence: number): void {
    this.#environment.sendControl(FRAME.resend, this.id, encodeNumber(sequence))
  }

  #sendWindowUpdate(granted: number, taken: readonly number[]): void {
    // After the end frame only blocks that are still missing need a window.
    if (this.#state === 'over' || (this.#endFrame && !this.#layout)) return
    const [received, placed] = this.#layout ? [0, taken] : [this.#nextRead, []]
    this.#environment.sendControl(FRAME.windowUpdate, this.id, encodeWindowUpdate({ received, granted, placed }))
  }

  #checkBlock({ map, blockBytes, lengthBytes }: Layout, sequence: number, { byteLength }: Uint8Array): void {
    if (map.mayArrive(sequence) && byteLength === Math.min(blockBytes, lengthBytes - sequence * blockBytes)) return
    throw amstError('ERR_AMST_PROTOCOL', `a chunk of ${byteLength} bytes is not block ${sequence} of object ${this.id}`)
  }

  #verify(endFrame: EndFrame, came: EndFrame): void {
    const isRight =
      endFrame.lengthBytes === came.lengthBytes &&
      (this.#lengthBytes ?? came.lengthBytes) === came.lengthBytes &&
      endFrame.chunks === came.chunks &&
      isSame(endFrame.digest, came.digest)
    if (isRight) {
      this.#state = 'ended'
      return
    }
    const error = amstError(
      'ERR_AMST_CORRUPT',
      `object ${this.id} arrived with ${came.lengthBytes} bytes that are not the ${endFrame.lengthBytes} that were read: its source may have changed or reused a buffer before the receipt`,
    )
    this.reject(error)
    throw error
  }
}

const alreadyOver = (): Error => amstError('ERR_AMST_INCOMPLETE', 'the object has already ended')

const isSame = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0
