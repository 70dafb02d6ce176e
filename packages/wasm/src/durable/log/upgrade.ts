import { ByteWriter, codeOf, sleep } from '@dwcp/base'
import { type DwcpError, systemClock, type UpgradeReport } from '@dwcp/interface'
import { checkRun } from '../../driver/wasm-driver.js'
import { wasmError } from '../../errors.js'
import { planUpgrade, profileAfter, unrunWarnings } from '../../fields/earlier-releases.js'
import { hasUpgradedMethod } from '../../fields/upgraded-method.js'
import { cryptoWarnings } from '../../module/changed-crypto.js'
import type { MigrationPlan } from '../../module/class-migrations.js'
import { drainNotice, importsEnv, moduleTraits } from '../../module/class-module.js'
import { checkFunction } from '../../module/module-check.js'
import { readModule } from '../../module/module-layout.js'
import { surveyFor } from '../../quickjs/changed-variables.js'
import type { LeftState } from '../../worker/worker-protocol.js'
import { encodeParts } from './checkpoint-format.js'
import type { Profile } from './durable-settings.js'
import type { UpgradeOptions } from './durable-types.js'
import { Instance } from './instance.js'
import { type InPlaceParts, tryInPlace, upgradeInPlace } from './upgrade-in-place.js'
import { readEntered } from './upgrade-report.js'

/** What a workload lends to whatever replaces its program. */
export interface Change extends InPlaceParts {
  readonly profile: Profile
  readonly epoch: number
  readonly signal: AbortSignal
  /** Keeps new calls from the running program until the upgrade is over. Those of classes pass if their chains began by this time. */
  holdBack(chainMs: number): void
}

type NewProgram = Pick<Change, 'profile' | 'runtime'> & UpgradeOptions & { readonly module: Uint8Array }

/** What the two programs get beside the state. */
interface Handover {
  readonly firstPart: Uint8Array | undefined
  readonly plan: MigrationPlan
}

/** A new program that has taken over. A class that sleeps has done so in its former instance, and has its checkpoint. */
export interface Successor {
  readonly next: Instance
  /** Only a class gives one, and not one that an older version has built. */
  readonly report: UpgradeReport | undefined
}

const BUSY_RETRY_MS = 5
/** How often a class is told that the upgrade still waits. It forgets that after a second. */
const NOTICE_EVERY_MS = 200
const PRESENT_SETTINGS =
  'the objects have shared a heap, so upgraded gets the settings of the time when each is carried; keep them until all are'
const DRAIN_CLIENT = '!drain'
/** The first byte of the answer of a class that has understood the notice: `J`. */
const UNDERSTOOD_BYTE = 0x4a

/**
 * Loads a new program and hands it the state of `former`. That runs on while the new one is compiled and until it has nothing under way.
 * It is then retired, even if the handover fails.
 *
 * @throws `ERR_MIGRATION_UNSUPPORTED`, `ERR_WORKLOAD_BUSY`, `ERR_WORKLOAD_TRAPPED`, `ERR_WORKLOAD_VERSION`
 */
export async function successorOf(former: Instance, options: Change & NewProgram): Promise<Successor> {
  if (moduleTraits(former.module).sleeps) return { next: former, report: await upgradeInPlace(former, options) }
  return withNew(former, options, async (next, handover) => {
    const busy = await stopWhenIdle(former, options)
    former.isRetired = true
    former.limit = 'upgradeTimeoutMs'
    if (canRewind(former)) await options.keepFormer?.(encodeParts(former.checkpoint(options.epoch)), options.log.index)
    const { refused, report, obstacles: working } = await carry(former, next, handover)
    const obstacles = working.filter((method) => method !== options.interruptible)
    if (obstacles.length > 0) throw stillBusy(former, busy, options, `, or let the new class allow that with ${allowing(obstacles)}`)
    await next.thread.call('record', { failure: null, refused })
    next.limit = 'stopTimeoutMs'
    return { next, report }
  })
}

/** Hands the state of a copy to a new program, and closes both. The copy has no node, so what it has under way cannot be waited for. */
export async function tryUpgrade(copy: Instance, options: NewProgram): Promise<UpgradeReport | undefined> {
  try {
    if (moduleTraits(copy.module).sleeps) return await tryInPlace(copy, options)
    return await withNew(copy, options, async (next, handover) => {
      copy.watch()
      const busy = await copy.thread.call('stopUnlessBusy', true)
      // Only the classes that can be rewound can leave in the middle of their work.
      if (busy > 0 && !hasExport(copy.module, 'rewind'))
        throw wasmError('ERR_WORKLOAD_BUSY', `"${copy.workload.id}" has ${busy} calls and effects under way; try again`, { busy })
      const { report, obstacles } = await carry(copy, next, handover)
      await next.close()
      const waits = `${busy} calls and effects were under way; an upgrade first waits up to ${options.runtime.limits.stopTimeoutMs} ms for them`
      const fails = obstacles.length === 0 ? '' : `, and then fails without ${allowing(obstacles)}`
      return report && busy > 0 ? { ...report, warnings: [...report.warnings, waits + fails] } : report
    })
  } finally {
    await copy.close()
  }
}

