// What a relay, its callers and its targets say to each other over their sessions: docs/internals/wire/relay.md.

/** Asks a relay for a ticket. The request is the target's name, and the answer is the ticket. */
export const TICKET_CHANNEL = 'amst.ticket'
/** Asks a target for a new connection to the relay. The request is the token with which that connection begins. */
export const CALL_CHANNEL = 'amst.call'
/** The length of a ticket, and of a token. */
export const TICKET_BYTES = 16
