import { codeOf } from '@dwcp/base'
import { checkRun } from '../wasm/driver/wasm-driver.js'
import { wasmError } from '../wasm/errors.js'
import { checkFunction } from '../wasm/module/module-check.js'
import { readModule } from '../wasm/module/module-layout.js'
import type { Profile } from './durable-settings.js'
import { Instance, type Runtime } from './instance.js'

/**
 * Loads a new program and hands it the state of `former`. That runs on while the new one is compiled, and is then retired, even if the
 * handover fails.
 *
 * @throws `ERR_MIGRATION_UNSUPPORTED`, `ERR_WORKLOAD_TRAPPED`
 */
export async function successorOf(
  former: Instance,
  options: { readonly runtime: Runtime; readonly profile: Profile; readonly module: Uint8Array },
): Promise<Instance> {
  const { runtime, profile } = options
  const { id } = former.workload
  const { module, maxMemoryBytes } = checkRun({ id, module: options.module }, runtime.limits)
  checkExport('running', former.module, 'leave')
  checkExport('new', module, 'enter')
  const next = new Instance(runtime, { id, profile, module, maxMemoryBytes })
  try {
    await next.load({ seed: 0, restoring: false, memoryBytes: 0 })
    next.watch()
    former.isRetired = true
    const left = await former.thread.call('leave', undefined)
    await next.thread.call('enter', left)
    await next.thread.call('record', { failure: null, refused: left.refused })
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

function checkExport(which: string, module: Uint8Array, name: string): void {
  try {
    checkFunction(readModule(module), name, '->', true)
  } catch (cause) {
    const message = `an upgrade needs the ${which} program to export a function ${name} without parameters or results`
    throw wasmError('ERR_MIGRATION_UNSUPPORTED', message, {}, cause)
  }
}
