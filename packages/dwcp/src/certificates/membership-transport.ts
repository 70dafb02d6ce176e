import { untilAborted } from '@dwcp/base'
import type { Address, Clock, IncomingObject, Logger, MessageTransport } from '@dwcp/interface'
import type { NodeIdentity, NodeTrust } from '@dwcp/security'
import type { PeerTasks } from './peer-tasks.js'

/** The part of a transport that membership uses to reach the peers. */
export type MembershipTransport = Pick<MessageTransport, 'send' | 'receive' | 'sendObject' | 'receiveObject' | 'peers'>

/** What all parts of membership use. */
export interface MembershipContext {
  readonly directory: string
  readonly identity: NodeIdentity
  readonly trust: NodeTrust
  readonly addresses: () => readonly Address[]
  readonly postQuantum: 'require' | undefined
  readonly transport: MembershipTransport
  readonly tasks: PeerTasks
  readonly clock: Clock
  readonly logger: Logger
  /** Aborted when the node closes. */
  readonly signal: AbortSignal
}

/** How long one object may take to arrive, so that a slow sender does not keep others waiting. */
export const OBJECT_TIMEOUT_MS = 30_000

/** Reads an object as text. @throws RangeError if it is too long, a TimeoutError if it takes too long, or what broke the stream */
export async function readText(object: IncomingObject, maxBytes: number): Promise<string> {
  const pieces: Uint8Array[] = []
  let lengthBytes = 0
  for await (const piece of untilAborted(object.stream, AbortSignal.timeout(OBJECT_TIMEOUT_MS))) {
    lengthBytes += piece.byteLength
    if (lengthBytes > maxBytes) throw new RangeError(`more than ${maxBytes} bytes`)
    // A piece is valid only until the next one is asked for.
    pieces.push(Uint8Array.from(piece))
  }
  return Buffer.concat(pieces).toString()
}
