import type { Enroll } from '@dwcp/amst'
import { SharedAbort } from '@dwcp/base'
import { type Address, type Clock, type Logger, type NodeId, silentLogger, systemClock } from '@dwcp/interface'
import { openIdentity, openTrustStore } from '@dwcp/security'
import { CertificateIssuer } from './certificate-issuer.js'
import { CertificateRenewal } from './certificate-renewal.js'
import { answerRenewals } from './direct-renewal.js'
import type { MembershipTransport } from './membership-transport.js'
import { PeerTasks } from './peer-tasks.js'
import { STATE_CHANNEL, StatementExchange } from './statement-exchange.js'

/** Where a node keeps its identity and trust store, and how it reaches its peers. */
export interface MembershipOptions {
  /** The directory of the identity and the trust store. On the operator's host it also holds the authority. */
  readonly directory: string
  readonly transport: MembershipTransport
  /** How long the certificates are valid that this node issues to others. @defaultValue 7 days */
  readonly certificateLifetimeMs?: number
  /** Called once for each certificate that should have been renewed by now, if no connected peer renews it. */
  readonly onOverdue?: (notAfterMs: number) => void
  /** The listeners that are asked for a certificate if no connected peer renews it, also after it has expired. @defaultValue none */
  readonly addresses?: () => readonly Address[]
  /** `'require'` allows only the post-quantum key exchange with those listeners. */
  readonly postQuantum?: 'require' | undefined
  readonly clock?: Clock
  /** @defaultValue silent */
  readonly logger?: Logger
}

/** The exchange of membership data. It goes on until it is disposed of. */
export interface Membership extends AsyncDisposable {
  /** The sums of all statements that this node knows. A peer can tell from them at once which statements to send. */
  state(): Uint8Array
  /**
   * Resolves when the exchange with a peer has come to rest: everything that it sent and asked for was handled, and it has received
   * what it lacked.
   */
  settled(peer: NodeId): Promise<void>
  /** Whether a peer has connected in the last 10 s, and one of the two nodes still lacks statements of the other. */
  isCatchingUp?(peer: NodeId): boolean
  /** Makes the option `enroll` of a listener, which answers members that renew their certificates. Other callers go to `otherwise`. */
  enroll(otherwise?: Enroll): Enroll
}

const LIFETIME_MS = 7 * 24 * 3_600_000

/**
 * Keeps the membership of a node up to date over its sessions. It exchanges what the cluster's authority has signed:
 * - members and revocations that only one of two peers knows;
 * - the node's own certificate: when a third of its lifetime is left, the peer that has the authority renews it. It does so also
 *   after the certificate has expired, if the key is still admitted.
 *
 * If the authority is in `directory`, this node renews the certificates of the members. Only signed statements of peers count. The
 * format is in docs/internals/wire/trust.md.
 *
 * @throws as `openIdentity` and `openTrustStore` of @dwcp/security.
 */
export async function keepMembership({
  directory,
  transport,
  certificateLifetimeMs = LIFETIME_MS,
  onOverdue = () => undefined,
  addresses = () => [],
  postQuantum,
  clock = systemClock,
  logger = silentLogger,
}: MembershipOptions): Promise<Membership> {
  const identity = await openIdentity(directory, { clock })
  const trust = await openTrustStore(directory, { clock, logger })
  const closing = new SharedAbort()
  const { signal } = closing
  const tasks = new PeerTasks()
  const context = { directory, identity, trust, addresses, postQuantum, transport, tasks, clock, logger, signal }
  const exchange = new StatementExchange(context)
  const issuer = new CertificateIssuer({ ...context, lifetimeMs: certificateLifetimeMs })
  const renewal = new CertificateRenewal({ ...context, issuer, onOverdue })
  const report = (error: unknown): void => {
    if (!signal.aborted) logger.warn({ error }, 'the membership data could not be exchanged with a peer')
  }
  const followPeers = async (): Promise<void> => {
    for await (const { kind, peer } of transport.peers({ signal })) {
      if (kind === 'up') exchange.connected(peer.nodeId)
      if (kind !== 'down') continue
      exchange.disconnected(peer.nodeId)
      renewal.removePeer(peer.nodeId)
    }
  }
  const changes = trust.statementChanges()[Symbol.asyncIterator]()
  const followTrust = async (): Promise<void> => {
    for (let step = await changes.next(); !step.done; step = await changes.next()) exchange.refresh()
  }
  const receivers = [
    transport.receive(STATE_CHANNEL, ({ nodeId }, digest) => {
      renewal.addPeer(nodeId)
      exchange.compare(nodeId, digest).catch(report)
    }),
    ...exchange.receive(),
    ...renewal.receive(),
  ]
  const working = [followPeers(), followTrust(), renewal.keepValid()].map((work) => work.catch(report))
  await renewal.firstAttempt()
  return {
    enroll: (otherwise) => answerRenewals(context, issuer, otherwise),
    state: () => exchange.sums,
    isCatchingUp: (peer) => exchange.isCatchingUp(peer),
    settled: (peer) => tasks.idle(peer),
    async [Symbol.asyncDispose]() {
      closing.abort(new Error('the node is closing'))
      for (const receiver of receivers) receiver[Symbol.dispose]()
      await changes.return?.()
      await Promise.all([...working, tasks.ended()])
      trust[Symbol.dispose]()
      identity[Symbol.dispose]()
    },
  }
}
