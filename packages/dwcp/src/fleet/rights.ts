import { channel } from 'node:diagnostics_channel'
import type { MemberLimits } from '@dwcp/acp'
import { checkObject } from '@dwcp/base'
import { DwcpError, type NodeId, type Principal } from '@dwcp/interface'

/**
 * What a peer may do with a node:
 * - `view`: ask what runs there. Each node of the fleet may, unless it is excluded.
 * - `request`: send requests to its workloads. With a trust store, this needs the trusted domain or the role `request`.
 * - `send`: migrate a workload to it, or have it keep a replica. With a trust store, this needs the trusted domain or the role `send`,
 *   and in a group membership.
 * - `deploy`: start, move, upgrade, revive and end workloads there. This needs `view`; with a trust store also the trusted domain, and in
 *   a group membership. Under Raft, whose members trust each other, it also lets a member pass on a change of the members, or a recovery.
 * - `administer`: all the rest, such as a drain, the store and the node's files. No peer may.
 */
export type Right = 'view' | 'request' | 'send' | 'deploy' | 'administer'

/** The peers that have a right: none, those of the trusted domain, all, or those with one of these roles in the trust store. */
export type RightHolders = 'nobody' | 'trusted' | 'anyone' | { readonly roles: readonly string[] }

/**
 * Says who has a right, in place of the default. `deploy` always needs the trusted domain too. `relay` is the right to reach a hidden
 * node through this one, which nodes and clients have along with `view`.
 */
export type NodeRights = { readonly [Name in 'request' | 'send' | 'deploy' | 'relay']?: RightHolders }

interface RightsParts {
  readonly self: NodeId
  readonly restrictions: NodeRights | undefined
  readonly hasTrustStore: boolean
  /** Undefined while nothing is known of the node. */
  readonly admissionOf: (node: NodeId) => Pick<Principal, 'domain' | 'roles'> | undefined
  readonly isMember: (node: NodeId) => boolean
  readonly isExcluded: (node: NodeId) => boolean
  readonly isInOtherFleet: (node: NodeId) => boolean
  /** Throws if this node is in a group, and that one is not. */
  readonly requireMember: (node: NodeId) => void
}

const REFUSED: Readonly<Record<Right, string>> = {
  view: 'takes no commands',
  request: 'takes no requests',
  send: 'takes no workloads',
  deploy: 'takes no commands',
  administer: 'takes no such command',
}

/** The keys of specs, tokens, secrets and the control loop's election. An owner of a durable workload writes its marks itself. */
const OWN_KEYS = { closedPrefixes: ['dwcp/', 'election/dwcp%2F', 'lock/dwcp%2F'], openPrefixes: ['dwcp/durable/'] }

const refusals = channel('dwcp:refusal')

/** Decides what peers may do with this node. No other part does. */
export class Rights {
  readonly #parts: RightsParts

  constructor(parts: RightsParts) {
    this.#parts = parts
  }

  /** @throws `ERR_CORE_DENIED`, `ERR_CORE_NO_MEMBER` */
  require(peer: Principal, right: Right): void {
    this.#check(peer, right)
    if (right === 'send' || right === 'deploy') this.#parts.requireMember(peer.nodeId)
  }

  /** For a stream that reaches more than a sandbox, such as the memory of a machine. It needs no membership. @throws `ERR_CORE_DENIED` */
  requireTrustedSender(peer: Principal, what: string): void {
    const { hasTrustStore, self } = this.#parts
    if (hasTrustStore && peer.domain !== 'trusted')
      throw new DwcpError('ERR_CORE_DENIED', `${self} takes ${what} only from the trusted domain, and ${peer.nodeId} is not in it`)
    this.#check(peer, 'send')
  }

  /** For the owner of a replica here, whose code this node would run after a failover. @throws `ERR_CORE_DENIED` */
  requireOwner(nodeId: NodeId): void {
    const { admissionOf, hasTrustStore, self } = this.#parts
    const admission = hasTrustStore && nodeId !== self ? admissionOf(nodeId) : undefined
    if (admission?.domain === 'untrusted') this.#check({ ...admission, nodeId }, 'send')
  }

