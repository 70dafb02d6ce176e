// The requests that a program takes and the answers that it gives, for clients, gateways and the runner of effects.
export type { FeedWaits, SocketOrder, SocketRequest } from '@dwcp/interface'
export type { ProgramErrorCode } from './messages/failure.js'
export { ProgramError } from './messages/program-error.js'
