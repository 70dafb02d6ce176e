// Warns of the options that a node would ignore, and of a runtime that it does not bear.
import { warnApplication, warnOfUnknown } from '@dwcp/base'
import type { Logger } from '@dwcp/interface'
import { OF_KINDS, OF_START, warnOfKindOptions, warnOfSpec } from '../kinds/kind-options.js'
import type { ImageSpec, Runnable } from '../kinds/run-spec.js'
import type { RunOptions } from '../scheduling/run-options.js'
import type { NodeOptions } from './node-options.js'

const OF_NODE = [
  'id dataDirectory listen peers join advertise relay capacity labels cluster mode carriers flags tls trust membership plaintext',
  'postQuantum encodingChoice sharedBaselines siblingBaselines baselineBytes baselineStoreBytes verifyBytesPerSecond stateBytes',
  'group rights control limits clock logger signal onDiskFull',
  OF_KINDS,
  'allowFetch effects effectTimeoutMs maxOpenEffects maxStreamBytes streamTimeoutMs',
] as const
const OF_GROUP = [
  'members hasGrown protocol operators commandsPerSignature cluster recoverFromCluster successorOf name snapshotEntries ownership',
  'electionTimeoutMs heartbeatMs appendBytes appendsInFlight entriesInFlight leaseDriftRatio longestTimeouts',
] as const
const OF_LIMITS = 'prepareTimeoutMs idleTimeoutMs partingTimeoutMs stallTimeoutMs maxArrivals maxFrameBytes queueBytes'

/** The names of all options of a node. */
export const NODE_OPTION_NAMES: readonly string[] = OF_NODE.flatMap((line) => line.split(' '))

export function warnOfNodeOptions(options: NodeOptions): void {
  const { group, limits, listen, logger } = options
  if ('deno' in process.versions) warnApplication(logger, {}, 'a node may hang or crash under Deno: run it with Node.js')
  warnOfUnknown('startNode', options, OF_NODE, logger)
  warnOfUnknown('"listen" of startNode', listen, ['host port addresses enroll'], logger)
  warnOfUnknown('"group" of startNode', group, OF_GROUP, logger)
  warnOfKindOptions(options, logger)
  warnOfUnknown('"limits" of startNode', limits, [OF_LIMITS], logger)
}

export function warnOfRunOptions(what: Runnable | ImageSpec, options: RunOptions, logger: Logger): void {
  const { durable } = options
  warnOfUnknown('run', options, ['id onBehalfOf', OF_START], logger)
  if (typeof durable === 'object')
    warnOfUnknown('"durable" of run', durable, ['replicas failoverAfterMs takeOverMs replayMs whenFewer logBytes'], logger)
  warnOfSpec(what, logger)
}
