export {
  type ApiCallOptions,
  type ApiClient,
  type ApiClientOptions,
  type ApiWorkloadOptions,
  createApiClient,
} from './client/api-client.js'
export type { ApiOperations } from './client/api-operations.js'
export { callNameOf } from './client/strict-calls.js'
