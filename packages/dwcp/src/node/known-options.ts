// Warns of the options that a node would ignore, and of a runtime that it does not bear.
import { warnApplication, warnOfUnknown } from '@dwcp/base'
import type { Logger } from '@dwcp/interface'
import { MACHINE_KIND, PROGRAM_KIND } from '../kinds/kind-names.js'
import type { ImageSpec, Runnable } from '../kinds/run-spec.js'
import type { RunOptions } from '../scheduling/run-options.js'
import type { NodeOptions } from './node-options.js'

const OF_NODE = [
  'id dataDirectory listen peers join advertise relay capacity labels cluster mode carriers flags tls trust membership plaintext',
  'postQuantum encodingChoice sharedBaselines siblingBaselines baselineBytes baselineStoreBytes verifyBytesPerSecond stateBytes',
  'group rights control limits clock logger signal onDiskFull wasm machines libvirtSockets drivers',
  'allowFetch effects effectTimeoutMs maxOpenEffects maxStreamBytes streamTimeoutMs',
] as const
const OF_GROUP = [
  'members hasGrown protocol operators commandsPerSignature cluster recoverFromCluster successorOf name snapshotEntries ownership',
  'electionTimeoutMs heartbeatMs appendBytes appendsInFlight entriesInFlight leaseDriftRatio longestTimeouts',
] as const
const OF_WASM = [
  'maxMemoryBytes limitsOf maxModuleBytes maxClients maxRequestBytes maxReplyBytes maxMailboxBytes sliceMs tickMs stopTimeoutMs',
  'upgradeTimeoutMs sleepAfterMs sleepNoteOf dirtyTracking parkedMemoryBytes parkedMemoryMs record',
  'firstPartOf firstRequestOf hasOlderPeers logger onLog workerFile',
] as const
const OF_LIMITS = 'prepareTimeoutMs idleTimeoutMs partingTimeoutMs stallTimeoutMs maxArrivals maxFrameBytes queueBytes'
const OF_START = 'seed durable shards env on demand nodeLabels domain signal'
const OF_MACHINE = 'machine id useDisks diskImage memory cpus cpu disk disks ports allow firmware cloudInit'
const OF_IMAGE = 'image id useDisks health label replacesEnv ports allow command memory cpus cpu disk volumes replacesImage restart'

/** The names of all options of a node. */
export const NODE_OPTION_NAMES: readonly string[] = OF_NODE.flatMap((line) => line.split(' '))

export function warnOfNodeOptions(options: NodeOptions): void {
  const { group, limits, listen, logger, wasm } = options
  if ('deno' in process.versions) warnApplication(logger, {}, 'a node may hang or crash under Deno: run it with Node.js')
  warnOfUnknown('startNode', options, OF_NODE, logger)
  warnOfUnknown('"listen" of startNode', listen, ['host port addresses enroll'], logger)
  warnOfUnknown('"group" of startNode', group, OF_GROUP, logger)
  warnOfUnknown('"wasm" of startNode', wasm, OF_WASM, logger)
  warnOfUnknown('"limits" of startNode', limits, [OF_LIMITS], logger)
}

export function warnOfRunOptions(what: Runnable | ImageSpec, options: RunOptions, logger: Logger): void {
  const { durable } = options
  warnOfUnknown('run', options, ['id onBehalfOf', OF_START], logger)
  if (typeof durable === 'object')
    warnOfUnknown('"durable" of run', durable, ['replicas failoverAfterMs takeOverMs replayMs whenFewer logBytes'], logger)
  if (typeof what !== 'object' || what === null || ArrayBuffer.isView(what)) return
  if ('kind' in what) {
    // Only its own driver knows the fields of another kind.
    if (what.kind !== MACHINE_KIND && what.kind !== PROGRAM_KIND) return
  } else if ('machine' in what) warnOfUnknown('the machine of run', what, [OF_MACHINE, OF_START], logger)
  else warnOfUnknown('the image of run', what, [OF_IMAGE, OF_START], logger)
  for (const key of OF_START.split(' ').filter((one) => Reflect.get(what, one) !== undefined))
    warnApplication(logger, {}, `run ignores "${key}" in its first argument: give it in the second, as in run(what, { ${key} })`)
}
