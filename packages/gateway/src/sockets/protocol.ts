// What the gateway and the browser's client agree on. Each message is a JSON list whose first item names its kind.

/** The subprotocol of our client. Any other socket is a plain one. */
export const PROTOCOL = 'dwcp.1'
/** A client resumes by offering this and its session's secret as a second subprotocol, which keeps the secret out of URLs and logs. */
export const RESUME = 'dwcp.resume.'
/**
 * A client offers this too if it closes with 1000 when its page is left. A browser's own code for that is 1001, which a proxy sends as
 * well when it reloads. Clients of former versions do not offer it.
 */
export const SAYS_GOODBYE = 'dwcp.goodbye'
/** The gateway sends something this often, so that each side notices a dead connection. */
export const BEAT_MS = 20_000
/** The close code of a session that is over. */
export const ENDED = 4000
/** The close code after which a client connects again. */
export const RESTART = 1012
/** The close code of a client that has given up a connection, and wants to keep its session. */
export const RESUMING = 4001
