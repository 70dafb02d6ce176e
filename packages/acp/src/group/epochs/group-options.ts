import { createHash } from 'node:crypto'
import { checkArray, checkFunction, checkInteger, checkNumber, checkObject, checkPositive, checkString, TIMER_MS_MAX } from '@dwcp/base'
import { type Clock, type Logger, type MessageTransport, type NodeId, silentLogger, systemClock } from '@dwcp/interface'
import { CORE_DEFAULTS, type RaftOptions } from '../../raft/options.js'
import type { Wal } from '../../wal/wal.js'
import type { CheckOf } from '../command-check.js'
import { operatorKeyOf } from '../pbft/cryptography.js'

/** Which group to join, and where this member stores its data. */
export interface GroupOptions extends Partial<RaftOptions> {
  /**
   * The first voters of the group, the same list on each of them. Leave it empty for a member that is added later. The group begins once
   * all of them are up. From then on the group itself keeps its list of members, and another list here has no effect. A member that lost
   * its storage starts with the same options as before. It has no vote until it has caught up.
   */
  readonly members: readonly NodeId[]
  /**
   * Says that the group has begun and has added members since. First members that have all lost their storage cannot know that, and would
   * begin a second group. With this they wait for the others. @defaultValue false
   */
  readonly hasGrown?: boolean
  /**
   * The protocol of a new group; one that has begun keeps its own. PBFT needs 4 to 16 members, of which less than a third may lie. `auto`
   * takes Raft if all members are of the trusted domain, and else PBFT. It switches to PBFT when a member is no longer trusted, and never
   * back. A member that is added to a PBFT group names its present members in `members`, unless they are of the trusted domain.
   *
   * @defaultValue 'raft'
   */
  readonly protocol?: 'raft' | 'pbft' | 'auto'
  /** The public keys or certificates, in PEM, whose signed orders a PBFT group follows. Only those count that all members name. */
  readonly operators?: readonly string[]
  /** The most commands that a member of a PBFT group signs together. @defaultValue 256 */
  readonly commandsPerSignature?: number
  /** Under PBFT, this member does not vote for a command that fails the check of its author. @defaultValue none is checked */
  readonly checkOf?: CheckOf
  /**
   * The command versions that every learner is known to apply, by the names of their state machines. The group agrees on these without
   * waiting for silent learners. One that cannot apply them stops with `ERR_ACP_VERSION`. @defaultValue each learner has to report its own
   */
  readonly learnerVersions?: ReadonlyMap<string, readonly [min: number, max: number]>
  /** @internal The most learners that one member sends the log to. Tests lower it to have feeders in a small group. @defaultValue 100 */
  readonly fanOut?: number
  /** Says whether others reach this member only through a relay. It then feeds learners only if none of them can. @defaultValue never */
  readonly isHidden?: () => boolean
  /** Says whether another member is believed to be dead. In search of feeders, it is then called only now and then. @defaultValue none is */
  readonly isGone?: (member: NodeId) => boolean
  readonly transport: MessageTransport
  /** The write-ahead log, shared by all groups of this process. `'memory'` loses the group when a majority stops at once. */
  readonly storage: Wal | 'memory'
  /** The cluster's name. Groups of different clusters ignore each other. @defaultValue 'dwcp' */
  readonly cluster?: string
  /**
   * The name of a cluster that has lost the majority of its voters for good. The new cluster begins with this member's copy of its data,
   * and with this member alone. Add the others afterwards; their storage may be empty or not. Use it on the member that has most of the
   * log. It has no effect once the new cluster has begun.
   */
  readonly recoverFromCluster?: string
  /** The group's name, which is unique on its transport. @defaultValue 'main' */
  readonly name?: string
  /** The most entries between two snapshots of the state machines. Large entries cause earlier snapshots. @defaultValue 100,000 */
  readonly snapshotEntries?: number
  readonly clock?: Clock
  /** @defaultValue a logger that writes nothing */
  readonly logger?: Logger
}

