import {
  type Backend,
  type PreparedCarrier,
  prepareRdma,
  prepareSharedMemory,
  rdmaCarrierBackend,
  type StreamSecrets,
  sharedMemoryBackend,
} from '@dwcp/native-rdma/internal/stream'
import type { Carrier, DirectCarrierKind } from './carrier.js'

interface DirectCarrier {
  /** Whether its bytes cross the network, so that a session with TLS must encrypt them. */
  readonly leavesHost: boolean
  /** Whether it pins memory, so that only a session which has objects to carry should have it. */
  readonly isCostly: boolean
  /** Why this host does not have it. The answer is cheap to get, and opens no library. */
  problem(): string | undefined
  prepare(end: { readonly isCaller: boolean; readonly host: string }): Promise<PreparedCarrier>
}

export const DIRECT: Readonly<Record<DirectCarrierKind, DirectCarrier>> = {
  'shared-memory': {
    leavesHost: false,
    isCostly: false,
    problem: () => problemOf(sharedMemoryBackend()),
    prepare: async (end) => prepareSharedMemory(end),
  },
  rdma: {
    leavesHost: true,
    isCostly: true,
    problem: () => problemOf(rdmaCarrierBackend()),
    prepare: prepareRdma,
  },
}

export function directCarrier(
  kind: DirectCarrierKind,
  prepared: PreparedCarrier,
  peer: { readonly host: string; readonly invitation: Uint8Array; readonly secrets: StreamSecrets | undefined },
): Carrier {
  const { host, invitation, secrets } = peer
  return {
    path: kind,
    remoteHost: host,
    isFar: false,
    open: async (limits) => prepared.open(invitation, { ...limits, ...(secrets && { secrets }) }),
    destroy: () => prepared[Symbol.dispose](),
  }
}

function problemOf({ kind, reason }: Backend): string | undefined {
  return kind === 'native' ? undefined : reason
}
