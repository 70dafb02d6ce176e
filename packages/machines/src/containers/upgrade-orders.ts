import { rm } from 'node:fs/promises'
import { isDeepStrictEqual } from 'node:util'
import { isRecord, unlessAborted } from '@dwcp/base'
import { DwcpError, type HostedWorkload, type WorkloadImage } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import type { MachineDefinition } from '../qemu/definition.js'
import { planVolumes } from '../qemu/image-volumes.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import type { QemuProcess } from '../qemu/qemu-process.js'
import { asStored } from '../qemu/recorded-settings.js'
import { changeSettings, type ImageVersion, versionOf, withChange } from './image-settings.js'
import type { Image } from './read-image.js'
import { receiveImage, scratchOf } from './receive-image.js'
import { isSettled, type VersionWatch } from './version-watch.js'
import { askFor, HealthSchema, healthOf, installVersion, prepareRoot, requireRoots, type Versions } from './versions.js'

interface UpgradeParts {
  readonly id: string
  readonly files: MachineFiles
  readonly qemu: QemuProcess
  readonly versions: VersionWatch
  readonly definition: () => MachineDefinition
  readonly gate: (() => Promise<void> | undefined) | undefined
  /** Carries out work that no move and no other order may overlap. */
  readonly alone: (work: () => Promise<object>) => Promise<object>
  /** Begins a reboot, which the node completes. */
  readonly hold: () => Promise<unknown>
}

const Upgrade = v.object({
  image: v.custom<WorkloadImage>((image) => isRecord(image) && typeof image['stream'] === 'function'),
  command: v.nullish(v.array(v.pipe(v.string(), v.excludes('\0')))),
  env: v.optional(v.record(v.string(), v.string())),
  replacesEnv: v.optional(v.boolean()),
  label: v.optional(v.string()),
  health: HealthSchema,
})
const Revert = v.object({ dryRun: v.optional(v.boolean()) })
const Asked = v.object({ asked: v.object({ trial: v.optional(v.object({ id: v.string(), serial: v.optional(v.number()) })) }) })

const short = ({ id }: Pick<ImageVersion, 'id'>): string => id.slice(0, 12)

/**
 * The orders that change the version of a running machine. The first two write what is wanted to its disk, the node reboots it, and
 * `image-verdict` waits for the trial. QEMU runs on through all that, so a durable machine keeps its keepers.
 */
export function upgradeOrders(parts: UpgradeParts): NonNullable<HostedWorkload['orders']> {
  const { files, id, qemu, versions } = parts
  return {
    async 'upgrade-image'(args, signal) {
      const order = v.parse(Upgrade, args)
      return change(parts, async (now) => {
        requireRoots(now.settings, id, 'a new version')
        try {
          await upgrade(parts, now, { ...order, image: await receiveImage(order.image, scratchOf(files)) }, signal)
        } finally {
          await rm(scratchOf(files), { recursive: true, force: true })
        }
      })
    },
    async 'revert-image'(args) {
      const { dryRun } = v.parse(Revert, args)
      if (dryRun) return { id: formerOf(await versions.read(), id).id }
      return change(parts, async (now) => {
        const former = formerOf(now, id)
        // A version that has not passed is nothing to fall back to.
        await changeSettings(files, qemu, (all) => (isSettled(now) ? askFor(all, former, versionOf(all), all.health) : askFor(all, former)))
      })
    },
    async 'image-verdict'(args, signal) {
      const { trial } = v.parse(Asked, args).asked
      if (trial !== undefined) await awaitVerdict(parts, trial, signal)
      return {}
    },
  }
}

