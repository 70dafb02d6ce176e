import { X509Certificate } from 'node:crypto'
import { LatestQueue } from '@dwcp/base'
import type { PeerSpec } from '@dwcp/control'
import { type ForeignTrust, foreignTrust } from '@dwcp/core/security'
import type { Clock, CredentialSource, KeyId, NodeId, PeerTrust, Principal, TlsCredentials, TrustChange } from '@dwcp/interface'
import { federationError } from './errors.js'
import { nameAbroad } from './parts.js'

/** How many statements of one cluster are sent and kept. The oldest revocations are dropped first. */
export const STATEMENTS_MAX = 64
/** How many accepted certificates of one cluster are watched for their revocation. The sessions of an older one are opened anew. */
const ACCEPTED_MAX = 64

interface Accepted {
  readonly chain: readonly Uint8Array[]
  readonly atMs: number
  readonly nodeId: NodeId
  readonly keyId: KeyId
}

interface Known {
  readonly spec: PeerSpec
  readonly trust: ForeignTrust
  /** What `trust` was made of. */
  readonly source: string
}

/**
 * Decides who may connect to a border node: the nodes that a card names, with a certificate of that card's authority. It is also the
 * source of the node's credentials, since TLS must know the authorities of all cards.
 */
export class CardTrust implements PeerTrust, CredentialSource {
  readonly #identity: CredentialSource
  readonly #clock: Clock
  readonly #accepted = new Map<string, Map<string, Accepted>>()
  readonly #revocations = new Set<LatestQueue<TrustChange>>()
  readonly #rotations = new Set<LatestQueue<TlsCredentials>>()
  #known = new Map<string, Known>()

  constructor(identity: CredentialSource, clock: Clock) {
    this.#identity = identity
    this.#clock = clock
  }

  /** Follows the cards and the statements of their clusters, and ends the sessions that these no longer allow. */
  update(specs: readonly PeerSpec[], statementsOf: (cluster: string) => readonly string[]): void {
    const before = this.#known
    const next = specs.map((spec): Known => {
      const { authority, name, nodes } = spec
      const former = before.get(name)
      const heard = statementsAbout(Object.keys(nodes), statementsOf(name))
      const statements = [...new Set([...this.statements(name), ...heard])]
      const source = JSON.stringify([authority, nodes, statements])
      return former?.source === source
        ? former
        : { spec, source, trust: foreignTrust({ cluster: name, authority, statements }, this.#clock.nowMs()) }
    })
    if (next.length === before.size && next.every((known) => before.get(known.spec.name) === known)) return
    this.#known = new Map(next.map((known) => [known.spec.name, known]))
    this.rotate()
    for (const accepted of this.#accepted.values()) {
      for (const [fingerprint, { atMs, chain }] of accepted) {
        try {
          // A session outlives the dates of its certificate.
          this.#verify(chain, atMs)
        } catch {
          this.#end(accepted, fingerprint)
        }
      }
    }
  }

  statements(cluster: string): readonly string[] {
    return this.#known.get(cluster)?.trust.statements.slice(-STATEMENTS_MAX) ?? []
  }

  authenticate(chain: readonly Uint8Array[], nowMs: number): Principal {
    const { cluster, fingerprint, keyId, nodeId } = this.#verify(chain, nowMs)
    const accepted = this.#accepted.get(cluster) ?? new Map<string, Accepted>()
    this.#accepted.set(cluster, accepted.set(fingerprint, { chain, atMs: nowMs, nodeId, keyId }))
    for (const oldest of [...accepted.keys()].slice(0, -ACCEPTED_MAX)) this.#end(accepted, oldest)
    return { nodeId, keyId, roles: [], domain: 'untrusted' }
  }

  changes(): AsyncIterable<TrustChange> {
    return listen(this.#revocations)
  }

  credentials(): TlsCredentials {
    const { cert, key } = this.#identity.credentials()
    return { cert, key, ca: [...this.#known.values()].flatMap(({ trust }) => trust.authorities).join('') }
  }

  rotations(): AsyncIterable<TlsCredentials> {
    return listen(this.#rotations)
  }

  /** Gives the listener the present certificate and authorities. */
  rotate(): void {
    for (const queue of this.#rotations) queue.push('', this.credentials())
  }

  /** TLS accepts any name from any of the authorities, so the chain is checked against that of the cluster which it claims. */
  #verify(chain: readonly Uint8Array[], nowMs: number): Record<'cluster' | 'fingerprint' | 'keyId' | 'nodeId', string> {
    const { fingerprint256: fingerprint, subjectAltName = '' } = new X509Certificate(chain[0] ?? '')
    const cluster = /^URI:dwcp:\/\/([^/]+)\//.exec(subjectAltName)?.[1] ?? ''
    const known = this.#known.get(cluster)
    if (known === undefined) throw federationError('ERR_FEDERATION_UNKNOWN_NODE', 'no card names the cluster of that certificate')
    const { keyId, nodeId } = known.trust.verify(chain, nowMs)
    if (!Object.hasOwn(known.spec.nodes, nodeId))
      throw federationError('ERR_FEDERATION_UNKNOWN_NODE', `the card of ${cluster} does not name its node ${nodeId}`)
    return { cluster, fingerprint, keyId, nodeId: nameAbroad(cluster, nodeId) }
  }

  #end(accepted: Map<string, Accepted>, fingerprint: string): void {
    const { keyId = '', nodeId = '' } = accepted.get(fingerprint) ?? {}
    accepted.delete(fingerprint)
    for (const queue of this.#revocations) queue.push(keyId, { kind: 'revoked', nodeId, keyId })
  }
}

/** Keeps the rotations of the authority and the revocations of these nodes. The other members of a cluster are no concern of a peer. */
export function statementsAbout(nodes: readonly NodeId[], statements: readonly string[]): readonly string[] {
  return statements.filter((statement) => {
    const claim = Buffer.from(statement.split('.')[1] ?? '', 'base64url').toString()
    return (
      claim.includes('"kind":"authority"') || (claim.includes('"kind":"revoke') && nodes.some((id) => claim.includes(`"nodeId":"${id}"`)))
    )
  })
}

function listen<T>(queues: Set<LatestQueue<T>>): AsyncIterable<T> {
  const queue = new LatestQueue<T>(() => queues.delete(queue))
  queues.add(queue)
  return queue
}
