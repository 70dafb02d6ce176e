import type { Address, ClassShares, Logger, NodeId } from '@dwcp/interface/internal'
import type { ObjectsEnvironment } from '../objects/objects-environment.js'
import type { Security } from '../protocol/credentials.js'
import type { RateLimit } from '../scheduling/rate-limit.js'

/** How a session came about. */
export interface SessionOrigin {
  /** The relay through which it runs. */
  readonly relay?: NodeId
  readonly isCaller: boolean
  readonly offersRelay: boolean
}

/** What a session gets from the end that opens it. */
export interface SessionEnvironment extends ObjectsEnvironment {
  readonly remote: Address
  readonly origin: SessionOrigin
  readonly security: Security
  readonly keyExchange?: string | undefined
  readonly wireVersion: number
  /** The services that the peer offers. */
  readonly services?: readonly string[] | undefined
  readonly logger: Logger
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
