import { DwcpError } from '@dwcp/interface'

const LENGTH_BYTES = 4
/** The longest frame of a move, unless an option says otherwise. */
export const MAX_FRAME_BYTES: number = 16 * 1024 * 1024

export const protocolError = (reason: string): DwcpError => new DwcpError('ERR_MIGRATION_PROTOCOL', reason)

/** The header of a frame in the state stream: its length (u32). It is a buffer of its own, so that the frame is not copied. */
export function frameHeader(frame: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(LENGTH_BYTES)
  new DataView(bytes.buffer).setUint32(0, frame.length)
  return bytes
}

/**
 * Splits a byte stream into its frames, in whatever pieces it arrives.
 * @param onCopied - Gets each piece that was wholly copied into a longer frame, and is no longer read.
 * @param allocate - Allocates the buffer for a frame that lies in several pieces.
 * @throws `ERR_MIGRATION_PROTOCOL` if a frame is longer than `maxFrameBytes`, or the first one longer than `maxFirstBytes` (before
 * memory is taken for it), or if the stream ends inside a frame.
 */
export async function* readFrames(
  stream: AsyncIterable<Uint8Array>,
  maxFrameBytes: number,
  maxFirstBytes: number = maxFrameBytes,
  onCopied?: (piece: Uint8Array) => void,
  allocate: (lengthBytes: number) => Uint8Array = (lengthBytes) => new Uint8Array(lengthBytes),
): AsyncGenerator<Uint8Array, void, undefined> {
  let limitBytes = maxFirstBytes
  const header = new Uint8Array(LENGTH_BYTES)
  let headerFilled = 0
  let frame: Uint8Array | undefined
  let frameFilled = 0
  for await (const piece of stream) {
    let at = 0
    while (at < piece.length) {
      if (headerFilled < LENGTH_BYTES) {
        const take = Math.min(LENGTH_BYTES - headerFilled, piece.length - at)
        header.set(piece.subarray(at, at + take), headerFilled)
        headerFilled += take
        at += take
        if (headerFilled < LENGTH_BYTES) break
      }
      const length = new DataView(header.buffer).getUint32(0)
      if (length > limitBytes) throw protocolError(`a frame of ${length} bytes is over the limit of ${limitBytes}`)
      const left = length - frameFilled
      if (frame === undefined && piece.length - at >= length) {
        // A frame that is complete in one piece is passed on without a copy.
        yield piece.subarray(at, at + length)
      } else {
        if (at === piece.length) break
        frame ??= allocate(length)
        const part = piece.subarray(at, at + left)
        frame.set(part, frameFilled)
        frameFilled += part.length
        if (part.length === piece.length) onCopied?.(piece)
        if (frameFilled < length) break
        yield frame
        frame = undefined
        frameFilled = 0
      }
      at += left
      headerFilled = 0
      limitBytes = maxFrameBytes
    }
  }
  if (headerFilled > 0) throw protocolError('the state stream ended inside a frame')
}
