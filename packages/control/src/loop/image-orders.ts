import { isDeepStrictEqual } from 'node:util'
import { LinkedAbort, messageOf, withoutUndefined } from '@dwcp/base'
import type { RunOptions } from '@dwcp/core'
import { DwcpError, isDwcpError, type WorkloadImage } from '@dwcp/interface'
import { controlError } from '../errors.js'
import type { Declared } from '../plan/declared.js'
import { releaseTakenBack } from '../plan/outcome.js'
import type { Action } from '../plan/plan-types.js'
import { parseSpec } from '../specs/check-specs.js'
import { healthRulesOf } from '../specs/health.js'
import { machineOptionsOf, programIn, UNKNOWN_VERSION, withoutDeletions } from '../specs/image-specs.js'
import type { WorkloadSpec } from '../specs/spec.js'
import { fileOf, obtainImage } from '../store/image-copies.js'
import type { Parts } from './parts.js'

interface ImageOrder extends Action {
  readonly workload: Declared
  readonly epoch: number | undefined
  /** How its machine is started. */
  readonly options: RunOptions & { readonly signal: AbortSignal }
  /** Calls an operation for its workload. */
  readonly call: (operation: string, args?: object) => Promise<unknown>
}

/** A revision of a spec with an image. */
interface Version {
  readonly label: string
  readonly image: string
  readonly spec: WorkloadSpec
}

/** How long an order waits until the fleet shows its result, so that the next plan does not repeat it. */
const NEWS_MS = 30_000

/** Starts the machine of an image with the version that its memo names. */
export async function startImage(parts: Parts, order: ImageOrder): Promise<void> {
  const { call, keepsProgram, memo, options, workload } = order
  const version = keepsProgram ? undefined : versionNamed(parts, workload, memo?.version)
  // Disks that exist boot without an image. If they have another version, an upgrade follows.
  const unlessDisks = (error: unknown): Promise<boolean> =>
    parts.node.fleet.off().some(({ id }) => id === workload.name) ? Promise.resolve(false) : Promise.reject(error)
  if (version === undefined || !(await obtainImage(parts, version.image, options.signal).then(() => true, unlessDisks)))
    return void (await call('start'))
  await parts.node.images.read(fileOf(version.image), (image) => run(parts, order, version, image))
}

/** Gives a machine that runs the version of its spec, or takes that back. Only other options than it has make it stop for that. */
export async function upgradeImage(parts: Parts, order: ImageOrder): Promise<void> {
  const { call, memo, options, workload } = order
  const { signal } = options
  const back = releaseTakenBack(order)
  const version = versionNamed(parts, workload, back?.from ?? workload.program)
  if (version === undefined) throw controlError('ERR_CONTROL_PROGRAM', 'no revision has its former version: apply a spec with that image')
  const { label, spec } = version
  await obtainImage(parts, version.image, signal)
  const running = versionNamed(parts, workload, labelOf(parts, workload.name) ?? memo?.release?.from)
  const { startMs, watchMsMax } = healthRulesOf(spec)
  const health = back === undefined && watchMsMax > 0 && withoutUndefined({ port: spec.health?.port, deadlineMs: startMs })
  const inPlace = {
    digest: fileOf(version.image),
    epoch: order.epoch,
    command: spec.command ?? null,
    env: spec.env ?? {},
    replacesEnv: true,
    label,
    health,
  }
  await parts.node.images.read(fileOf(version.image), async (image) => {
    const isSameMachine = running !== undefined && isDeepStrictEqual(machineOptionsOf(running.spec), machineOptionsOf(spec))
    if (isSameMachine && (await call('upgrade-image', inPlace).then(() => true, unlessForDisks))) return
    // A start that its node would refuse must not cost a healthy machine its boot.
    await call('stop', { isDeclared: true, ...(back === undefined && withoutUndefined({ allow: spec.allow })) })
    await parts.node.ownership.current(workload.name)
    await run(parts, order, version, image)
  })
  using late = new LinkedAbort(signal).abortAfter(parts.store.clock, NEWS_MS, () => undefined)
  const news = async (): Promise<void> => {
    for await (const _ of parts.node.fleet.changes({ signal: late.signal })) if (labelOf(parts, workload.name) === label) return
  }
  if (labelOf(parts, workload.name) !== label) await news().catch(() => undefined)
}

/** A machine gets the disk for a new volume only at a start. One that is paused or has moved meanwhile is asked again later. */
function unlessForDisks(error: unknown): Promise<boolean> {
  if (isDwcpError(error, 'ERR_MACHINE_DISKS')) return Promise.resolve(false)
  const isPassing = isDwcpError(error, 'ERR_MACHINE_STATE')
  return Promise.reject(isPassing ? new DwcpError('ERR_MACHINE_STATE', messageOf(error), { cause: error, retryable: true }) : error)
}

/** The loop judges this start itself, since the guest could go back to the former image, but not to the former options. */
async function run({ node }: Parts, order: ImageOrder, { label, spec }: Version, image: WorkloadImage): Promise<void> {
  const { memo, options, workload } = order
  const former = label !== workload.program && withoutDeletions(spec)
  // A machine that was made by hand may have its data outside of volumes.
  const replacesImage = (memo?.release?.from ?? UNKNOWN_VERSION) !== UNKNOWN_VERSION
  const what = { image, ...machineOptionsOf(spec), ...withoutUndefined({ command: spec.command }), ...former, label }
  await node.run({ ...what, replacesImage, replacesEnv: true, health: false }, { ...options, env: spec.env ?? {} })
}

const labelOf = ({ node }: Parts, name: string): string | undefined => node.fleet.workloads().find(({ id }) => id === name)?.image?.label

function versionNamed({ contents }: Parts, workload: Declared, label = ''): Version | undefined {
  const { spec } = parseSpec(contents.revisions(workload.spec).findLast((one) => programIn(one.spec) === label)?.spec)
  return spec?.kind === 'workload' && typeof spec.image === 'string' ? { label, image: spec.image, spec } : undefined
}
