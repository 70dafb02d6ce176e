import type { Clock, Principal } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import type { AmstLimits } from '../limits.js'
import type { TransportParameters } from '../protocol/handshake-messages.js'

/** What the objects of both directions need of their session. */
export interface ObjectsEnvironment {
  readonly peer: Principal
  readonly clock: Clock
  readonly hash: Hash
  readonly limits: AmstLimits
  readonly allowance: TransportParameters
}
