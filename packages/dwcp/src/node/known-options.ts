// Refuses the options that a node would ignore, and warns of a JavaScript runtime that it does not support.
import { refuseUnknown, warnApplication } from '@dwcp/base'
import { OF_KINDS, OF_START, refuseUnknownOfKinds, refuseUnknownOfSpec } from '../kinds/kind-options.js'
import type { ImageSpec, Runnable } from '../kinds/run-spec.js'
import type { RunOptions } from '../scheduling/run-options.js'
import type { NodeOptions } from './node-options.js'

const OF_NODE = [
  'id dataDirectory listen peers join advertise relay capacity labels cluster mode carriers flags tls trust membership plaintext',
  'postQuantum encodingChoice sharedBaselines baselineBytes baselineStoreBytes verifyBytesPerSecond stateBytes',
  'group rights control limits clock logger signal onDiskFull',
  OF_KINDS,
  'allowFetch effects effectTimeoutMs maxOpenEffects maxStreamBytes streamTimeoutMs',
] as const
const OF_GROUP = [
  'members hasGrown protocol operators commandsPerSignature cluster recoverFromCluster name snapshotEntries ownership',
  'electionTimeoutMs heartbeatMs appendBytes appendsInFlight entriesInFlight leaseDriftRatio longestTimeouts fanOut',
] as const
const OF_LIMITS = [
  'prepareTimeoutMs idleTimeoutMs partingTimeoutMs stallTimeoutMs maxArrivals maxFrameBytes queueBytes',
  'maxStandbys standbyMs standbySpareBytes',
] as const

/** The names of all options of a node. */
export const NODE_OPTION_NAMES: readonly string[] = OF_NODE.flatMap((line) => line.split(' '))

export function refuseUnknownOfNode(options: NodeOptions): void {
  const { group, limits, listen, logger } = options
  if ('deno' in process.versions) warnApplication(logger, {}, 'a node may hang or crash under Deno: run it with Node.js')
  refuseUnknown('startNode', options, OF_NODE)
  refuseUnknown('"listen" of startNode', listen, ['host port addresses enroll'])
  refuseUnknown('"group" of startNode', group, OF_GROUP)
  refuseUnknownOfKinds(options)
  refuseUnknown('"limits" of startNode', limits, OF_LIMITS)
}

export function refuseUnknownOfRun(what: Runnable | ImageSpec, options: RunOptions): void {
  const { durable } = options
  refuseUnknown('run', options, ['id onBehalfOf', OF_START])
  if (typeof durable === 'object')
    refuseUnknown('"durable" of run', durable, ['replicas failoverAfterMs takeOverMs replayMs whenFewer logBytes'])
  refuseUnknownOfSpec(what)
}
