import { statfsSync } from 'node:fs'
import { disposable } from '@dwcp/base'
import { unavailable } from '../addon/errors.js'

/** A connection fills this much of its file at once. */
const FILE_BYTES = 4 << 20
/** The files of the endpoints grow with their use, and other processes may connect at the same time. */
const SPARE_BYTES = 12 << 20

/** The connections whose files may not be there yet. */
let connecting = 0

/** Says why the provider `shm` of this version of libfabric cannot be used. */
export function whyNoShm(version: string): string | undefined {
  const [major = 0, minor = 0] = version.split('.').map(Number)
  if (major < 2 || (major === 2 && minor < 5)) return undefined
  return `shm of libfabric ${version} reports success for an operation that the peer has refused: use tcp;ofi_rxm, or a version before 2.5`
}

/**
 * Checks that /dev/shm has room for the file of one more connection. libfabric reserves none, and a process that touches a page for which
 * there is no room dies of SIGBUS. Dispose of the result when the connection is made. @throws `ERR_NATIVE_UNAVAILABLE`
 */
export function reserveShmFile(): Disposable {
  const { bavail, blocks, bsize } = statfsSync('/dev/shm')
  const freeMiB = (bavail * bsize) / 2 ** 20
  const neededMiB = ((connecting + 1) * FILE_BYTES + SPARE_BYTES) / 2 ** 20
  // A tmpfs without a limit reports no blocks.
  if (blocks > 0 && freeMiB < neededMiB)
    throw unavailable(
      'another connection over shm',
      `/dev/shm has ${Math.floor(freeMiB)} of the ${neededMiB} MiB needed: close peers, or enlarge it (--shm-size of Docker)`,
    )
  connecting += 1
  return disposable(() => {
    connecting -= 1
  })
}
