// Upgrades a class whose objects sleep. Its worker and its memory stay, so the pause does not grow with the number of objects.
import type { UpgradeReport } from '@dwcp/interface'
import { checkRun } from '../../driver/wasm-driver.js'
import { wasmError } from '../../errors.js'
import { planUpgrade, unrunWarnings } from '../../fields/earlier-releases.js'
import { hasUpgradedMethod } from '../../fields/upgraded-method.js'
import { cryptoWarnings } from '../../module/changed-crypto.js'
import { moduleTraits } from '../../module/class-module.js'
import type { NextBuild } from '../../shard/shard.js'
import { NO_WAY_BACK } from '../../shard/shard-upgrade.js'
import { encodeParts } from './checkpoint-format.js'
import type { Checkpointer } from './checkpointer.js'
import type { UpgradeOptions } from './durable-types.js'
import type { Instance, Runtime } from './instance.js'
import type { LocalDisk } from './local-disk.js'
import type { Revivals } from './revivals.js'

/** What a workload lends to such an upgrade. */
export interface InPlaceParts {
  readonly runtime: Runtime
  readonly disk: LocalDisk
  readonly checkpointer: Checkpointer
  readonly revivals: Revivals
  /** The workload's log, with the index of its end. */
  readonly log: { readonly index: number }
}

type NewBuild = UpgradeOptions & { readonly runtime: Runtime; readonly module: Uint8Array }

/** On how many objects a new build is tried, and for how long. Calls wait for that of an upgrade, and not for that of a dry run. */
const TRIALS = { upgrade: { objects: 16, ms: 50 }, dryRun: { objects: 1000, ms: 5000 } }

/** If it fails after the program was changed, the instance is retired. @throws `ERR_MIGRATION_UNSUPPORTED`, `ERR_WORKLOAD_TRAPPED` */
export async function upgradeInPlace(
  instance: Instance,
  options: InPlaceParts & UpgradeOptions & { module: Uint8Array },
): Promise<UpgradeReport> {
  const { checkpointer, disk, isRepeated, keepFormer, log, revivals } = options
  const given = await nextBuildOf(instance, options)
  // The state from before the first of these upgrades is found by the digest of the module.
  const next = { ...given, ...(isRepeated && { isRepeated, module: instance.module }) }
  const converts = hasUpgradedMethod(next.module)
  // What the report says of a conversion must not depend on the load of the host.
  const limits = converts ? { ...TRIALS.upgrade, ms: TRIALS.dryRun.ms } : TRIALS.upgrade
  const report = await trial(instance, next, { ...limits, ...options.runtime.limits })
  await checkpointer.take()
  if (!isRepeated) await keepFormer?.(encodeParts(disk.read(true)), log.index)
  // A checkpoint writes its own pages and those of the one before it. These two leave few of either for the pause.
  await checkpointer.take()
  await checkpointer.take()
  try {
    const wasRunning = await instance.thread.call('commitUpgrade', undefined)
    instance.replaceModule(next.module, next.maxMemoryBytes)
    await checkpointer.takeWithModule(instance)
    if (instance.failure !== null) await revivals.revive(instance, log.index, true)
    else if (wasRunning) await instance.thread.call('run', undefined)
    return report
  } catch (error) {
    instance.isRetired = true
    throw error
  }
}

/** Tries a build on the objects of a copy. */
export async function tryInPlace(copy: Instance, options: NewBuild): Promise<UpgradeReport> {
  const next = await nextBuildOf(copy, options)
  copy.watch()
  return trial(copy, next, { ...TRIALS.dryRun, ...options.runtime.limits })
}

/** An upgrade has as long as its dry run. A named object has no longer than when it is really carried, and cannot use up all the time. */
async function trial(
  instance: Instance,
  next: NextBuild,
  { objects, ms, stopTimeoutMs, upgradeTimeoutMs }: typeof TRIALS.upgrade & Runtime['limits'],
): Promise<UpgradeReport> {
  instance.limit = 'upgradeTimeoutMs'
  try {
    const limits = { objects, ms, objectMs: Math.min(stopTimeoutMs, upgradeTimeoutMs / 3) }
    const report = await instance.thread.call('prepareUpgrade', { next, limits })
    return {
      ...report,
      warnings: [...cryptoWarnings(instance.module, next.module), ...unrunWarnings(instance.module, next.module), ...report.warnings],
    }
  } finally {
    // The watch counts the time of the trial until the worker has answered its question, which it has before this one.
    await instance.thread.call('stats', undefined).catch(() => undefined)
    instance.limit = 'stopTimeoutMs'
  }
}

async function nextBuildOf(instance: Instance, options: NewBuild): Promise<NextBuild> {
  const { id } = instance.workload
  const { module, maxMemoryBytes } = checkRun({ id, module: options.module }, options.runtime)
  if (!moduleTraits(module).sleeps) throw wasmError('ERR_MIGRATION_UNSUPPORTED', NO_WAY_BACK)
  planUpgrade(instance, module, options)
  return { module, maxMemoryBytes, firstPart: await options.runtime.firstPartOf?.(id, module) }
}
