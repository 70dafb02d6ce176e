import type { Address, ClassShares, Clock, Logger, Principal } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import type { AmstLimits } from '../limits.js'
import type { Security } from '../protocol/credentials.js'
import type { TransportParameters } from '../protocol/handshake-messages.js'
import type { RateLimit } from '../scheduling/rate-limit.js'

/** What a session gets from the end that opens it. */
export interface SessionEnvironment {
  readonly peer: Principal
  readonly remote: Address
  readonly security: Security
  readonly keyExchange?: string | undefined
  readonly wireVersion: number
  readonly limits: AmstLimits
  readonly allowance: TransportParameters
  /** The services that the peer offers. */
  readonly services?: readonly string[] | undefined
  readonly clock: Clock
  readonly logger: Logger
  readonly hash: Hash
  readonly unhandled?: ((channel: string, payload: Uint8Array) => void) | undefined
  readonly classes: ClassShares
  /** A rate limit that this session shares with others. */
  readonly sharedRate?: RateLimit | undefined
  /** Set at the dialling end, which opens another stream. */
  readonly streamDied?: ((index: number) => void) | undefined
  /** Set at the dialling end, which replaces all streams on the path of this one. */
  readonly freshStreams?: ((index: number) => void) | undefined
  /** Set at the dialling end, which opens or retires streams if the new mode asks for more or fewer. */
  readonly modeChanged?: (() => void) | undefined
}
