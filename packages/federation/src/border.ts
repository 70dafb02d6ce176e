import { LatestQueue, readAddress, untilAborted, withoutUndefined } from '@dwcp/base'
import type { PeerSpec } from '@dwcp/control'
import { type AmstTransport, createTransport } from '@dwcp/core/transfer'
import type { Address, ClusterId, Logger, NodeId } from '@dwcp/interface'
import { clusterOf, nameAbroad, nodeOf, type Parts } from './parts.js'
import { CardTrust } from './peer-trust.js'

/** A link that is cut is given up and dialled again soon, since TCP itself waits ever longer between its attempts. */
const TIMEOUTS = { keepAliveMs: 1000, idleTimeoutMs: 8000, handshakeTimeoutMs: 3000 }
/** The names of 10,000 exported workloads fit twice. */
const ENTRY_BYTES_MAX = 4 << 20
const DISTRUST = 'has each side applied the present card of the other? '

/** The port of a border node, and its links to those of other clusters. Nothing of the fleet is served on it. */
export interface Border {
  readonly cluster: ClusterId
  /** Nodes are called `<cluster>.<node>` on it. The name of each sender is proved. */
  readonly transport: AmstTransport
  readonly trust: CardTrust
  spec(cluster: ClusterId): PeerSpec | undefined
  /** The border nodes of a cluster with which a session is open. */
  linked(cluster: ClusterId): readonly NodeId[]
  /** Why the last attempt to reach each node has failed. */
  readonly refusals: Map<unknown, string>
}

/** The names that the nodes of a card have between clusters. */
export const nodesOf = (spec: PeerSpec | undefined): readonly NodeId[] =>
  spec === undefined ? [] : Object.keys(spec.nodes).map((node) => nameAbroad(spec.name, node))

export async function openBorder(parts: Parts, listen: Address, postQuantum: 'require' | undefined): Promise<Border> {
  const { clock, closing, cluster, control, identity, logger, node } = parts
  const trust = new CardTrust(identity, clock)
  const spec = (name: ClusterId): PeerSpec | undefined => control.borders.card(name)
  const refusals = new Map<unknown, string>()
  // The transport dials in the background, and tells only its logger what went wrong.
  const debug: Logger['debug'] = (fields, message) => {
    const hint = fields['code'] === 'ERR_AMST_TLS' || fields['code'] === 'ERR_AMST_UNTRUSTED' ? DISTRUST : ''
    if ('peer' in fields && 'code' in fields) refusals.set(fields['peer'], `${hint}${String(fields['error'])}`)
    logger.debug(fields, message)
  }
  const transport = await createTransport({
    self: nameAbroad(cluster, node.id),
    directory: {
      lookup: (name) => [readAddress(spec(clusterOf(name))?.nodes[nodeOf(name)] ?? '') ?? []].flat(),
      // The transport looks an address up anew for each attempt.
      changes: () => new LatestQueue(),
    },
    listen,
    tls: trust,
    trust,
    datagrams: false,
    dialTimeoutMs: 1000,
    limits: { ...TIMEOUTS, messageBytes: ENTRY_BYTES_MAX },
    waitingMessages: 1,
    clock,
    logger: { debug, info: logger.info.bind(logger), warn: logger.warn.bind(logger), error: logger.error.bind(logger) },
    ...withoutUndefined({ postQuantum }),
  })
  const renew = async (): Promise<void> => {
    for await (const _ of untilAborted(identity.rotations(), closing)) trust.rotate()
  }
  renew().catch(() => undefined)
  return {
    cluster,
    transport,
    trust,
    spec,
    linked: (name) => nodesOf(spec(name)).filter((one) => transport.carrier(one) !== undefined),
    refusals,
  }
}
