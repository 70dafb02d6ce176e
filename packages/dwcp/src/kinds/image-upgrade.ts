import { types } from 'node:util'
import { checkObject, sendImage } from '@dwcp/base'
import type { WorkloadImage } from '@dwcp/interface'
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
  const digest = await digestOf(image, new AbortController().signal)
  await sendImage(image, { digest, isDisk }, async (piece) => v.parse(Received, await call({ ...piece })).receivedBytes)
  return digest
}
