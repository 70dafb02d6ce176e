import { randomBytes } from 'node:crypto'
import {
  checkArray,
  checkFunction,
  checkObject,
  checkString,
  completeLogger,
  LinkedAbort,
  messageOf,
  refuseUnknown,
  SharedAbort,
  sleepUntilAborted,
  unlessAborted,
  writeAddress,
} from '@dwcp/base'
import { bytesIn, type Control, type PoolSite } from '@dwcp/control'
import type { DwcpNode } from '@dwcp/core'
import { openTrustStore, revokeMember } from '@dwcp/core/security'
import { type Clock, DwcpError, type Logger, type MachineProvider, POOL_LABEL, systemClock } from '@dwcp/interface/internal'
import { costOperations } from './cost.js'
import { JOIN_MS } from './plan/plan-pools.js'
import { type Order, ordersIn } from './plan/records.js'
import { writeUserData } from './providers/cloud-init.js'
import { Renter } from './renter.js'

/** What a member needs to rent machines. */
export interface RentingOptions {
  /** The directory with the cluster's authority. The node must admit others with it, by `listen.enroll`. */
  readonly identity: string
  /** Gives the provider for a site. It is called once for each. */
  readonly provider: (site: PoolSite, cluster: string) => MachineProvider | Promise<MachineProvider>
  /** Further words for `dwcp node` on each machine, none with a space. A group with a name needs `--cluster`. */
  readonly nodeFlags?: readonly string[]
  /** Makes the machines join and talk with a post-quantum key exchange only. */
  readonly postQuantum?: 'require' | undefined
}

/** The options of {@link startCloud}. */
export interface CloudOptions {
  /** Without it, this member only admits the machines that another one rents. Of several that have it, one rents at a time. */
  readonly renting?: RentingOptions | undefined
  readonly clock?: Clock
  /** @internal Times only the pauses between periodic rounds, and no limit. @defaultValue `clock` */
  readonly tickClock?: Clock
  readonly logger?: Logger
}

const ROUND_MS = 500
/** A machine that is expected or leaving waits this long at most for the group's leader. */
const ADMIT_MS = 50
const CHANGE_MS = 10_000

/** What a round asks for in the place of the usual pause: a shorter one, or no further round before the store changes. */
type Rest = number | 'until a change' | undefined

/**
 * Carries out the `pool` specs of a group, and adds the operation `cost`. Start it on each member, after `startControl`, and dispose of it
 * before that is closed.
 */
export function startCloud(node: DwcpNode, control: Control, options: CloudOptions = {}): AsyncDisposable {
  checkObject('node', node, 'run')
  checkObject('control', control, 'state')
  checkObject('options', options)
  refuseUnknown('startCloud', options, ['renting clock tickClock logger'])
  const { clock = systemClock, renting, tickClock = clock } = options
  checkObject('clock', clock, 'nowMs', 'after')
  if (renting !== undefined) {
    checkString('renting.identity', renting.identity)
    checkFunction('renting.provider', renting.provider)
    checkArray('renting.nodeFlags', renting.nodeFlags ?? [])
  }
  const logger = completeLogger(options.logger)
  const closing = new SharedAbort()
  const { signal } = closing
  const added = node.operations.add(costOperations(control, clock))
  const renter = renting && openRenter(node, control, renting, { clock, logger, signal })
  const repeat = async (work: () => Promise<Rest | void>): Promise<void> => {
    let reported = ''
    const changes = control.changes(signal)[Symbol.asyncIterator]()
    await changes.next()
    while (!signal.aborted) {
      const rest = await unlessAborted(signal, work()).catch((error: unknown) => {
        if (!signal.aborted && reported !== messageOf(error)) logger.warn({ error }, 'the pools have met an error; trying again')
        reported = messageOf(error)
      })
      await sleepUntilAborted(tickClock, typeof rest === 'number' ? rest : ROUND_MS, signal)
      if (rest === 'until a change') await changes.next()
    }
  }
  const resign = async (): Promise<Rest> => {
    const state = control.state()
    if (state.notes('renter').get('') !== node.id) return 'until a change'
    await state.write([], { renter: undefined })
    return undefined
  }
  const running = Promise.all([repeat(() => renter?.round() ?? resign()), repeat(() => changeMembers(node, control, clock, signal))])
  return {
    async [Symbol.asyncDispose]() {
      closing.abort(new DwcpError('ERR_CORE_CLOSED', `${node.id} no longer rents machines`))
      added[Symbol.dispose]()
      await running
      await renter?.settled()
    },
  }
}

