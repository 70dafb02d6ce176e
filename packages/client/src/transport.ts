// What other packages of DWCP make their clients of. Applications need only the main entry.
export { type Api, type ApiPolicy, type ApiRequest, type Exchange, openApi } from './api.js'
export { callOperation, type OperationRequest } from './api-calls.js'
export type { Transport } from './call.js'
export { checkOptions, isClosing, noAnswer } from './errors.js'
export { fleetClientOver } from './fleet-client.js'
export { resumingJobs } from './resume-jobs.js'
export { workloadCalls } from './workload-calls.js'
