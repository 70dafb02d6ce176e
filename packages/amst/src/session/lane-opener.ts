import type { Socket } from 'node:net'
import type { Lanes } from '@dwcp/interface'
import type { TcpInfo } from '@dwcp/native-rdma/socket'
import type { HelloOf } from '../protocol/handshake-messages.js'

/** Opens further connections between the ends of a session, and hands them out. */
export interface LaneOpener {
  /** The kernel's counters of the open lanes. */
  totals(): readonly (readonly [serial: number, info: TcpInfo])[]
  /** Answers the peer's requests from now on. @param takerOf - Returns who takes the lanes of a name, if anybody waits for them. */
  listen(takerOf: (name: string) => ((lanes: Lanes) => void) | undefined): void
  /** Resolves when the peer's taker has its ends. */
  open(name: string, count: number): Promise<Lanes>
  /** Takes a connection that the peer has dialled. @throws `ERR_AMST_REFUSED` */
  join(socket: Socket, hello: HelloOf<'lane'>): void
}
