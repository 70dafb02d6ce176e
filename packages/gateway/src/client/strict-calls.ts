import { DwcpError } from '@dwcp/interface'
import { NEW_ARGUMENTS } from './new-arguments.js'

/**
 * The name under which a client calls an operation. Released nodes ignore an argument that they do not know. So a call with a newer
 * argument is sent as `strict/<name>`, which they refuse as a whole, and which later nodes refuse unless they know all its arguments.
 *
 * @returns the name, and the error to throw if the node has no operation of that name.
 */
export function callNameOf(operation: string, args: object): { readonly name: string; readonly refusal?: DwcpError } {
  if (typeof operation !== 'string' || typeof args !== 'object' || args === null)
    throw new TypeError('give a name, and an object of arguments')
  const known = Object.hasOwn(NEW_ARGUMENTS, operation) ? NEW_ARGUMENTS[operation] : undefined
  const [given] = Object.entries(args).find(([key, value]) => known?.includes(key) && value !== undefined && value !== false) ?? []
  if (given === undefined) return { name: operation }
  const message = `the node has no "${operation}" with the argument "${given}": upgrade it if it has an older version. Nothing was done`
  return {
    name: `strict/${operation}`,
    refusal: new DwcpError('ERR_CORE_OLDER_NODE', message, { details: { operation, argument: given } }),
  }
}