/** The options with their defaults. */
export interface GroupSettings extends Omit<GroupOptions, 'recoverFromCluster'> {
  readonly cluster: string
  /** Stands for the cluster in messages. */
  readonly clusterBytes: Uint8Array
  readonly name: string
  readonly protocol: NonNullable<GroupOptions['protocol']>
  /** As SPKI in base64. */
  readonly operators: readonly string[]
  readonly recoverFromCluster: string | undefined
  readonly snapshotEntries: number
  /** The time after which an unanswered request is sent again. */
  readonly retryMs: number
  readonly clock: Clock
  readonly logger: Logger
}

const PROTOCOLS = ['raft', 'pbft', 'auto']
const SNAPSHOT_ENTRIES = 100_000
const CLUSTER_BYTES = 16

/** @throws RangeError */
export function settingsOf(options: GroupOptions): GroupSettings {
  const { cluster = 'dwcp', name = 'main', protocol = 'raft', operators = [], snapshotEntries = SNAPSHOT_ENTRIES } = options
  const { recoverFromCluster, clock = systemClock, logger = silentLogger } = options
  const { fanOut = CORE_DEFAULTS.fanOut, isGone = CORE_DEFAULTS.isGone, isHidden = CORE_DEFAULTS.isHidden } = options
  if (!PROTOCOLS.includes(protocol)) throw new RangeError(`protocol is "${protocol}": give ${PROTOCOLS.join(', ')}`)
  return {
    ...options,
    cluster,
    clusterBytes: createHash('sha256').update(cluster).digest().subarray(0, CLUSTER_BYTES),
    name,
    protocol,
    operators: operators.map(operatorKeyOf),
    recoverFromCluster,
    snapshotEntries,
    fanOut,
    isGone,
    isHidden,
    retryMs: options.electionTimeoutMs ?? 1000,
    clock,
    logger,
  }
}

/** @throws TypeError for anything but a list of strings. A single name would be read as one name for each letter. */
export function checkNames(what: string, names: readonly string[]): void {
  checkArray(what, names)
  for (const name of names) checkString(`each of ${what}`, name)
}

/** @throws TypeError, RangeError */
export function checkGroupOptions(options: GroupOptions): void {
  checkObject('options', options)
  const { clock, commandsPerSignature = 1, leaseDriftRatio = 0, logger, members, operators = [], storage } = options
  checkNames('members', members)
  checkNames('operators', operators)
  checkObject('transport', options.transport, 'send', 'receive', 'peers')
  if (storage !== 'memory') checkObject('storage', storage, 'log', 'logs')
  if (options.checkOf !== undefined) checkFunction('checkOf', options.checkOf)
  for (const name of ['isGone', 'isHidden'] as const) if (options[name] !== undefined) checkFunction(name, options[name])
  if (options.fanOut !== undefined) checkInteger('fanOut', options.fanOut, { min: 2, max: Infinity })
  if (options.learnerVersions !== undefined) checkObject('learnerVersions', options.learnerVersions, 'get')
  if (clock !== undefined) checkObject('clock', clock, 'monotonicMs', 'after')
  if (logger !== undefined) checkObject('logger', logger, 'warn')
  checkNumber('commandsPerSignature', commandsPerSignature, { min: 1, max: Infinity })
  checkNumber('leaseDriftRatio', leaseDriftRatio, { min: 0, max: 1 - Number.EPSILON })
  for (const name of ['cluster', 'name', 'recoverFromCluster'] as const) if (options[name] !== undefined) checkString(name, options[name])
  for (const name of ['electionTimeoutMs', 'heartbeatMs'] as const)
    if (options[name] !== undefined) checkPositive(name, options[name], { max: TIMER_MS_MAX })
  for (const name of ['appendBytes', 'appendsInFlight', 'entriesInFlight', 'snapshotEntries'] as const)
    if (options[name] !== undefined) checkPositive(name, options[name], { max: Infinity })
}
