export type { ApiWorkloadOptions } from '@dwcp/client'
export {
  type ApiCallOptions,
  type ApiClient,
  type ApiClientOptions,
  type ApiOperations,
  createApiClient,
} from './client/api-client.js'
export { type Connected, connect, disconnect, type SocketFeed, type SocketMember } from './client/connect.js'
export type { ConnectOptions, SocketEntry, SocketFeedOptions, SocketState } from './client/connection.js'
