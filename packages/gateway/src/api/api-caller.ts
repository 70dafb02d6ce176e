import { isRecord } from '@dwcp/base'
import { type OperationCaller, ROLES, type Role } from '@dwcp/core/internal'
import { gatewayError } from '../errors.js'

/** One role of a user, in the whole fleet or in a tenant. */
export interface ApiCaller extends Pick<OperationCaller, 'tenant'> {
  /** `token:<name>` or `oidc:<subject>`. */
  readonly user: string
  readonly role: Role
}

/** All roles that a token gives. The one in the whole fleet comes first, and those in tenants are higher than it. */
export type HeldRoles = readonly [ApiCaller, ...ApiCaller[]]

/** These arguments name what an operation is about. */
const NAMING = ['workload', 'name', 'id', 'subject', 'key', 'prefix']

export const isAtLeast = ({ role }: Pick<ApiCaller, 'role'>, needed: Role): boolean => ROLES.indexOf(role) >= ROLES.indexOf(needed)

/**
 * Chooses the roles in which a call is made: the one in the fleet if that is enough, or else the one in the tenant that the call names.
 * A call that names none and only reads is made once for each tenant. A call that no role allows gets one, by which it is then refused.
 *
 * @throws `ERR_GATEWAY_FORBIDDEN` if the call does not say for which tenant it is.
 */
export function rolesFor(held: HeldRoles, needed: Role, args: Readonly<Record<string, unknown>>): HeldRoles {
  const [first] = held
  if (held.length === 1 || (first.tenant === undefined && isAtLeast(first, needed))) return [first]
  const subjects = [args, ...(Array.isArray(args['specs']) ? args['specs'] : [])].filter(isRecord)
  const prefixes = subjects.flatMap((one) => NAMING.flatMap((key) => (typeof one[key] === 'string' && one[key].split('/')[0]) || []))
  const named = held.filter(({ tenant }) => tenant !== undefined && prefixes.includes(tenant))
  const [one = first, ...others] = prefixes.length > 0 ? named : held.filter((each) => isAtLeast(each, needed))
  if (others.length === 0 || (needed === 'viewer' && prefixes.length === 0)) return [one, ...others]
  const tenants = [one, ...others].map(({ tenant }) => tenant).join(' and ')
  throw gatewayError(
    'ERR_GATEWAY_FORBIDDEN',
    `a call is for one tenant: make one for each of ${tenants}, with names that begin with its own`,
  )
}

/** Joins the lists that several tenants have given. Records that have a time are sorted by it, and numbered anew. */
export function joinAnswers([first, ...others]: readonly unknown[]): unknown {
  if (!isRecord(first) || others.length === 0) return first
  const timeOf = (item: unknown): string => (isRecord(item) ? String(item['time']) : '')
  const renumbered = (item: unknown, index: number): unknown =>
    isRecord(item) && typeof item['serial'] === 'number' ? { ...item, serial: index + 1 } : item
  const joined = (key: string): readonly unknown[] =>
    [first, ...others]
      .flatMap((one) => (isRecord(one) ? one[key] : []))
      .toSorted((one, other) => timeOf(one).localeCompare(timeOf(other)))
      .map(renumbered)
  return Object.fromEntries(Object.entries(first).map(([key, value]) => [key, Array.isArray(value) ? joined(key) : value]))
}
