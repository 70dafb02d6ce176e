import { checkObject, checkString, completeLogger, Owned, refuseUnknown, SharedAbort, unlessAborted, writeAddress } from '@dwcp/base'
import type { Control } from '@dwcp/control'
import type { DwcpNode } from '@dwcp/core'
import { openIdentity, openTrustStore } from '@dwcp/core/security'
import { type Address, type Clock, DwcpError, type Logger, systemClock } from '@dwcp/interface'
import { type Border, openBorder } from './border.js'
import { Catalogue } from './catalogue.js'
import { federationError } from './errors.js'
import { startHandOvers } from './handover/start.js'
import { cardOf, listPeers, type PeerCard, type PeerStatus, peerOperations } from './operations.js'
import type { Parts } from './parts.js'

/** The options of {@link startFederation}. */
export interface FederationOptions {
  /** The directory of the node's identity and trust store. */
  readonly directory: string
  /** Opens the port for other clusters, which makes this member a border node. @defaultValue no port */
  readonly listen?: Address | undefined
  /** As the option of `startNode`. */
  readonly postQuantum?: 'require' | undefined
  readonly clock?: Clock | undefined
  /** @internal Times only the pauses between periodic rounds, and no limit. @defaultValue `clock` */
  readonly tickClock?: Clock | undefined
  readonly logger?: Logger | undefined
}

/** The federation on one member. */
export interface Federation extends AsyncDisposable {
  /** Where other clusters reach this node; undefined unless it is a border node. */
  readonly address: Address | undefined
  /** @internal */
  readonly border: Border | undefined
  /** What another cluster applies to link with this one. @throws `ERR_FEDERATION_SETUP`, `ERR_CONTROL_NO_STORE` */
  card(signal?: AbortSignal): Promise<PeerCard>
  /** @throws `ERR_CONTROL_NO_STORE` */
  peers(signal?: AbortSignal): Promise<readonly PeerStatus[]>
  /** Closes the port and the links, and takes the operations away. Call it before the node is closed. */
  close(): Promise<void>
}

/**
 * Links a member of a group with the clusters whose cards were applied. Start it on each member, and give two or three of them `listen`.
 *
 * @throws `ERR_FEDERATION_SETUP`, `ERR_SECURITY_MISSING`, or the system's error if it cannot listen.
 */
export async function startFederation(node: DwcpNode, control: Control, options: FederationOptions): Promise<Federation> {
  checkObject('node', node, 'run')
  checkObject('control', control, 'peers')
  checkObject('options', options)
  checkString('directory', options.directory)
  refuseUnknown('startFederation', options, ['directory listen postQuantum clock tickClock logger'])
  if (options.listen !== undefined) checkObject('listen', options.listen)
  const closing = new SharedAbort()
  const owned = new Owned()
  const close = async (): Promise<void> => {
    closing.abort(new DwcpError('ERR_CORE_CLOSED', `the federation of ${node.id} is closed`))
    await owned.close()
  }
  const ready = async (signal: AbortSignal | undefined): Promise<Opened> => (await Promise.all([opening, control.borders.read(signal)]))[0]
  const card: Federation['card'] = async (signal) => ready(signal).then(({ address, parts }) => cardOf(parts, address))
  const peers: Federation['peers'] = async (signal) => ready(signal).then(({ catalogue, parts }) => listPeers(parts, catalogue))
  // The node's control socket may be open already, so this comes before anything is awaited.
  owned.own(node.operations.add(peerOperations(card, peers)))
  const opening = open({ node, control, closing: closing.signal }, options, owned)
  try {
    const { address, border } = await opening
    return { address, border, card, peers, close, [Symbol.asyncDispose]: close }
  } catch (error) {
    await close()
    throw error
  }
}

interface Opened {
  readonly parts: Parts
  readonly address?: Address
  readonly border?: Border
  readonly catalogue?: Catalogue
}

async function open(
  given: Pick<Parts, 'closing' | 'control' | 'node'>,
  { clock = systemClock, directory, listen, logger, postQuantum, tickClock = clock }: FederationOptions,
  { own }: Owned,
): Promise<Opened> {
  const onClose = (end: () => Promise<void>): void => void own({ [Symbol.asyncDispose]: end })
  const trust = own(await openTrustStore(directory, { clock }))
  const identity = own(await openIdentity(directory, { clock, nodeId: given.node.id }))
  const { cluster } = trust
  const parts = { ...given, cluster, identity, trust, clock, tickClock, logger: completeLogger(logger) }
  if (listen === undefined) {
    withdraw(parts).catch(() => undefined)
    onClose(startHandOvers(parts, undefined))
    return { parts }
  }
  if (cluster.includes('.'))
    throw federationError('ERR_FEDERATION_SETUP', `the cluster ${cluster} cannot have peers, since its name has a dot`)
  const border = await openBorder(parts, listen, postQuantum)
  onClose(() => border.transport.close())
  const address = reachedAt(given.node, border.transport.address ?? listen)
  const catalogue = new Catalogue(parts, border, writeAddress(address))
  const running = catalogue.run()
  onClose(() => running)
  onClose(startHandOvers(parts, border))
  return { parts, address, border, catalogue }
}

/** A port that is open on all addresses is reached at the host that the node tells its fleet. */
function reachedAt(node: DwcpNode, { host, port }: Address): Address {
  const told = node.fleet.nodes().find(({ isSelf }) => isSelf)?.address?.host
  return { host: (host === '0.0.0.0' || host === '::' ? told : undefined) ?? host, port }
}

/** Takes a former border node off the card. Its record stays, so that its revocation would still be passed on. */
async function withdraw({ closing, control, node }: Parts): Promise<void> {
  for await (const _ of control.changes(closing)) {
    if (control.borders.revision < 0) continue
    const { address, peers = [] } = control.borders.all().get(node.id) ?? {}
    if (address === undefined) return
    await unlessAborted(closing, control.borders.put(node.id, { peers })).catch(() => undefined)
  }
}
