import { messageOf } from '@dwcp/base'
import { type Backend, codecBackend, loadHash, socketBackend, streamBackend, trackDirtyPages } from '@dwcp/native-rdma'
import { type CheckDefinition, missing, ok, warning } from './check.js'

/** Node's types do not declare WebAssembly. This is the small part that is used here. */
declare const WebAssembly: { readonly Memory: new (descriptor: { readonly initial: number }) => { readonly buffer: ArrayBuffer } }

export const INSTALL: string =
  'apt-get install build-essential python3, then npm start in the repository (or reinstall the package) builds the addon'
/** The size of the test memory in WebAssembly pages of 64 KiB. */
const TEST_MEMORY_PAGES = 16

/** Checks which parts of the addon are available, and what replaces the others. */
export const addonChecks: readonly CheckDefinition[] = [
  {
    id: 'zstd',
    title: 'zstd',
    find: async () => {
      const { kind, reason, canEncode } = codecBackend().zstd
      if (kind === 'native') return ok(`native: ${reason}`)
      return canEncode
        ? warning(`JavaScript and Node’s zlib: ${reason}`, `slower; for the native one: ${INSTALL}, and libzstd1`)
        : missing(`it can decode but not encode: ${reason}`, `${INSTALL}, and libzstd1; or use Node 22.15 or later`)
    },
  },
  {
    id: 'lz4',
    title: 'LZ4',
    find: async () => preferNative(codecBackend().lz4, 'JavaScript', `slower; for the native one: ${INSTALL}, and liblz4-1`),
  },
  {
    id: 'xxh3',
    title: 'XXH3-128',
    find: async () => preferNative((await loadHash()).backend, 'WebAssembly', `slower; for the native one: ${INSTALL}, and libxxhash0`),
  },
  {
    id: 'socket-options',
    title: 'socket options',
    find: async () => {
      const { kind, reason } = socketBackend()
      return kind === 'native'
        ? ok(`native: ${reason}`)
        : missing(reason, `no choice of congestion control, no pacing, no TCP_INFO; ${INSTALL}`)
    },
  },
  {
    id: 'sealed-streams',
    title: 'sealed streams',
    find: async () =>
      preferNative(streamBackend(true), 'node:crypto', `slower, and on the thread of the application; for the native ones: ${INSTALL}`),
  },
  { id: 'dirty-tracking', title: 'dirty pages', find: async () => tryTracking() },
]

function preferNative({ kind, reason }: Backend, other: string, remedy: string): ReturnType<typeof ok> {
  return kind === 'native' ? ok(`native: ${reason}`) : warning(`${other}: ${reason}`, remedy)
}

/** Writes to one page of a small memory and checks that exactly this page is reported. */
function tryTracking(): ReturnType<typeof ok> {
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
    return warning(`by comparing with a copy: ${messageOf(error)}`, `slower and twice the memory; ${trackingRemedy(messageOf(error))}`)
  }
}

/** Says how to get userfaultfd, given the reason why there is none. */
export function trackingRemedy(reason: string): string {
  if (reason.includes('no addon')) return `userfaultfd needs Linux 6.7 and the addon (${INSTALL})`
  if (!reason.includes('userfaultfd is refused')) return 'userfaultfd needs Linux 6.7 with pages of 4 KiB, and /proc'
  return 'allow the system call userfaultfd in the seccomp profile of the container (the default one of Docker lacks it), or in SystemCallFilter of the unit'
}
