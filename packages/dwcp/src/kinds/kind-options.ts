// Warns of the options that the kinds of workloads would ignore.
import { warnApplication, warnOfUnknown } from '@dwcp/base'
import type { Logger } from '@dwcp/interface'
import { MACHINE_KIND, PROGRAM_KIND } from './kind-names.js'
import type { KindOptions } from './kinds.js'
import type { ImageSpec, Runnable } from './run-spec.js'

export const OF_KINDS = 'wasm machines libvirtSockets drivers'
const OF_WASM = [
  'maxMemoryBytes limitsOf maxModuleBytes maxClients maxRequestBytes maxReplyBytes maxMailboxBytes sliceMs tickMs stopTimeoutMs',
  'upgradeTimeoutMs sleepAfterMs sleepNoteOf dirtyTracking parkedMemoryBytes parkedMemoryMs record',
  'firstPartOf firstRequestOf hasOlderPeers logger onLog workerFile',
] as const
export const OF_START = 'seed durable shards env on demand nodeLabels domain signal'
const OF_MACHINE = 'machine id useDisks diskImage memory cpus cpu disk disks ports allow firmware cloudInit'
const OF_IMAGE = 'image id useDisks health label replacesEnv ports allow command memory cpus cpu disk volumes replacesImage restart'

export function warnOfKindOptions({ wasm }: KindOptions, logger: Logger | undefined): void {
  warnOfUnknown('"wasm" of startNode', wasm, OF_WASM, logger)
}

/** Checks the first argument of `run`. */
export function warnOfSpec(what: Runnable | ImageSpec, logger: Logger): void {
  if (typeof what !== 'object' || what === null || ArrayBuffer.isView(what)) return
  if ('kind' in what) {
    // Only its own driver knows the fields of another kind.
    if (what.kind !== MACHINE_KIND && what.kind !== PROGRAM_KIND) return
  } else if ('machine' in what) warnOfUnknown('the machine of run', what, [OF_MACHINE, OF_START], logger)
  else warnOfUnknown('the image of run', what, [OF_IMAGE, OF_START], logger)
  for (const key of OF_START.split(' ').filter((one) => Reflect.get(what, one) !== undefined))
    warnApplication(logger, {}, `run ignores "${key}" in its first argument: give it in the second, as in run(what, { ${key} })`)
}
