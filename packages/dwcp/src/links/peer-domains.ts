import { X509Certificate } from 'node:crypto'
import { credentialsOf, Notifier } from '@dwcp/base'
import type { Clock, CredentialSource, NodeId, PeerTrust, Principal, TlsCredentials, TrustDomain } from '@dwcp/interface'
import type { NodeTrust } from '@dwcp/security'
import { setBounded } from './bounded-map.js'
import type { Network } from './network.js'

interface DomainOptions {
  readonly tls?: TlsCredentials | CredentialSource
  readonly trust?: PeerTrust
}

type Admission = Pick<Principal, 'domain' | 'roles'>

const DIAL_MS = 5_000
/** How long the list of the trust store is kept. It is needed for each message of some kinds. */
const LISTED_MS = 500

/** The trust domain of each node, as its last session has shown. Without a trust store, all nodes count as trusted. */
export class PeerDomains implements Disposable {
  readonly #network: Network
  readonly #options: DomainOptions
  readonly #clock: Clock
  readonly #domains = new Map<NodeId, Admission>()
  readonly #changed = new Notifier()
  readonly #closing = new AbortController()
  #own: { readonly cert: TlsCredentials['cert']; readonly admission: Admission } | undefined
  #listed: { readonly untilMs: number; readonly members: ReadonlyMap<NodeId, Admission> } | undefined

  constructor(network: Network, options: DomainOptions, clock: Clock) {
    this.#network = network
    this.#options = options
    this.#clock = clock
    if (options.trust !== undefined) this.#follow().catch(() => undefined)
  }

  /** Undefined without a trust store, and for a node with which there has been no session. */
  of(node: NodeId): TrustDomain | undefined {
    return this.#shown(node)?.domain
  }

  /** The domain and the roles of a node. A trust store that lists its members knows them without a session, and knows of later grants. */
  admissionOf(node: NodeId): Admission | undefined {
    const { trust } = this.#options
    const nowMs = this.#clock.monotonicMs()
    if (listsMembers(trust) && nowMs >= (this.#listed?.untilMs ?? nowMs))
      this.#listed = { untilMs: nowMs + LISTED_MS, members: trust.membersByName() }
    return this.#listed?.members.get(node) ?? this.#shown(node)
  }

  isTrusted(node: NodeId): boolean {
    return this.#options.trust === undefined || this.of(node) === 'trusted'
  }

  /** Whether a node is known to be outside the trusted domain. */
  isUntrusted(node: NodeId): boolean {
    return (this.of(node) ?? 'trusted') !== 'trusted'
  }

  /** Says why a workload that must stay in the trusted domain cannot go to a node. It connects to the node first, if it has to. */
  async whyNotTrusted(node: NodeId): Promise<string | undefined> {
    if (this.#options.trust === undefined) return undefined
    const isKnown = (): boolean => node === this.#network.transport.self || this.#domains.has(node)
    if (!isKnown()) this.#network.greetings.dial(node)
    await this.#changed.until(isKnown, this.#clock, DIAL_MS, this.#closing.signal)
    if (!isKnown()) return 'it does not answer'
    return this.isUntrusted(node) ? 'it is not in the trusted domain' : undefined
  }

  [Symbol.dispose](): void {
    this.#closing.abort()
  }

  async #follow(): Promise<void> {
    for await (const { kind, peer } of this.#network.transport.peers({ signal: this.#closing.signal })) {
      if (kind === 'up') setBounded(this.#domains, peer.nodeId, peer, this.#network.peers.listed)
      this.#changed.notify()
    }
  }

  #shown(node: NodeId): Admission | undefined {
    return node === this.#network.transport.self ? this.#ownAdmission() : this.#domains.get(node)
  }

  #ownAdmission(): Admission | undefined {
    const { tls, trust } = this.#options
    if (tls === undefined || trust === undefined) return undefined
    try {
      const { cert } = credentialsOf(tls)
      if (this.#own?.cert === cert) return this.#own.admission
      const admission = trust.authenticate([new X509Certificate(cert).raw], this.#clock.nowMs())
      this.#own = { cert, admission }
      return admission
    } catch {
      // A trust store need not list its own node.
      return undefined
    }
  }
}

/** A trust store of the user's own need not list its members. */
export const listsMembers = (trust: PeerTrust | undefined): trust is PeerTrust & Pick<NodeTrust, 'list' | 'membersByName'> =>
  trust !== undefined && 'membersByName' in trust
