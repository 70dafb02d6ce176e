// The states of the node's end of a TCP connection, as in section 3.3.2 of RFC 9293: https://www.rfc-editor.org/rfc/rfc9293#section-3.3.2

/** There is no LISTEN, since a door makes a connection only when it has a client or a guest's SYN. */
export type TcpState =
  /** The node opens the connection, and the guest's SYN has not come. */
  | 'SYN-SENT'
  /** The guest's SYN has come, and the node's is not acknowledged. A SYN-ACK passes through this state at once. */
  | 'SYN-RECEIVED'
  /** Data flows in both directions. */
  | 'ESTABLISHED'
  /** The node has sent its FIN. The guest may still send. */
  | 'FIN-WAIT-1'
  /** The guest has acknowledged that FIN, and may still send. */
  | 'FIN-WAIT-2'
  /** The guest's FIN has come. The node may still send. */
  | 'CLOSE-WAIT'
  /** The guest's FIN has come after the node has sent its own, which is not acknowledged. */
  | 'CLOSING'
  /** The node has sent its FIN after the guest's, and it is not acknowledged. */
  | 'LAST-ACK'
  /** Both directions have ended. Unlike in the RFC, this follows LAST-ACK too, and lasts until the socket has written all and closed. */
  | 'TIME-WAIT'
  /** The connection is over. A reset leads here from every state. */
  | 'CLOSED'

/** What moves a connection on: the guest's SYN or FIN, the node's FIN, or the acknowledgement of the node's SYN or FIN. */
export type TcpEvent = 'synCame' | 'synAcked' | 'finCame' | 'finSent' | 'finAcked'

const TRANSITIONS: Readonly<Record<TcpState, Partial<Record<TcpEvent, TcpState>>>> = {
  'SYN-SENT': { synCame: 'SYN-RECEIVED' },
  'SYN-RECEIVED': { synAcked: 'ESTABLISHED', finCame: 'CLOSE-WAIT' },
  ESTABLISHED: { finSent: 'FIN-WAIT-1', finCame: 'CLOSE-WAIT' },
  'FIN-WAIT-1': { finAcked: 'FIN-WAIT-2', finCame: 'CLOSING' },
  'FIN-WAIT-2': { finCame: 'TIME-WAIT' },
  'CLOSE-WAIT': { finSent: 'LAST-ACK' },
  CLOSING: { finAcked: 'TIME-WAIT' },
  'LAST-ACK': { finAcked: 'TIME-WAIT' },
  'TIME-WAIT': {},
  CLOSED: {},
}

/** Gives the state that follows an event. One that the state does not expect, such as a FIN that is sent again, changes nothing. */
export function stateAfter(state: TcpState, event: TcpEvent): TcpState {
  return TRANSITIONS[state][event] ?? state
}

/** Tells whether the guest's direction is over, so that no more of its data is taken. */
export function hasGuestEnded(state: TcpState): boolean {
  return state === 'CLOSE-WAIT' || state === 'CLOSING' || state === 'LAST-ACK' || state === 'TIME-WAIT' || state === 'CLOSED'
}
