import { isSet } from 'node:util/types'
import { checkArray, checkOneOf, checkString } from '@dwcp/base'
import type { ClusterId, NodeId, TrustDomain } from '@dwcp/interface'
import { securityError } from './errors.js'

const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/
export const ROLES_MAX = 16

/** @throws `ERR_SECURITY_NAME` */
export function checkName(name: string, what: string): string {
  checkString(what, name)
  if (NAME.test(name)) return name
  const rule = 'write up to 64 letters, digits, dots, dashes or underscores, the first a letter or digit'
  throw securityError('ERR_SECURITY_NAME', `${what} ${JSON.stringify(name.slice(0, 80))}: ${rule}`)
}

/** Checks what a member is granted. @throws `ERR_SECURITY_NAME` */
export function checkRights({
  roles = [],
  domain = 'trusted',
}: {
  readonly roles?: readonly string[]
  readonly domain?: TrustDomain
}): void {
  if (!isSet(roles)) checkArray('roles', roles)
  const { length } = [...roles]
  if (length > ROLES_MAX) throw new RangeError(`a node can have ${ROLES_MAX} roles, not ${length}`)
  for (const role of roles) checkName(role, 'the role')
  checkOneOf('domain', domain, ['trusted', 'untrusted'])
}

export const isName = (name: string): boolean => NAME.test(name)

/** The node's URI in the subjectAltName of its certificate, in the style of SPIFFE. */
export const nodeUri = (cluster: ClusterId, nodeId: NodeId): string => `dwcp://${cluster}/node/${nodeId}`

export const clusterUri = (cluster: ClusterId): string => `dwcp://${cluster}`
