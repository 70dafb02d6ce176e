export type { GatewayErrorCode } from './errors.js'
