import { probeRdma, type RdmaReport } from '@dwcp/native-rdma'
import { sharedMemoryBackend } from '@dwcp/native-rdma/stream'
import { formatBytes } from '../units.js'
import { INSTALL } from './addon-checks.js'
import { type CheckDefinition, missing, ok, warning } from './check.js'

/** Each session over RDMA pins a little over 4 MiB, and libfabric pins its own buffers. The usual limit of 8 MiB is too low for that. */
const MEMLOCK_BYTES_MIN = 64 << 20

/** Checks what can carry objects beside TCP. */
export const carrierChecks: readonly CheckDefinition[] = [
  {
    id: 'shared-memory',
    title: 'shared memory',
    find: async () => {
      const { kind, reason } = sharedMemoryBackend()
      return kind === 'native'
        ? ok('for nodes of this host that run as one user')
        : missing(reason, `nodes of this host use TCP; for shared memory, on Linux: ${INSTALL}`)
    },
  },
  { id: 'rdma', title: 'RDMA', find: async () => checkRdma(probeRdma(), process.env['DWCP_RDMA_PROVIDER']) },
]

/** @param chosen - the setting of the provider. Without it, sessions use only a device, and no provider in software. */
export function checkRdma({ memlockBytes = 0, providers, reason, version }: RdmaReport, chosen?: string): ReturnType<typeof ok> {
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
