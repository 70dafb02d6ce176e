import { DIRECT_CARRIERS, type DirectCarrierKind } from '../src/carriers/carrier.ts'
import { DIRECT } from '../src/carriers/direct-carrier.ts'

// Without a device, libfabric's provider for TCP stands in. A test in a guest kernel names its own provider and address.
process.env['DWCP_RDMA_PROVIDER'] ??= 'tcp;ofi_rxm'
export const HOST: string = process.env['DWCP_RDMA_HOST'] ?? '127.0.0.1'

/** The direct carriers that this host has. */
export const USABLE: readonly DirectCarrierKind[] = DIRECT_CARRIERS.filter((kind) => DIRECT[kind].problem() === undefined)