  /** Whether a peer may send frames to guests, and for them. It is asked for each message, so a refusal is not reported. */
  mayExchangeFrames(peer: Principal): boolean {
    return (!this.#parts.hasTrustStore || peer.domain === 'trusted') && this.#whyNot(peer, 'view') === undefined
  }

  /** Whether this node may join a caller to a hidden node. A caller asks again and again, so a refusal is not reported. */
  mayRelay(caller: Principal, target: Principal): boolean {
    return this.#whyNot(caller, 'relay') === undefined && this.#whyNot(target, 'view') === undefined
  }

  /** Whether a node reads and writes the shared state. A member of the group does, since it has the strong state in its log. */
  sharesStateWith(node: NodeId): boolean | undefined {
    const { admissionOf, hasTrustStore, isMember } = this.#parts
    if (!hasTrustStore) return true
    const admission = admissionOf(node)
    return admission?.domain === 'trusted' || isMember(node) || admission?.roles.includes('state')
  }

  /** Whether a secret may be sent to a node. It needs only a name to say that it runs the secret's workload. */
  mayGetSecrets(node: NodeId): boolean {
    const { admissionOf, hasTrustStore } = this.#parts
    if (!hasTrustStore) return true
    const admission = admissionOf(node)
    return admission?.domain === 'trusted' || admission?.roles.includes('secrets') === true
  }

  /** What a member may not have the group's log do. Undefined for one of the trusted domain. */
  limitsInLogOf(member: NodeId): MemberLimits | undefined {
    const { admissionOf, hasTrustStore, self } = this.#parts
    if (!hasTrustStore) return undefined
    // A trust store need not list its own node.
    const { domain, roles } = admissionOf(member) ?? { domain: member === self ? 'trusted' : 'untrusted', roles: [] }
    return domain === 'trusted' ? undefined : { ...OWN_KEYS, roles }
  }

  #check(peer: Principal, right: Right): void {
    const why = this.#whyNot(peer, right)
    if (why === undefined) return
    refusals.publish({ node: this.#parts.self, who: `peer:${peer.nodeId}`, what: `the right ${right}` })
    throw new DwcpError('ERR_CORE_DENIED', `${this.#parts.self} ${REFUSED[right]} from ${peer.nodeId}, which ${why}`, {
      details: { right },
    })
  }

  #whyNot({ domain, nodeId, roles }: Principal, right: Right | 'relay'): string | undefined {
    const { hasTrustStore, isExcluded, isInOtherFleet, restrictions, self } = this.#parts
    if (right === 'administer') return 'is not its own user'
    if (right === 'view' || right === 'deploy' || right === 'relay') {
      if (isExcluded(nodeId)) return 'is excluded'
      if (isInOtherFleet(nodeId)) return 'is in another fleet'
    }
    const holders = right === 'view' ? undefined : restrictions?.[right]
    // A caller with this node's own name has its key, and so is its user.
    const needsGrant = hasTrustStore && nodeId !== self && holders === undefined && (right === 'request' || right === 'send')
    if (needsGrant && domain !== 'trusted' && !roles.includes(right)) return `is not in the trusted domain: admit it with --role ${right}`
    if (holders === 'nobody') return `lacks the right "${right}", as all peers do`
    if ((holders === 'trusted' || (right === 'deploy' && hasTrustStore)) && domain !== 'trusted') return 'is not in the trusted domain'
    if (typeof holders === 'object' && !holders.roles.some((role) => roles.includes(role)))
      return `lacks the role ${holders.roles.join(' or ')}`
    return undefined
  }
}

/** A restriction that is misspelt or has no effect must not pass for one that holds. @throws TypeError, RangeError */
export function checkRights(rights: NodeRights | undefined, hasTrustStore: boolean): void {
  if (rights === undefined) return
  checkObject('rights', rights)
  for (const [right, holders] of Object.entries(rights)) {
    if (!['request', 'send', 'deploy', 'relay'].includes(right))
      throw new RangeError(`rights has no "${right}": choose from request, send, deploy, relay`)
    if (holders === undefined || holders === 'nobody') continue
    if (holders === 'anyone' && right === 'deploy') throw new RangeError("rights.deploy cannot be 'anyone': it needs the trusted domain")
    if (holders === 'anyone') continue
    const roles: unknown = holders === 'trusted' ? [holders] : holders?.roles
    if (!Array.isArray(roles) || roles.length === 0 || !roles.every((role) => typeof role === 'string'))
      throw new RangeError(`rights.${right} must be 'nobody', 'trusted', 'anyone', or { roles } with at least one role`)
    if (!hasTrustStore) throw new RangeError(`the right "${right}" goes by domains or roles, which peers have only with a trust store`)
  }
}