async function isInUse(node: DwcpNode, name: string): Promise<boolean> {
  return (await node.ownership.grants()).some(
    ({ ended, keepers, owner }) => ended === undefined && (owner === name || keepers?.includes(name)),
  )
}

/** Only the leader of the group can do this. It also takes the vote from a machine that was given one by hand. */
async function changeMembers(node: DwcpNode, control: Control, clock: Clock, closing: AbortSignal): Promise<Rest> {
  const { members, protocol, role } = node.group.status()
  const state = control.state()
  const orders = [...ordersIn(state)]
  if (orders.length === 0) return 'until a change'
  if (role !== 'leader' || protocol === 'pbft' || state.isPaused) return undefined
  using late = new LinkedAbort(closing).abortAfter(clock, CHANGE_MS, () => new Error('the group has not changed its members in time'))
  const { signal } = late
  for (const [name, order] of orders) {
    const isLearner = members.learners.includes(name)
    const hasCome = order.state === 'ordered' && !isLearner && node.fleet.nodes().some((one) => one.id === name && one.state === 'alive')
    if (hasCome || members.incoming.includes(name)) await node.group.reconfigure({ addLearners: [name] }, { signal })
    else if (order.state === 'ending' && isLearner && !(await isInUse(node, name)))
      await node.group.reconfigure({ remove: [name] }, { signal })
  }
  return orders.some(([, order]) => order.state === 'ordered') ? ADMIT_MS : undefined
}

function openRenter(
  node: DwcpNode,
  control: Control,
  { identity, nodeFlags = [], postQuantum, provider }: RentingOptions,
  { clock, logger, signal }: { readonly clock: Clock; readonly logger: Logger; readonly signal: AbortSignal },
): Renter {
  const security = postQuantum === undefined ? [] : ['--post-quantum', postQuantum]
  const providers = new Map<string, MachineProvider>()
  return new Renter({
    self: node.id,
    clock,
    closing: signal,
    newName: (pool) => `${pool}-${randomBytes(5).toString('hex')}`,
    state: () => control.state(),
    record(entry) {
      logger.warn({ subject: entry.subject }, `${entry.what} has failed: ${entry.error}`)
      return control.record(entry)
    },
    async provider(site) {
      const opened = providers.get(JSON.stringify(site)) ?? (await provider(site, node.fleet.name))
      providers.set(JSON.stringify(site), opened)
      return opened
    },
    async userData(name, order) {
      using trust = await openTrustStore(identity)
      const lifetimeMs = Math.min(JOIN_MS, Math.max(1000, order.sinceMs + JOIN_MS - clock.nowMs()))
      const { token } = await trust.invite({ nodeId: name, domain: 'trusted', lifetimeMs })
      const address = writeAddress(node.fleet.nodes().find(({ isSelf }) => isSelf)?.address ?? node.address)
      return writeUserData({ token, address, name, node: [...flagsOf(node, order), ...security, ...nodeFlags] })
    },
    async revoke(name) {
      using trust = await openTrustStore(identity)
      const { members, revoked } = trust.list()
      // A revocation that was interrupted is finished by repeating it.
      if ([...members, ...revoked].some(({ nodeId }) => nodeId === name)) await revokeMember(identity, name)
    },
    bury: (name, late) => node.operations.call('group.bury', { node: name }, { signal: late, user: 'loop' }),
    isInUse: (name) => isInUse(node, name),
  })
}

function flagsOf(node: DwcpNode, { labels, machine }: Order): readonly string[] {
  const { members } = node.group.status()
  const lasting = node.fleet.nodes().filter((one) => !one.isSelf && members.incoming.includes(one.id) && !(POOL_LABEL in one.labels))
  const pairs = Object.entries(labels).map((pair) => pair.join('='))
  return [
    ...['--group', '-'],
    ...lasting.flatMap(({ address }) => (address === undefined ? [] : ['--join', writeAddress(address)])),
    ...['--capacity', `cpu=${machine.cpu},memory=${bytesIn(machine.memory)}B`],
    ...['--labels', pairs.join(',')],
  ]
}
