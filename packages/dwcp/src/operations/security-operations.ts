import { X509Certificate } from 'node:crypto'
import { credentialWarnings, messageOf, withoutUndefined } from '@dwcp/base'
import * as v from 'valibot'
import { membersOf } from '../certificates/group-members.js'
import { askEach } from '../fleet/ask-each.js'
import { ROLES } from '../node/operation-types.js'
import { INSPECT, type Operation, type OperationContext, type Operations, operation, VIEW } from './entry/operation.js'
import { Count, Described, NoArguments, Text } from './entry/schemas.js'
import { hasUserKey } from './health.js'

const NAMED_LINKS = 20
const Security = v.object({
  links: Count,
  withoutTls: v.array(Text),
  hasUserKey: v.optional(v.boolean()),
  hasTrustStore: v.boolean(),
  certificate: v.optional(v.object({ fingerprint: Text, endsMs: Count })),
  warnings: v.array(Text),
})

/** The answer of a node to another that asks how it is secured. */
export const PEER_SECURITY: Operation = operation({
  summary: 'Says how many links this node has, which of them have no TLS, and what its certificate is.',
  right: 'view',
  args: NoArguments,
  result: Security,
  handle: async (_args, context) => securityOf(context),
})

/** The operations that say who a caller is, and how the nodes are secured. */
export const SECURITY_OPERATIONS: Operations = {
  whoami: operation({
    summary:
      "Says as whom the caller is known. The node's own user has no role, and may do everything. `tenantRoles` is given for a user who has several roles.",
    ...VIEW,
    tenants: 'confined',
    args: NoArguments,
    result: v.object({
      user: v.optional(Text),
      role: v.optional(v.picklist(ROLES)),
      tenant: v.optional(Text),
      tenantRoles: v.optional(v.record(Text, v.picklist(ROLES))),
    }),
    handle: async (_args, { user, role, tenant }) => withoutUndefined({ user, role, tenant }),
  }),

  'fleet-security': operation({
    summary: "Asks each node about its links and its certificate, and lists whom this node's trust store has `admitted`.",
    ...INSPECT,
    args: NoArguments,
    result: v.object({
      nodes: v.array(v.object({ id: Text, security: v.optional(Security), whyUnknown: v.optional(Text) })),
      admitted: v.optional(Described('TrustList')),
    }),
    async handle(_args, context) {
      const { fleet, node, signal } = context
      const { group, options } = context.context
      const ask = async (id: string): Promise<v.InferOutput<typeof Security>> => {
        if (id === node.id) return securityOf(context)
        if (!fleet.view.isAlive(id)) throw new Error('it does not answer')
        return v.parse(Security, await fleet.calls.call(id, { kind: 'security' }, signal))
      }
      // A node that was drained, or was taken out of the group, is not missed.
      const listed = node.fleet
        .nodes()
        .filter(
          ({ id, isDraining, state }) =>
            !(isDraining && state === 'gone') && (state === 'alive' || !(group && fleet.view.metadata(id)?.isInGroup)),
        )
        .map(({ id }) => id)
      const nodes = await askEach([...new Set([...listed, ...(group ? membersOf(group.group) : [])])], (id) =>
        ask(id).then(
          (security) => ({ id, security }),
          (error: unknown) => ({ id, whyUnknown: messageOf(error) }),
        ),
      )
      const { trust } = options
      const admitted: object | undefined = trust && 'list' in trust && typeof trust.list === 'function' ? trust.list() : undefined
      return { nodes: [...nodes], admitted }
    },
  }),
}

function securityOf({ context: { clock, options }, node }: OperationContext): v.InferOutput<typeof Security> {
  const links = node.links().filter(({ up }) => up)
  const pem = node.backups.credentials()?.cert
  const own = pem === undefined ? undefined : new X509Certificate(pem)
  return {
    links: links.length,
    withoutTls: links.flatMap(({ peer, security }) => (security === 'tls1.3' ? [] : [peer])).slice(0, NAMED_LINKS),
    hasUserKey: hasUserKey(options),
    hasTrustStore: options.trust !== undefined,
    ...withoutUndefined({ certificate: own && { fingerprint: own.fingerprint256, endsMs: Date.parse(own.validTo) } }),
    warnings: credentialWarnings(options, clock.nowMs()).map(({ message }) => message),
  }
}
