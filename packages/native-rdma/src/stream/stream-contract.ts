import { checkBytes } from '@dwcp/base'
import type { DwcpError } from '@dwcp/interface'
import type { Backend } from '../addon/addon.js'
import { type NativeErrorCode, streamError } from '../addon/errors.js'
import type { ReceivedStreamFrame, StreamFrame } from './stream-frame.js'
import { REKEY_BYTES, SECRET_BYTES, type StreamSecrets } from './stream-seal.js'

/** Options of `openFrameStream`. @public */
export interface FrameStreamOptions {
  /** The longest accepted body for each type of frame (0 to 255, at most 1 GiB). A frame of a type that is not listed ends the stream. */
  readonly bodyBytesMax: ReadonlyMap<number, number>
  /**
   * Encrypts both directions. The peer must have the matching secrets, since nothing is negotiated. @defaultValue none: frames carry
   * digests only, which anyone can forge
   */
  readonly secrets?: StreamSecrets
  /** `write` returns false when this many bytes of bodies wait to be sent. @defaultValue 1 MiB */
  readonly sendQueueBytes?: number
  /**
   * How much is received before the application reads `frames`. Each frame counts as its body and 256 bytes. One frame may exceed the
   * limit. @defaultValue 4 MiB
   */
  readonly receiveQueueBytes?: number
  /** Bytes that were already read from the socket and belong to the stream. @defaultValue nothing */
  readonly received?: Uint8Array
  /** Forces one implementation. @defaultValue native where it is available, else js */
  readonly backend?: 'native' | 'js'
  /** @internal Changes the keys after this many bytes. Both ends must use the same value. */
  readonly rekeyBytes?: number
}

/** A connection that carries frames in both directions. Each frame is verified before the application gets it. @public */
export interface FrameStream extends AsyncDisposable {
  readonly backend: Backend
  /**
   * The received frames in order, in batches. Only one reader is allowed, and leaving the loop destroys the stream. The iteration ends when
   * the stream was destroyed here, or when the peer has ended it between two frames and the local queue is sent. It does not tell whether
   * all frames arrived: that is the task of the protocol above.
   * @throws `ERR_NATIVE_CORRUPT`, `ERR_NATIVE_TOO_LARGE`, `ERR_NATIVE_FORGED`, `ERR_NATIVE_PEER_LOST`, `ERR_NATIVE_OUT_OF_MEMORY`: the
   * stream has ended. All frames that arrived whole before are delivered first.
   */
  readonly frames: AsyncIterable<readonly ReceivedStreamFrame[]>
  /** The connection's descriptor for the functions of `/socket`; undefined once the stream has ended, and on other carriers than TCP. */
  readonly descriptor: number | undefined
  readonly sentBytes: number
  readonly receivedBytes: number
  /** The limit of the options. A change applies to later writes. */
  sendQueueBytes: number
  /** Whether fewer than `sendQueueBytes` wait to be sent. */
  readonly writable: boolean
  /** Queues a frame. A stream that is closed or has ended drops it. @returns {@link FrameStream.writable} */
  write(frame: StreamFrame): boolean
  /** Resolves when {@link FrameStream.writable} is true again or the stream has ended. */
  drained(): Promise<void>
  /**
   * Sends the queued frames and then the end, and waits until the peer has ended the stream too or is lost. Keep reading `frames`
   * meanwhile.
   */
  close(): Promise<void>
  /** Ends the stream at once and drops the queued frames. */
  destroy(): void
}

/** Why a stream has ended. The values are those of `enum class LinkEnd` in native/stream/stream_link.h. */
export const STREAM_END = {
  open: 0,
  ended: 1,
  cutOff: 2,
  damagedHead: 3,
  refusedLength: 4,
  forged: 5,
  outOfMemory: 6,
  system: 7,
  closed: 8,
} as const

/** The error for the end of a stream; undefined for an orderly end. */
export function endError(end: number, cause: string): DwcpError<NativeErrorCode> | undefined {
  switch (end) {
    case STREAM_END.open:
    case STREAM_END.ended:
    case STREAM_END.closed:
      return undefined
    case STREAM_END.cutOff:
      return streamError('ERR_NATIVE_PEER_LOST', 'the peer ended the stream within a frame')
    case STREAM_END.damagedHead:
      return streamError('ERR_NATIVE_CORRUPT', 'the head of a frame arrived damaged, or the peer does not speak this protocol')
    case STREAM_END.refusedLength:
      return streamError('ERR_NATIVE_TOO_LARGE', 'a frame has an unexpected type, or is longer than its type allows')
    case STREAM_END.forged:
      return streamError('ERR_NATIVE_FORGED', 'a frame is not the next one that the peer encrypted')
    case STREAM_END.outOfMemory:
      return streamError('ERR_NATIVE_OUT_OF_MEMORY', 'there is not enough memory for a frame, or the cipher failed')
    default:
      return streamError('ERR_NATIVE_PEER_LOST', `the connection was lost: ${cause}`)
  }
}

/** The checked {@link FrameStreamOptions} with all defaults filled in. */
export interface StreamSettings {
  readonly bodyBytesMax: ReadonlyMap<number, number>
  readonly secrets: StreamSecrets | undefined
  readonly sendQueueBytes: number
  readonly receiveQueueBytes: number
  readonly rekeyBytes: number
}

const BODY_BYTES_MAX = 2 ** 30
/** Four chunks of 256 KiB keep the native thread busy until the next turn of the event loop. */
const SEND_QUEUE_BYTES = 2 ** 20
const RECEIVE_QUEUE_BYTES = 4 * 2 ** 20

/** @throws RangeError where an option is outside its range. */
export function streamSettings(options: FrameStreamOptions): StreamSettings {
  const { bodyBytesMax, secrets, sendQueueBytes = SEND_QUEUE_BYTES, receiveQueueBytes = RECEIVE_QUEUE_BYTES } = options
  for (const [type, bytes] of bodyBytesMax) {
    within('a type of frame', type, 0, 255)
    within(`bodyBytesMax of type ${type}`, bytes, 0, BODY_BYTES_MAX)
  }
  within('sendQueueBytes', sendQueueBytes, 1, Number.MAX_SAFE_INTEGER)
  within('receiveQueueBytes', receiveQueueBytes, 1, Number.MAX_SAFE_INTEGER)
  for (const secret of secrets ? [secrets.send, secrets.receive] : []) {
    checkBytes('a secret', secret)
    within('the length of a secret', secret.byteLength, SECRET_BYTES, SECRET_BYTES)
  }
  if (options.rekeyBytes !== undefined) within('rekeyBytes', options.rekeyBytes, 1, Number.MAX_SAFE_INTEGER)
  return { bodyBytesMax, secrets, sendQueueBytes, receiveQueueBytes, rekeyBytes: options.rekeyBytes ?? REKEY_BYTES }
}

function within(what: string, value: number, least: number, most: number): void {
  if (!Number.isSafeInteger(value) || value < least || value > most)
    throw new RangeError(`${what} must be a whole number from ${least} to ${most}, not ${value}`)
}