/** Lets `ask` change the settings. @returns the `trial` that follows, if there is one */
function change({ alone, hold, id, qemu, versions }: UpgradeParts, ask: (now: Versions) => Promise<void>): Promise<object> {
  return alone(async () => {
    // The QEMU of a guest that has arrived paused may not write to its disk yet.
    if ((await qemu.qmp.status()) !== 'running')
      throw machineError('ERR_MACHINE_STATE', `${id} stands still, so its version cannot change: resume or reboot it first`)
    const now = await versions.read()
    await ask(now).catch(async (error: unknown) => {
      await versions.read().catch(() => undefined)
      throw error
    })
    const next = await versions.read()
    // No move may come between this and the reboot.
    if (next.state === 'waiting') await hold()
    const { serial } = next.settings
    return isSettled(now) && serial === now.settings.serial ? {} : { trial: { id: next.settings.id, serial } }
  })
}

/** The machine may move during the trial. */
async function awaitVerdict(
  { gate, id, versions }: UpgradeParts,
  trial: Pick<Versions['settings'], 'id' | 'serial'>,
  signal: AbortSignal,
): Promise<void> {
  const verdict = await unlessAborted(signal, versions.settled())
  if (verdict === undefined || verdict.settings.serial !== trial.serial)
    throw machineError(
      'ERR_MACHINE_STATE',
      `${id} has moved, ended or been reverted during the trial of ${short(trial)}: "dwcp ps" shows its version`,
    )
  // A verdict that was told must outlive this host.
  await unlessAborted(signal, Promise.resolve(gate?.()))
  if (verdict.state === 'passed') return
  const back = `${id} boots ${short(verdict.good)} again, with its volumes as they are now. "dwcp logs ${id}" may say more`
  throw machineError('ERR_MACHINE_UNHEALTHY', `the image ${short(verdict.settings)} was rolled back, since ${verdict.reason}. ${back}`)
}

async function upgrade(
  parts: UpgradeParts,
  now: Versions,
  { command, env, health, image, label, replacesEnv }: Omit<v.InferOutput<typeof Upgrade>, 'image'> & { readonly image: Image },
  signal: AbortSignal,
): Promise<void> {
  const { files, id } = parts
  const newest = now.state === 'failed' ? now.good : now.settings
  const own = {
    command: command === undefined ? newest.command : (command ?? undefined),
    label: label ?? newest.label,
    settings: withChange({ ...now.settings, settings: newest.settings }, { settings: env, replace: replacesEnv }).settings,
  }
  if (isDeepStrictEqual(versionOf({ ...newest, ...own, id: image.id }), versionOf(newest))) return
  if (!isSettled(now)) {
    const advice =
      now.state === 'trial' ? `wait for that, or type "dwcp discard-upgrade ${id}"` : `if it is not booting, type "dwcp reboot ${id}"`
    throw new DwcpError('ERR_MACHINE_STATE', `${id} has yet to try the image ${short(newest)}: ${advice}`, { retryable: true })
  }
  const { volumes = [] } = now.settings
  const { mounts, volumes: wanted } = planVolumes(volumes, newest.mounts, [], Object.keys(image.config.Volumes))
  const added = wanted.find(({ name }, index) => name !== volumes[index]?.name)
  if (added !== undefined) {
    const advice = `stop it, and start it with the new image. To keep what it has written there, first start it with its present image and --volume ${added.name}:${added.path}`
    throw machineError(
      'ERR_MACHINE_DISKS',
      `the new image has a volume at ${added.path}, and ${id} cannot get a disk while it runs: ${advice}`,
    )
  }
  // The disks may have grown since the start.
  const definition = await asStored(parts.definition(), files)
  const prepared = await prepareRoot(image, now, definition, scratchOf(files))
  await installVersion(parts, prepared, { ...own, mounts, health: healthOf(health, definition), signal })
}

/** @throws `ERR_MACHINE_STATE` */
function formerOf({ settings, state }: Versions, id: string): ImageVersion {
  if (state !== 'failed' && settings.former !== undefined) return settings.former
  throw machineError('ERR_MACHINE_STATE', `${id} has no former version on its disks: upgrade it to the image that it should run`)
}
