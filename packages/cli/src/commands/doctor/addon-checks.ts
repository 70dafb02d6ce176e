import { messageOf, system } from '@dwcp/base'
import { type Backend, codecBackend, loadHash, type RdmaReport, socketBackend, streamBackend, trackDirtyPages } from '@dwcp/native-rdma'
import { sharedMemoryBackend } from '@dwcp/native-rdma/internal/stream'
import { formatBytes } from '../../terminal/units.js'
import { type Finding, missing, ok, warning } from './check.js'

/** Node's types do not declare WebAssembly. This is the small part that is used here. */
declare const WebAssembly: { readonly Memory: new (descriptor: { readonly initial: number }) => { readonly buffer: ArrayBuffer } }

const INSTALL: string =
  'apt-get install build-essential python3, then npm start in the repository (or reinstall the package) builds the addon'
/** The size of the test memory in WebAssembly pages of 64 KiB. */
const TEST_MEMORY_PAGES = 16

/** Each session over RDMA pins a little over 4 MiB, and libfabric pins its own buffers. The usual limit of 8 MiB is too low for that. */
const MEMLOCK_BYTES_MIN = 64 << 20

export const checkZstd = (): Finding => preferNative(codecBackend().zstd, 'JavaScript and Node’s zlib', slowerWithout('libzstd1'))

function slowerWithout(library: string): string {
  const { isLinux, name } = system()
  return isLinux ? `slower; for the native one: ${INSTALL}, and ${library}` : `slower, which is usual on ${name}`
}

export const checkLz4 = (): Finding => preferNative(codecBackend().lz4, 'JavaScript', slowerWithout('liblz4-1'))

export const checkHash = async (): Promise<Finding> => preferNative((await loadHash()).backend, 'WebAssembly', slowerWithout('libxxhash0'))

export function checkSocketOptions(): Finding {
  const { kind, reason } = socketBackend()
  return kind === 'native'
    ? ok(`native: ${reason}`)
    : missing(reason, `no choice of congestion control, no pacing, no TCP_INFO; ${INSTALL}`)
}

export const checkSealedStreams = (): Finding =>
  preferNative(streamBackend(true), 'node:crypto', `slower, and on the thread of the application; for the native ones: ${INSTALL}`)

function preferNative({ kind, reason }: Backend, other: string, remedy: string): Finding {
  return kind === 'native' ? ok(`native: ${reason}`) : warning(`${other}: ${reason}`, remedy)
}

/** Writes to one page of a small memory and checks that exactly this page is reported. */
export function checkTracking(): Finding {
  const memory = new WebAssembly.Memory({ initial: TEST_MEMORY_PAGES })
  try {
    const tracker = trackDirtyPages(() => memory.buffer, { backend: 'userfaultfd' })
    try {
      new Uint8Array(memory.buffer)[5 * 4096] = 1
      const found = [...tracker.collect()]
      if (found.length === 1 && found[0] === 5) return ok(`userfaultfd, tried: ${tracker.reason}`)
      return warning(
        `userfaultfd reported pages ${found.join(', ')} where page 5 was written`,
        'report this, with uname -a; dirtyTracking: compare avoids it',
      )
    } finally {
      tracker.close()
    }
  } catch (error) {
    return warning(
      `by comparing with a copy: ${messageOf(error)}`,
      `slower and twice the memory; ${trackingRemedy(messageOf(error), socketBackend().isAddonMissing)}`,
    )
  }
}

/** Says how to get userfaultfd, given the reason why there is none. */
export function trackingRemedy(reason: string, isAddonMissing = false): string {
  if (isAddonMissing) return `userfaultfd needs Linux 6.7 and the addon (${INSTALL})`
  if (!reason.includes('userfaultfd is refused')) return 'userfaultfd needs Linux 6.7 with pages of 4 KiB, and /proc'
  return 'allow the system call userfaultfd in the seccomp profile of the container (the default one of Docker lacks it), or in SystemCallFilter of the unit'
}

export function checkSharedMemory(): Finding {
  const { kind, reason } = sharedMemoryBackend()
  return kind === 'native'
    ? ok('for nodes of this host that run as one user')
    : missing(reason, `nodes of this host use TCP; for shared memory, on Linux: ${INSTALL}`)
}

/** @param chosen - the setting of the provider. Without it, sessions use only a device, and no provider in software. */
export function checkRdma({ memlockBytes = 0, providers, reason, version }: RdmaReport, chosen?: string): Finding {
  if (version === undefined) return missing(reason, `TCP is used; for RDMA, on Linux: apt-get install libfabric-dev; ${INSTALL}`)
  const provider = providers.find(({ kind }) => kind === 'rdma' || (chosen && kind === 'tcp'))
  if (provider === undefined && chosen)
    return missing(`DWCP_RDMA_PROVIDER is ${chosen}, which cannot carry sessions here`, 'TCP is used; unset it, or name another provider')
  if (provider === undefined)
    return missing(
      `libfabric ${version} finds no device for verbs`,
      'TCP is used; RDMA needs an adapter for InfiniBand, RoCE or iWARP that is up and has an IP address, and apt-get install ibverbs-providers',
    )
  const found = `libfabric ${version} with ${provider.name}`
  if (provider.kind !== 'rdma' || memlockBytes >= MEMLOCK_BYTES_MIN) return ok(found)
  return warning(
    `${found}, but this process may pin only ${formatBytes(memlockBytes)}`,
    'ulimit -l unlimited, or LimitMEMLOCK=infinity in the unit of systemd',
  )
}
