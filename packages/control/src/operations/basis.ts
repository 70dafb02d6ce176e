// A yes covers only what its question showed. So a dry run gives a digest of what it has found, and the order can be bound to that.
import { createHash } from 'node:crypto'
import { controlError } from '../errors.js'

/** Gives the basis of these facts. @throws `ERR_CONTROL_REPLACED` if the caller has `confirmed` another one. */
export function checkBasis(subject: string, facts: unknown, confirmed: string | undefined): string {
  const basis = createHash('sha256').update(JSON.stringify(facts)).digest('hex')
  if (basis === (confirmed ?? basis)) return basis
  throw controlError('ERR_CONTROL_REPLACED', `${subject} has changed since you were asked, so nothing was done: run the command again`)
}
