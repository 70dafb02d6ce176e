import type { FrameStream, FrameStreamOptions } from '@dwcp/native-rdma/stream'

/** The carriers that write straight into the peer's memory, in the order in which they are tried. */
export const DIRECT_CARRIERS = ['shared-memory', 'rdma'] as const
/** A carrier that writes straight into the peer's memory. */
export type DirectCarrierKind = (typeof DIRECT_CARRIERS)[number]
/** What moves the bytes of objects. */
export type CarrierKind = DirectCarrierKind | 'tcp'

export type CarrierLimits = Pick<FrameStreamOptions, 'bodyBytesMax' | 'sendQueueBytes' | 'receiveQueueBytes'>

/** What moves the frames of one stream. `testCarrier` of `@dwcp/compliance` checks what each implementation promises. */
export interface Carrier {
  /** Streams with the same path are taken to share one bottleneck. */
  readonly path: string
  readonly remoteHost: string
  /** Whether a round trip is so long that the path counts as wide-area. */
  readonly isFar: boolean
  /** This end's private address, if a NAT lies between it and the peer. */
  readonly hostBehindNat?: string | undefined
  /**
   * Set if the caller has yet to prove that it has the session's keys. Called when its first frame could be decrypted; returns false if
   * another stream has used the same keys.
   */
  readonly prove?: (() => boolean) | undefined
  /** Begins to carry frames. It is called once. */
  open(limits: CarrierLimits): Promise<FrameStream>
  /** Lets the process end while the last frames are sent, as far as the carrier can. */
  unref?(): void
  /** Frees what the frame stream has not taken over. */
  destroy(): void
}
