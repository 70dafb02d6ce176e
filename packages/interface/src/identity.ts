/** The name of a node, which never changes. A certificate binds it to the node's present key. The v1 rollout bucket is computed from it. */
export type NodeId = string
/** The digest of a public key. */
export type KeyId = string
/** The name of a cluster, which never changes. Certificates and signatures of other clusters are not accepted. */
export type ClusterId = string
/** The purpose of a signature. It is part of the signed bytes, so that a signature for one purpose proves nothing for another. */
export type SigningDomain = string
/** A digest as `<algorithm>:<lower-case hex>`, for example `sha-256:9f86…`. Equal strings are equal digests. */
export type Digest = `${DigestAlgorithm}:${string}`
/**
 * The algorithms of digests. `xxh3-128` only detects accidental changes; content addresses that are shared with untrusted peers use
 * `sha-256` or `blake3`. `pages-*` is the root of a page tree, `blocks-*` the digest of the digests of all blocks.
 */
export type DigestAlgorithm = 'xxh3-128' | 'sha-256' | 'blake3' | 'pages-xxh3-128' | 'blocks-xxh3-128'

/** The key and certificates for mutual TLS 1.3, in PEM format. */
export interface TlsCredentials {
  readonly key: string
  readonly cert: string
  /** The authorities whose certificates are accepted. */
  readonly ca: string
}

/** The identity with which this node signs and connects. */
export interface Identity {
  readonly nodeId: NodeId
  readonly keyId: KeyId
  sign(domain: SigningDomain, message: Uint8Array): Promise<Uint8Array>
  credentials(): TlsCredentials
  /** Gives the new credentials each time the key or certificate is replaced. Open sessions continue. */
  rotations(): AsyncIterable<TlsCredentials>
}

/** Whether a peer is trusted. This is configured, and never inferred from the speed of a link. */
export type TrustDomain = 'trusted' | 'untrusted'

/** The peer at the other end of a session. */
export interface Principal {
  readonly nodeId: NodeId
  /** The digest of the peer's key. Absent if the peer has proved nothing: with plaintext it only claims its name. */
  readonly keyId?: KeyId
  readonly roles: readonly string[]
  readonly domain: TrustDomain
}

/** A signed message that nobody has verified yet. */
export interface SignedItem {
  readonly signer: NodeId
  readonly domain: SigningDomain
  readonly message: Uint8Array
  readonly signature: Uint8Array
}

/** An action that needs a permission, such as `workload.migrate` on `workload:w1`. */
export interface Action {
  readonly verb: string
  readonly resource: string
}
/** Whether an {@link Action} is allowed, with a reason for logs and users. */
export interface Decision {
  readonly allowed: boolean
  readonly reason: string
}

/** A change of trust. Only administrators make such changes. */
export type TrustChange =
  | { readonly kind: 'admitted' | 'revoked'; readonly nodeId: NodeId; readonly keyId: KeyId }
  /** The roles or the domain have changed. `domain` is present if that has. */
  | { readonly kind: 'role'; readonly nodeId: NodeId; readonly roles: readonly string[]; readonly domain?: TrustDomain }

/** Knows the members of the cluster and their permissions. `@dwcp/security` implements it. */
export interface TrustStore {
  readonly cluster: ClusterId
  /** Finds the peer of a certificate chain in DER, which begins with the peer's own certificate. Throws `ERR_SECURITY_*`. */
  authenticate(chain: readonly Uint8Array[], nowMs: number): Principal
  /** Verifies many signatures in one call, outside the main thread. */
  verify(items: readonly SignedItem[]): Promise<readonly boolean[]>
  authorize(principal: Principal, action: Action): Decision
  report(evidence: Evidence): void
  /** Reports changes of trust. When a peer is revoked, its sessions must end at once. */
  changes(): AsyncIterable<TrustChange>
}

/** The part of an {@link Identity} that a transport uses: its present credentials and each replacement. */
export type CredentialSource = Pick<Identity, 'credentials' | 'rotations'>

/** The part of a {@link TrustStore} that a transport uses: which peers to accept, and which no longer. */
export type PeerTrust = Pick<TrustStore, 'authenticate' | 'changes'>

/** A proof of misbehaviour that anyone can check, such as two signed messages that contradict each other. */
export interface Evidence {
  readonly accused: NodeId
  readonly kind: string
  readonly items: readonly SignedItem[]
}

/** Receives proofs of misbehaviour. */
export interface EvidenceSink {
  report(evidence: Evidence): void
}
