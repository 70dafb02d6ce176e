import { codeOf, sleep } from '@dwcp/base'
import { type DwcpError, systemClock, type UpgradeReport } from '@dwcp/interface'
import { checkRun } from '../wasm/driver/wasm-driver.js'
import { wasmError } from '../wasm/errors.js'
import { drainNotice } from '../wasm/module/class-module.js'
import { checkFunction } from '../wasm/module/module-check.js'
import { readModule } from '../wasm/module/module-layout.js'
import type { Profile } from './durable-settings.js'
import { Instance, type Runtime } from './instance.js'
import { readEntered } from './upgrade-report.js'

interface UpgradeOptions {
  readonly runtime: Runtime
  readonly profile: Profile
  readonly module: Uint8Array
  readonly signal: AbortSignal
  /** Keeps new calls from the running program until the upgrade is over. */
  holdBack(): void
  /** The workload's log, with the index of its end. */
  readonly log: { readonly index: number }
}

/** A new program that has taken over. */
export interface Successor {
  readonly next: Instance
  /** Only a class gives one, and not one that an older version has built. */
  readonly report: UpgradeReport | undefined
}

const BUSY_RETRY_MS = 5
/** How often a class is told that the upgrade still waits. It forgets that after a second. */
const NOTICE_EVERY_MS = 200
const DRAIN_CLIENT = '!drain'
/** The first byte of the answer of a class that has understood the notice: `J`. */
const UNDERSTOOD_BYTE = 0x4a

/**
 * Loads a new program and hands it the state of `former`. That runs on while the new one is compiled and until it has nothing under way.
 * It is then retired, even if the handover fails.
 *
 * @throws `ERR_MIGRATION_UNSUPPORTED`, `ERR_WORKLOAD_BUSY`, `ERR_WORKLOAD_TRAPPED`
 */
export async function successorOf(former: Instance, options: UpgradeOptions): Promise<Successor> {
  const { runtime, profile } = options
  const { id } = former.workload
  const { module, maxMemoryBytes } = checkRun({ id, module: options.module }, runtime)
  checkExport('running', former.module, 'leave')
  checkExport('new', module, 'enter')
  const next = new Instance(runtime, { id, profile, module, maxMemoryBytes })
  try {
    await next.load({ seed: 0, restoring: false, memoryBytes: 0 })
    next.watch()
    const busy = await stopWhenIdle(former, options)
    former.isRetired = true
    former.limit = next.limit = 'upgradeTimeoutMs'
    const left = await former.thread.call('leave', undefined)
    const { report, obstacles = [] } = readEntered(await next.thread.call('enter', left)) ?? {}
    if (obstacles.length > 0) {
      const names = obstacles.map((method) => `'${method}'`).join(', ')
      throw stillBusy(former, busy, options, `, or let the new class allow that with \`static interruptible = [${names}]\``)
    }
    await next.thread.call('record', { failure: null, refused: left.refused })
    next.limit = 'stopTimeoutMs'
    return { next, report }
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

/**
 * Stops the program when it has nothing under way. A class is asked to begin no more work: it pauses its intervals, and after half of the
 * time it keeps new effects for its successor. When the time is up it is stopped anyway, and the successor says what may be cut off.
 *
 * @returns how much is still under way.
 */
async function stopWhenIdle(former: Instance, options: UpgradeOptions): Promise<number> {
  const { stopTimeoutMs } = options.runtime.limits
  const startMs = performance.now()
  const notice = { isOpen: false, isUnderstood: false, atMs: Number.NEGATIVE_INFINITY }
  // Repeats until nothing is under way, or the time is up.
  for (;;) {
    const waitedMs = performance.now() - startMs
    const isLate = waitedMs >= stopTimeoutMs
    const busy = await former.thread.call('stopUnlessBusy', isLate && notice.isUnderstood)
    if (busy === 0 || (isLate && notice.isUnderstood)) return busy
    if (isLate) throw stillBusy(former, busy, options)
    options.holdBack()
    const isDue = waitedMs - notice.atMs >= Math.min(NOTICE_EVERY_MS, stopTimeoutMs / 10)
    if (former.suspect !== undefined && isDue && !notice.isOpen) {
      // Each answer makes a record, so the log's end is above the sequences of all former notices.
      Object.assign(notice, { isOpen: true, atMs: waitedMs })
      const request = { client: DRAIN_CLIENT, sequence: options.log.index, payload: drainNotice(waitedMs < stopTimeoutMs / 2 ? 1 : 2) }
      void former.thread
        .request(request)
        .then(([first]) => (notice.isUnderstood = first === UNDERSTOOD_BYTE))
        // A class that has failed takes no notice, and is upgraded as it is.
        .catch(() => undefined)
        .finally(() => (notice.isOpen = false))
    }
    await sleep(systemClock, BUSY_RETRY_MS, options.signal)
  }
}

function stillBusy({ workload }: Instance, busy: number, { runtime }: UpgradeOptions, remedy = ''): DwcpError {
  const what = `"${workload.id}" still has ${busy} calls and effects under way after ${runtime.limits.stopTimeoutMs} ms (stopTimeoutMs)`
  return wasmError('ERR_WORKLOAD_BUSY', `${what}, which an upgrade would cut off; try again when they have ended${remedy}`, { busy })
}

function checkExport(which: string, module: Uint8Array, name: string): void {
  try {
    checkFunction(readModule(module), name, '->', true)
  } catch (cause) {
    const message = `an upgrade needs the ${which} program to export a function ${name} without parameters or results`
    throw wasmError('ERR_MIGRATION_UNSUPPORTED', message, {}, cause)
  }
}
