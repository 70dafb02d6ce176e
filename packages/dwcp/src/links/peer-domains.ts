import { X509Certificate } from 'node:crypto'
import { credentialsOf, Notifier } from '@dwcp/base'
import type { Clock, CredentialSource, NodeId, PeerTrust, TlsCredentials, TrustDomain } from '@dwcp/interface'
import { setBounded } from './bounded-map.js'
import type { Network } from './network.js'

interface DomainOptions {
  readonly tls?: TlsCredentials | CredentialSource
  readonly trust?: PeerTrust
}

const DIAL_MS = 5_000

/** The trust domain of each node, as its last session has shown. Without a trust store, all nodes count as trusted. */
export class PeerDomains implements Disposable {
  readonly #network: Network
  readonly #options: DomainOptions
  readonly #clock: Clock
  readonly #domains = new Map<NodeId, TrustDomain>()
  readonly #changed = new Notifier()
  readonly #closing = new AbortController()
  #own: { readonly cert: TlsCredentials['cert']; readonly domain: TrustDomain } | undefined

  constructor(network: Network, options: DomainOptions, clock: Clock) {
    this.#network = network
    this.#options = options
    this.#clock = clock
    if (options.trust !== undefined) this.#follow().catch(() => undefined)
  }

  /** Undefined without a trust store, and for a node with which there has been no session. */
  of(node: NodeId): TrustDomain | undefined {
    return node === this.#network.transport.self ? this.#ownDomain() : this.#domains.get(node)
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
      if (kind === 'up') setBounded(this.#domains, peer.nodeId, peer.domain)
      this.#changed.notify()
    }
  }

  #ownDomain(): TrustDomain | undefined {
    const { tls, trust } = this.#options
    if (tls === undefined || trust === undefined) return undefined
    const { cert } = credentialsOf(tls)
    if (this.#own?.cert === cert) return this.#own.domain
    try {
      const { domain } = trust.authenticate([new X509Certificate(cert).raw], this.#clock.nowMs())
      this.#own = { cert, domain }
      return domain
    } catch {
      // A trust store need not list its own node.
      return undefined
    }
  }
}
