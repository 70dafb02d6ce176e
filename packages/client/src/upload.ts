import { joinBytes, PIECE_BYTES, sendImage } from '@dwcp/base'
import type { WorkloadImage } from '@dwcp/interface'
import type { Call, Cancellable } from './call.js'
import { checkOptions, refusal } from './errors.js'

/** The bytes of an image. They are read twice: for their digest, and to be sent. */
export type ImageSource = Uint8Array | Blob | WorkloadImage

/** The options of an upload. */
export interface UploadOptions extends Cancellable {
  /** Whether it is a disk image, and no container image. Its zeros are not sent. @defaultValue false */
  readonly isDisk?: boolean | undefined
}

/** Sends the node what it lacks of an image. @returns the digest */
export async function upload(call: Call, source: ImageSource, options: UploadOptions = {}): Promise<string> {
  checkOptions('upload', options, ['signal', 'isDisk'])
  const { signal, isDisk = false } = options
  const image = imageOf(source)
  const digest = await digestOf(image, signal)
  await sendImage(image, { digest, isDisk }, async (piece) => (await call('image.upload', piece, { signal })).receivedBytes)
  return digest
}

export function imageOf(source: ImageSource): WorkloadImage {
  if (typeof source !== 'object' || source === null || !(ArrayBuffer.isView(source) || 'stream' in source))
    throw refusal('an image must be a Uint8Array, a Blob, or have "lengthBytes" and "stream"')
  if ('lengthBytes' in source) return source
  const lengthBytes = 'size' in source ? source.size : source.length
  return {
    lengthBytes,
    async *stream() {
      for (let at = 0; at < lengthBytes; at += PIECE_BYTES)
        yield 'size' in source
          ? new Uint8Array(await source.slice(at, at + PIECE_BYTES).arrayBuffer())
          : source.subarray(at, at + PIECE_BYTES)
    },
  }
}

/** A browser can hash only what is in memory as a whole. */
export async function digestOf(image: WorkloadImage, signal: AbortSignal | undefined): Promise<string> {
  const hash = globalThis.process?.getBuiltinModule?.('node:crypto').createHash('sha256')
  const pieces: Uint8Array[] = []
  for await (const piece of image.stream()) {
    signal?.throwIfAborted()
    if (hash === undefined) pieces.push(new Uint8Array(piece))
    else hash.update(piece)
  }
  const digest = hash?.digest() ?? new Uint8Array(await crypto.subtle.digest('SHA-256', joinBytes(pieces)))
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, '0')).join('')
}
