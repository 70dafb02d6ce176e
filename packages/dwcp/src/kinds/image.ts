import { createHash } from 'node:crypto'
import { withoutUndefined } from '@dwcp/base'
import type { WorkloadImage } from '@dwcp/interface'

/** An image that is in memory already. */
class ImageInMemory implements WorkloadImage {
  readonly bytes: Uint8Array
  readonly lengthBytes: number

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.lengthBytes = bytes.length
  }

  async *stream(): AsyncGenerator<Uint8Array, void, undefined> {
    yield this.bytes
  }
}

const digests = new WeakMap<WorkloadImage, string>()

/** The same image, which {@link digestOf} does not read again. */
export function withDigest(image: WorkloadImage, digest: string): WorkloadImage {
  const known = { lengthBytes: image.lengthBytes, ...withoutUndefined({ path: image.path }), stream: () => image.stream() }
  digests.set(known, digest)
  return known
}

export const imageOf = (bytes: Uint8Array): WorkloadImage => new ImageInMemory(bytes)

/** One image with the bytes of several, since a start carries only one. */
export function joinImages(parts: readonly WorkloadImage[]): WorkloadImage {
  return {
    parts,
    lengthBytes: parts.reduce((sum, { lengthBytes }) => sum + lengthBytes, 0),
    async *stream() {
      for (const part of parts) yield* piecesOf(part)
    },
  }
}

/** Reads an image whole. The caller has checked its `lengthBytes`. */
export async function bytesOf(image: WorkloadImage): Promise<Uint8Array> {
  if (image instanceof ImageInMemory) return image.bytes
  const pieces: Uint8Array[] = []
  // A piece is valid only until the next one is asked for.
  for await (const piece of piecesOf(image)) pieces.push(new Uint8Array(piece))
  return Buffer.concat(pieces)
}

/** The SHA-256 of an image, in hexadecimal digits. */
export async function digestOf(image: WorkloadImage, signal: AbortSignal): Promise<string> {
  const known = digests.get(image)
  if (known !== undefined) return known
  const hash = createHash('sha256')
  for await (const piece of piecesOf(image)) {
    signal.throwIfAborted()
    hash.update(piece)
  }
  return hash.digest('hex')
}

async function* piecesOf(image: WorkloadImage): AsyncGenerator<Uint8Array, void, undefined> {
  let readBytes = 0
  for await (const piece of image.stream()) {
    readBytes += piece.length
    if (readBytes > image.lengthBytes) break
    yield piece
  }
  if (readBytes !== image.lengthBytes) throw new RangeError(`the stream of the image does not have its lengthBytes of ${image.lengthBytes}`)
}
