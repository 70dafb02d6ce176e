import type { ReceivedStreamFrame } from '@dwcp/native-rdma/stream'

/** The frame types. Those from 16 on arrive in order, and are sent again if their stream dies (see session/control-queue.ts). */
export const FRAME = {
  ping: 1,
  pong: 2,
  acknowledge: 3,
  chunk: 4,
  abort: 5,
  endOfStream: 6,
  message: 16,
  request: 17,
  response: 18,
  failure: 19,
  open: 20,
  end: 21,
  cancel: 22,
  windowUpdate: 23,
  resend: 24,
  done: 25,
  reject: 26,
  close: 27,
  blocked: 28,
  have: 29,
  checked: 30,
  rate: 31,
  renewStreams: 32,
  mode: 33,
} as const
export type FrameType = (typeof FRAME)[keyof typeof FRAME]

export interface Frame {
  readonly type: FrameType
  /** The number of the object or request that the frame belongs to; otherwise 0. */
  readonly id: number
  /** The number of a chunk in its object, or of a control frame in the order of control frames; a ping's offer of rest; otherwise 0. */
  readonly sequence: number
  readonly body: Uint8Array
  /** The digest of the body, if it is already known. */
  readonly digest?: Uint8Array
}

export type SendControl = (type: FrameType, id: number, body: Uint8Array) => void

/** A frame of one of the types above, since streams refuse all others. `ack` is the last control frame that the peer has received in order. */
export type ReceivedFrame = Omit<ReceivedStreamFrame, 'body'> & { readonly body: Buffer }

export const EMPTY: Uint8Array = new Uint8Array(0)
