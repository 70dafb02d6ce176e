import { types } from 'node:util'
import { checkObject, isZeros } from '@dwcp/base'
import { DwcpError, type WorkloadImage } from '@dwcp/interface'
import * as v from 'valibot'
import { digestOf, imageOf } from './image.js'

/** When a new version of an image counts as healthy. Its command must not end before that. */
export interface ImageHealth {
  /** The port of the guest on which it must listen, or 0 for none. @defaultValue any of those that are published */
  readonly port?: number
  /** For how long it must do so. @defaultValue 10000 */
  readonly healthyMs?: number
  /** How long after its start it must listen at the latest. @defaultValue 300000 */
  readonly deadlineMs?: number
}

/** What changes together with the image, and goes back with it. */
export interface ImageUpgradeOptions {
  /** Takes the place of the image's `Cmd`, and null is that. @defaultValue what was given before */
  readonly command?: readonly string[] | null
  /** Settings, which are merged into those that it has. */
  readonly env?: Readonly<Record<string, string>>
  /** Deletes the settings that `env` does not name. @defaultValue false */
  readonly replacesEnv?: boolean
  /** A text that the status shows with this version. @defaultValue the one that it has */
  readonly label?: string
  /** With false, the new version is never taken back by itself. */
  readonly health?: ImageHealth | false
  /** How long the command that runs gets to end. @defaultValue 90000 */
  readonly timeoutMs?: number
}

/** Its base64 fits into one line of the control socket. */
const PIECE_BYTES = 1 << 20
/** The longest run of zeros that one call stands for. A node hashes it at once. */
export const MAX_ZERO_BYTES: number = 16 << 20
const Received = v.object({ receivedBytes: v.number() })

/**
 * Sends a node what it lacks of an image, in pieces.
 *
 * @param call - Calls the node's operation `image.upload` with these arguments.
 * @param options - `isDisk` is for a disk image, which may be larger than 4 GiB, and whose zeros are not sent.
 * @returns the digest by which `run-machine`, `run-image` and `upgrade-image` name the image
 */
export async function uploadImage(
  given: Uint8Array | WorkloadImage,
  call: (args: Record<string, unknown>) => Promise<unknown>,
  { isDisk = false }: { readonly isDisk?: boolean } = {},
): Promise<string> {
  const image = types.isUint8Array(given) ? imageOf(given) : given
  checkObject('image', image, 'stream')
  const file = { digest: await digestOf(image, new AbortController().signal), lengthBytes: image.lengthBytes, ...(isDisk && { isDisk }) }
  const send = async (piece: object): Promise<number> => v.parse(Received, await call({ ...file, ...piece })).receivedBytes
  let receivedBytes = await send({})
  let offset = 0
  if (receivedBytes === file.lengthBytes) return file.digest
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
    await sendRange(start, offset, (at) => ({ data: Buffer.from(piece.subarray(at - start, at - start + PIECE_BYTES)).toString('base64') }))
    zerosStart = offset
  }
  await sendZeros(offset)
  return file.digest
}
