import { addonWith } from '../addon/addon.js'
import { whyNoShm } from './shm-limits.js'

/** A provider of libfabric that has a device on this host. @public */
export interface RdmaProvider {
  readonly name: string
  /** Only `rdma` uses a device for RDMA. The others do the same in software. */
  readonly kind: 'rdma' | 'tcp' | 'shared-memory'
}

/** What {@link probeRdma} has found. @public */
export interface RdmaReport {
  /** Whether {@link openRdma} has a provider. */
  readonly available: boolean
  /** Which provider is used, or why there is none. */
  readonly reason: string
  /** The version of libfabric, if it can be opened. */
  readonly version: string | undefined
  /** How much memory this process may pin (`RLIMIT_MEMLOCK`), if libfabric can be opened. It can be `Infinity`. */
  readonly memlockBytes: number | undefined
  /** In the order in which they are tried. */
  readonly providers: readonly RdmaProvider[]
}

export const VERBS = 'verbs;ofi_rxm'

/** The provider that the user has chosen. */
export function chosenProvider(): string | undefined {
  return process.env['DWCP_RDMA_PROVIDER'] || undefined
}

export function providersToTry(chosen: string | undefined = chosenProvider()): readonly string[] {
  return chosen === undefined ? [VERBS, 'tcp;ofi_rxm', 'shm'] : [chosen]
}

/** Says whether RDMA is possible here, and never throws. The first call opens libfabric, which can block the thread for 200 ms. @public */
export function probeRdma(): RdmaReport {
  const none = { available: false, version: undefined, memlockBytes: undefined, providers: [] }
  const { addon, backend } = addonWith('fabric')
  if (addon === undefined) return { ...none, reason: backend.reason }
  let report: RdmaReport = { ...none, reason: `libfabric has no device for ${providersToTry().join(', ')}` }
  for (const name of providersToTry()) {
    const found = addon.fabricProbe(name)
    if (typeof found === 'string') return { ...none, reason: found }
    const { version, memlockBytes, hasDevice } = found
    const refusal = name === 'shm' ? whyNoShm(version) : undefined
    if (refusal !== undefined && report.providers.length === 0) report = { ...report, reason: refusal }
    const providers = hasDevice && refusal === undefined ? [...report.providers, { name, kind: kindOf(name) }] : report.providers
    const reason = providers[0] === undefined ? report.reason : `libfabric ${version} with ${providers[0].name}`
    report = { available: providers.length > 0, reason, version, memlockBytes, providers }
  }
  return report
}

function kindOf(name: string): RdmaProvider['kind'] {
  if (name === 'shm') return 'shared-memory'
  return /^(tcp|net|sockets|udp)\b/.test(name) ? 'tcp' : 'rdma'
}
