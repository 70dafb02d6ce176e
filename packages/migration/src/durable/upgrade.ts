import { codeOf, sleep } from '@dwcp/base'
import { systemClock } from '@dwcp/interface'
import { checkRun } from '../wasm/driver/wasm-driver.js'
import { wasmError } from '../wasm/errors.js'
import { checkFunction } from '../wasm/module/module-check.js'
import { readModule } from '../wasm/module/module-layout.js'
import type { Profile } from './durable-settings.js'
import { Instance, type Runtime } from './instance.js'

interface UpgradeOptions {
  readonly runtime: Runtime
  readonly profile: Profile
  readonly module: Uint8Array
  readonly signal: AbortSignal
  /** Keeps new calls from the running program until the upgrade is over. */
  holdBack(): void
}

const BUSY_RETRY_MS = 5

/**
 * Loads a new program and hands it the state of `former`. That runs on while the new one is compiled and until it has nothing under way.
 * It is then retired, even if the handover fails.
 *
 * @throws `ERR_MIGRATION_UNSUPPORTED`, `ERR_WORKLOAD_BUSY`, `ERR_WORKLOAD_TRAPPED`
 */
export async function successorOf(former: Instance, options: UpgradeOptions): Promise<Instance> {
  const { runtime, profile } = options
  const { id } = former.workload
  const { module, maxMemoryBytes } = checkRun({ id, module: options.module }, runtime)
  checkExport('running', former.module, 'leave')
  checkExport('new', module, 'enter')
  const next = new Instance(runtime, { id, profile, module, maxMemoryBytes })
  try {
    await next.load({ seed: 0, restoring: false, memoryBytes: 0 })
    next.watch()
    await stopWhenIdle(former, options)
    former.isRetired = true
    former.limit = next.limit = 'upgradeTimeoutMs'
    const left = await former.thread.call('leave', undefined)
    await next.thread.call('enter', left)
    await next.thread.call('record', { failure: null, refused: left.refused })
    next.limit = 'stopTimeoutMs'
    return next
  } catch (error) {
    // If a worker was ended because it did not return, that is the better explanation.
    const end =
      codeOf(error) === 'ERR_WORKLOAD_CRASHED'
        ? await Promise.race([former.thread.ended, next.thread.ended, Promise.resolve(undefined)])
        : undefined
    await next.close()
    throw end?.kind === 'failed' ? end.error : error
  }
}

async function stopWhenIdle({ thread, workload }: Instance, options: UpgradeOptions): Promise<void> {
  const { stopTimeoutMs } = options.runtime.limits
  const untilMs = performance.now() + stopTimeoutMs
  // Repeats until nothing is under way, or the time is up.
  for (let busy; (busy = await thread.call('stopUnlessBusy', undefined)) !== 0; ) {
    if (performance.now() >= untilMs) {
      const message = `"${workload.id}" still has ${busy} calls and effects under way after ${stopTimeoutMs} ms (stopTimeoutMs), which an upgrade would cut off; try again when they have ended`
      throw wasmError('ERR_WORKLOAD_BUSY', message, { busy })
    }
    options.holdBack()
    await sleep(systemClock, BUSY_RETRY_MS, options.signal)
  }
}

function checkExport(which: string, module: Uint8Array, name: string): void {
  try {
    checkFunction(readModule(module), name, '->', true)
  } catch (cause) {
    const message = `an upgrade needs the ${which} program to export a function ${name} without parameters or results`
    throw wasmError('ERR_MIGRATION_UNSUPPORTED', message, {}, cause)
  }
}
