// Refuses the options that the kinds of workloads would ignore.
import { refuseUnknown } from '@dwcp/base'
import { MACHINE_KIND, PROGRAM_KIND } from './kind-names.js'
import type { KindOptions } from './kinds.js'
import type { ImageSpec, Runnable } from './run-spec.js'

export const OF_KINDS = 'wasm machines allowBridge libvirtSockets drivers'
const OF_WASM = [
  'maxMemoryBytes limitsOf maxModuleBytes maxClients maxRequestBytes maxReplyBytes maxMailboxBytes sliceMs tickMs stopTimeoutMs',
  'upgradeTimeoutMs sleepAfterMs sleepNoteOf dirtyTracking parkedMemoryBytes parkedMemoryMs record',
  'firstPartOf firstRequestOf hasOlderPeers logger onLog workerFile',
] as const
export const OF_START = 'seed durable shards env on demand nodeLabels domain signal'
const OF_MACHINE = 'machine id useDisks expectedUid diskImage diskImages memory cpus cpu disk disks ports allow bridge firmware cloudInit'
const OF_IMAGE = 'image id useDisks health label replacesEnv ports allow command memory cpus cpu disk volumes replacesImage restart'

export function refuseUnknownOfKinds({ wasm }: KindOptions): void {
  refuseUnknown('"wasm" of startNode', wasm, OF_WASM)
}

/** Checks the first argument of `run`. */
export function refuseUnknownOfSpec(what: Runnable | ImageSpec): void {
  if (typeof what !== 'object' || what === null || ArrayBuffer.isView(what)) return
  if ('kind' in what) {
    // Only its own driver knows the fields of another kind.
    if (what.kind !== MACHINE_KIND && what.kind !== PROGRAM_KIND) return
  } else if ('machine' in what) refuseUnknown('the machine of run', what, [OF_MACHINE, OF_START])
  else refuseUnknown('the image of run', what, [OF_IMAGE, OF_START])
  const key = OF_START.split(' ').find((one) => Reflect.get(what, one) !== undefined)
  if (key !== undefined) throw new TypeError(`run takes "${key}" in its second argument, as in run(what, { ${key} }), and not in the first`)
}
