import { sign } from 'node:crypto'
import { checkArray, checkBytes } from '@dwcp/base'
import { AUTHORITY_RECORD } from './authority-state.js'
import { securityError } from './errors.js'
import { publicKeyDer, readKey } from './keys.js'
import { openRecordDirectory, type RecordOptions, readRecord } from './record-file.js'

/** Each order begins with this text and its length (docs/internals/wire/pbft.md). No certificate or statement does. */
const ORDER_HEAD = Buffer.from('\0\x0fdwcp pbft order')

/**
 * Makes the option `sign` of a group's `reconfigure` from the authority in `directory`. It signs orders and nothing else.
 *
 * @param operators - `operators` of the group's status. They choose the key, since the authority may have been rotated after PBFT began.
 * @returns undefined if none of the authority's keys is among them.
 * @throws `ERR_SECURITY_MISSING`, `ERR_SECURITY_CORRUPT`, `ERR_SECURITY_UNSAFE_FILE`.
 * @public
 */
export async function authoritySigner(
  directory: string,
  operators: readonly string[],
  options: RecordOptions = {},
): Promise<((order: Uint8Array) => Uint8Array) | undefined> {
  checkArray('operators', operators)
  const state = readRecord(openRecordDirectory(directory, options), AUTHORITY_RECORD)
  if (state === undefined)
    throw securityError('ERR_SECURITY_MISSING', `${directory} has no authority: use the directory of "dwcp trust init"`)
  const key = state.generations
    .map(({ privateKey }) => readKey(privateKey))
    .find((one) => operators.includes(publicKeyDer(one).toString('base64')))
  if (key === undefined) return undefined
  return (order) => {
    checkBytes('order', order)
    if (!ORDER_HEAD.equals(order.subarray(0, ORDER_HEAD.length))) throw new RangeError('these bytes are not an order for a PBFT group')
    return sign(null, order, key)
  }
}
