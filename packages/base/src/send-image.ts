import { DwcpError, type WorkloadImage } from '@dwcp/interface'
import { toBase64 } from './base64.js'
import { isZeros } from './is-zeros.js'

/** The arguments of the operation `image.upload`. */
export interface UploadPiece {
  readonly digest: string
  readonly lengthBytes: number
  readonly isDisk?: boolean
  readonly offset?: number
  readonly data?: string
  readonly zeroBytes?: number
}

/** Its base64 fits into a body of 1 MiB, which is the most that nginx passes on by default. */
export const PIECE_BYTES: number = 512 << 10
/** The longest run of zeros that one call stands for. A node hashes it at once. */
export const MAX_ZERO_BYTES: number = 16 << 20

/** Sends a node what it lacks of an image. `call` calls `image.upload` there, and gives its `receivedBytes`. */
export async function sendImage(
  image: WorkloadImage,
  { digest, isDisk }: { readonly digest: string; readonly isDisk: boolean },
  call: (piece: UploadPiece) => Promise<number>,
): Promise<void> {
  const file = { digest, lengthBytes: image.lengthBytes, ...(isDisk && { isDisk }) }
  const send = (piece: object): Promise<number> => call({ ...file, ...piece })
  let receivedBytes = await send({})
  let offset = 0
  if (receivedBytes === file.lengthBytes) return
  /** Sends what the node lacks between `start` and `end`. It may have some already, from an upload that was cut or from another caller. */
  const sendRange = async (start: number, end: number, partFrom: (at: number) => object): Promise<void> => {
    while (receivedBytes < end) {
      if (receivedBytes < start)
        throw new DwcpError('ERR_CORE_NO_IMAGE', 'the node has dropped the upload, as when many arrive at once: try again', {
          retryable: true,
        })
      receivedBytes = await send({ offset: receivedBytes, ...partFrom(receivedBytes) })
    }
  }
  let zerosStart = 0
  const sendZeros = (end: number): Promise<void> => sendRange(zerosStart, end, (at) => ({ zeroBytes: Math.min(MAX_ZERO_BYTES, end - at) }))
  for await (const piece of image.stream()) {
    const start = offset
    offset += piece.length
    const isHole = isDisk && isZeros(piece)
    if (isHole && offset - zerosStart < MAX_ZERO_BYTES) continue
    await sendZeros(isHole ? offset : start)
    await sendRange(start, offset, (at) => ({ data: toBase64(piece.subarray(at - start, at - start + PIECE_BYTES)) }))
    zerosStart = offset
  }
  await sendZeros(offset)
}

/** A node drops an upload that nobody has asked about for ten minutes. */
const REMIND_MS = 60_000

/**
 * Has `send` upload the disk images of a machine, and keeps each on the node while the later ones follow.
 *
 * @param call - Calls `image.upload`.
 * @returns the arguments of `run-machine` that name them
 */
export async function sendDiskImages(
  images: { readonly diskImage?: WorkloadImage | undefined; readonly diskImages?: Readonly<Record<string, WorkloadImage>> | undefined },
  send: (image: WorkloadImage) => Promise<string>,
  call: (piece: UploadPiece) => Promise<unknown>,
): Promise<{ readonly digest: string | undefined; readonly digests: { disk: string; digest: string }[] | undefined }> {
  const sent: UploadPiece[] = []
  const sendOne = async (image: WorkloadImage): Promise<string> => {
    const digest = await send(image)
    sent.push({ digest, lengthBytes: image.lengthBytes, isDisk: true })
    return digest
  }
  // Best effort: the start says if one is gone.
  const reminder = setInterval(() => void Promise.allSettled(sent.map(call)), REMIND_MS)
  try {
    const digests = []
    const digest = images.diskImage && (await sendOne(images.diskImage))
    for (const [disk, image] of Object.entries(images.diskImages ?? {})) digests.push({ disk, digest: await sendOne(image) })
    return { digest, digests: digests.length > 0 ? digests : undefined }
  } finally {
    clearInterval(reminder)
  }
}
