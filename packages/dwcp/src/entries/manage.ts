export type * from '@dwcp/client'
export { isFleetError } from '@dwcp/client'
export { manage } from '../operations/manage.js'
