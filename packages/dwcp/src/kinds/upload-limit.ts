import { MAX_DISK_IMAGE_BYTES } from './image-file.js'
import { MACHINE_KIND } from './kind-names.js'
import type { Kinds } from './kinds.js'

/** The largest container image. */
const MAX_TAR_BYTES = 4 * 2 ** 30

/** The most bytes of one upload. It may be for another node, but only a node that runs its kind gives it room. */
export function maxUploadBytes(kinds: Kinds, content: 'module' | 'disk' | 'container'): number {
  const { maxImageBytes = 0 } = content === 'module' ? kinds.require() : kinds.require(MACHINE_KIND)
  return Math.min(maxImageBytes, content === 'disk' ? MAX_DISK_IMAGE_BYTES : MAX_TAR_BYTES)
}
