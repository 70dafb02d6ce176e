import { existsSync, readdirSync } from 'node:fs'
import { addonWith, type Backend } from '../addon/addon.js'
import { unavailable } from '../addon/errors.js'
import { chosenProvider, VERBS } from '../rdma/rdma-providers.js'
import { type PreparedCarrier, preparedCarrier } from './ring-carrier.js'

const DEVICES = '/sys/class/infiniband'

/**
 * Whether this host may be able to carry streams over RDMA. That takes a device, unless `DWCP_RDMA_PROVIDER` names a provider. It does not
 * open libfabric, so {@link prepareRdma} can still fail.
 *
 * @public
 */
export function rdmaCarrierBackend(): Backend {
  const missing = [addonWith('fabric'), addonWith('stream')].find(({ addon }) => addon === undefined)
  if (missing !== undefined) return missing.backend
  const provider = chosenProvider()
  if (provider === 'shm') return { kind: 'js', reason: 'DWCP_RDMA_PROVIDER is shm, but streams have shared memory of their own' }
  if (provider === undefined && !(existsSync(DEVICES) && readdirSync(DEVICES).length > 0))
    return { kind: 'js', reason: `there is no RDMA device in ${DEVICES}` }
  return { kind: 'native', reason: `libfabric with ${provider ?? VERBS}` }
}

/**
 * Prepares a stream over RDMA, which pins a little over 4 MiB. The first call opens libfabric, off the event loop.
 *
 * @param end - `host` is the local address of the session. Where no device has it, the first device serves.
 * @throws `ERR_NATIVE_UNAVAILABLE`
 * @public
 */
export async function prepareRdma(end: { readonly host: string }): Promise<PreparedCarrier> {
  const backend = rdmaCarrierBackend()
  const addon = backend.kind === 'native' ? addonWith('fabric').addon : undefined
  if (addon === undefined) throw unavailable('RDMA', backend.reason)
  const provider = chosenProvider() ?? VERBS
  // A socket that listens on both families reports an address of IPv4 in this form.
  const host = end.host.replace(/^::ffff:(?=\d+\.)/, '')
  return preparedCarrier('RDMA', addon, backend, await addon.fabricPrepareCarrier(provider, host, provider === VERBS))
}