async function carry(
  former: Instance,
  next: Instance,
  { firstPart, plan }: Handover,
): Promise<Pick<LeftState, 'refused'> & Pick<Successor, 'report'> & { readonly obstacles: readonly string[] }> {
  former.limit = next.limit = 'upgradeTimeoutMs'
  const left = await former.thread.call('leave', [plan.orders, surveyFor(former.module, next.module)])
  const parts = firstPart ? new ByteWriter().varint(firstPart.length).raw(firstPart).raw(left.parts).finish() : left.parts
  const { report, obstacles = [] } = readEntered(await next.thread.call('enter', { ...left, parts })) ?? {}
  const isLate = moduleTraits(next.module).sleeps && importsEnv(next.module) && hasUpgradedMethod(next.module)
  const warnings = [
    ...cryptoWarnings(former.module, next.module),
    ...unrunWarnings(former.module, next.module),
    ...(report?.warnings ?? []),
    ...(isLate ? [PRESENT_SETTINGS] : []),
  ]
  return { refused: left.refused, report: report && { ...report, ...plan.report, warnings }, obstacles }
}

const allowing = (methods: readonly string[]): string => `\`static interruptible = [${methods.map((method) => `'${method}'`).join(', ')}]\``

/** Only a class numbers effects and events, and so has to know that it was rewound. */
const canRewind = ({ module, currentWork }: Instance): boolean => currentWork === undefined || hasExport(module, 'rewind')

const hasExport = (module: Uint8Array, name: string): boolean => readModule(module, { skipsCode: true }).exports.has(name)

/** Loads the new program for `use`, and closes it if that fails. */
async function withNew<Result>(
  former: Instance,
  options: NewProgram,
  use: (next: Instance, handover: Handover) => Promise<Result>,
): Promise<Result> {
  const { runtime, profile } = options
  const { id } = former.workload
  const { module, maxMemoryBytes } = checkRun({ id, module: options.module }, runtime)
  checkExport('running', former.module, 'leave')
  checkExport('new', module, 'enter')
  const plan = planUpgrade(former, module, options)
  const firstPart = await runtime.firstPartOf?.(id, module)
  const next = new Instance(runtime, { id, profile: profileAfter(profile, former.module), module, maxMemoryBytes })
  try {
    await next.load({ seed: 0, restoring: false, memoryBytes: 0 })
    next.watch()
    return await use(next, { firstPart, plan })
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
async function stopWhenIdle(former: Instance, options: Change): Promise<number> {
  const { stopTimeoutMs } = options.runtime.limits
  const startMs = performance.now()
  const notice = { isOpen: false, isUnderstood: false, atMs: Number.NEGATIVE_INFINITY }
  // Until the class knows of the upgrade, its own calls look like any others.
  let chainMs = Number.POSITIVE_INFINITY
  // Repeats until nothing is under way, or the time is up.
  for (;;) {
    const waitedMs = performance.now() - startMs
    const isLate = waitedMs >= stopTimeoutMs
    const busy = await former.thread.call('stopUnlessBusy', isLate && notice.isUnderstood)
    if (busy === 0 || (isLate && notice.isUnderstood)) return busy
    if (isLate) throw stillBusy(former, busy, options)
    if (notice.isUnderstood && !Number.isFinite(chainMs)) chainMs = (await former.thread.call('stats', undefined)).nowMs
    options.holdBack(chainMs)
    const isDue = waitedMs - notice.atMs >= Math.min(NOTICE_EVERY_MS, stopTimeoutMs / 10)
    if (former.currentWork !== undefined && isDue && !notice.isOpen) {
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

function stillBusy({ workload }: Instance, busy: number, { runtime }: Change, remedy = ''): DwcpError {
  const what = `"${workload.id}" still has ${busy} calls and effects under way after ${runtime.limits.stopTimeoutMs} ms (stopTimeoutMs)`
  return wasmError('ERR_WORKLOAD_BUSY', `${what}, which an upgrade would cut off; try again when they have ended${remedy}`, { busy })
}

function checkExport(which: string, module: Uint8Array, name: string): void {
  try {
    checkFunction(readModule(module, { skipsCode: true }), name, '->', true)
  } catch (cause) {
    const message = `an upgrade needs the ${which} program to export a function ${name} without parameters or results`
    throw wasmError('ERR_MIGRATION_UNSUPPORTED', message, {}, cause)
  }
}
