// Which version of its image a machine runs, and how that changes. The node writes the settings, which ask for a version and name the one
// to fall back to. The guest writes its verdict. Each is one sector that decides, and a root is written only while neither leads to it.
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import * as v from 'valibot'
import { DiskRoom } from '../disks/disk-room.js'
import { machineError } from '../errors.js'
import { parsePort } from '../network/addresses.js'
import type { MachineDefinition } from '../qemu/definition.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import type { QemuProcess } from '../qemu/qemu-process.js'
import { partitionTable, SECTOR_BYTES } from './boot-loader.js'
import { readDisk, writeDisk, zeroDisk } from './disk-access.js'
import { STAMP_OFFSET } from './env-stamp.js'
import { VERDICT_OFFSET } from './guest-trial.js'
import { STEP_BYTES, writeLayers } from './image-disk.js'
import { changeSettings, type Health, type ImageSettings, type ImageVersion, readSettings, versionOf, writesOf } from './image-settings.js'
import type { Image } from './read-image.js'

/** What the disk says of a machine's versions. */
export interface Versions {
  /** They are the version that was last asked for. */
  readonly settings: ImageSettings
  /** How that one has fared. It is `waiting` until the guest has booted with these settings. */
  readonly state: 'waiting' | 'trial' | 'passed' | 'failed'
  readonly reason: string
  /** The version that has passed last. */
  readonly good: ImageVersion
  /** Whether a setting or a secret has changed since the guest's boot. */
  readonly hasNewEnv: boolean
}

/** A version whose layers are in a raw file, at the offsets that they get on their root. */
export interface PreparedRoot extends Pick<ImageVersion, 'id' | 'config' | 'layers' | 'packed'> {
  readonly root: number
  readonly path: string
  readonly sizeBytes: number
}

/** The options of a health gate, as a user gives them. */
export type HealthOptions = false | { readonly port?: number | undefined; readonly healthyMs: number; readonly deadlineMs: number }

/** The guest stands still while QEMU writes a piece. */
const PIECE_BYTES = 16 << 20
const Duration = v.pipe(v.number(), v.minValue(0), v.maxValue(86_400_000))
/** The defaults are those of Nomad's `min_healthy_time` and `healthy_deadline`. */
export const HealthSchema: v.GenericSchema<unknown, HealthOptions> = v.optional(
  v.union([
    v.literal(false),
    v.strictObject({
      port: v.optional(v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(65_535))),
      healthyMs: v.optional(Duration, 10_000),
      deadlineMs: v.optional(Duration, 300_000),
    }),
  ]),
  {},
)

export function healthOf(options: HealthOptions, { ports = [] }: MachineDefinition): Health | undefined {
  if (options === false) return undefined
  const { deadlineMs, healthyMs, port } = options
  const published = ports.flatMap((text) => parsePort(text)?.guestPort ?? [])
  return {
    ports: port === undefined ? [...new Set(published)] : port === 0 ? [] : [port],
    healthySeconds: Math.ceil(healthyMs / 1000),
    deadlineSeconds: Math.ceil(deadlineMs / 1000),
  }
}

/** @param known - The settings, if they cannot have changed since they were read. */
export async function readVersions(files: MachineFiles, known?: ImageSettings): Promise<Versions> {
  const settings = known ?? (await readSettings(files)).settings
  const pages = await readDisk(files, VERDICT_OFFSET, STAMP_OFFSET - VERDICT_OFFSET + SECTOR_BYTES)
  const text = pages.toString('utf8', 0, SECTOR_BYTES)
  const hasNewEnv = settings.envStamp !== undefined && !pages.includes(settings.envStamp, STAMP_OFFSET - VERDICT_OFFSET)
  const [, serial = '0', word = 'passed', reason = ''] = /^(\d+) ([a-z]+) ?([^\p{Cc}]*)/u.exec(text) ?? []
  const state = Number(serial) !== (settings.serial ?? 0) ? 'waiting' : word === 'passed' || word === 'failed' ? word : 'trial'
  return { settings, state, reason, hasNewEnv, good: versionOf(state === 'passed' ? settings : (settings.former ?? settings)) }
}

/** The settings that make the next boot run `version`. Without `health` it needs no trial. */
export function askFor(settings: ImageSettings, version: ImageVersion, former?: ImageVersion, health?: Health): ImageSettings {
  return { ...settings, ...versionOf(version), former, health, serial: (settings.serial ?? 0) + 1 }
}

/** @throws `ERR_MACHINE_DISKS` for a machine of 3.1.0 */
export function requireRoots({ root }: ImageSettings, id: string, what: string): void {
  if (root !== undefined) return
  const advice = `Start the image under another name, and copy the data over the network. Then delete the old machine with all its data: dwcp delete-disks ${id}`
  throw machineError(
    'ERR_MACHINE_DISKS',
    `${id} was made by an older version of DWCP or beside one, and has its data and its image on one disk, so it cannot take ${what}. ${advice}`,
  )
}

/** Verifies the layers of an image, and lays them out in `folder` for the root that the good version does not use. */
export async function prepareRoot(
  image: Image,
  { good, settings }: Versions,
  { disks }: MachineDefinition,
  folder: string,
): Promise<PreparedRoot> {
  const root = good.root === 0 ? 1 : 0
  // The first disk keeps the kernel and the tools, so a node needs neither for an upgrade.
  const startBytes = root === 0 ? Math.ceil((settings.tools[0] + settings.tools[1]) / STEP_BYTES) * STEP_BYTES : STEP_BYTES
  const path = join(folder, 'root.raw')
  const sizeBytes = disks[root]?.size ?? 0
  return { id: image.id, config: image.config, root, path, sizeBytes, ...(await writeLayers(path, image, startBytes, sizeBytes)) }
}

/** Writes a new version to its root, and asks for it. A guest that runs must have given its verdict, since it may use either root until then. */
export async function installVersion(
  { files, qemu }: { readonly files: MachineFiles; readonly qemu: QemuProcess },
  prepared: PreparedRoot,
  {
    health,
    signal,
    volumes,
    ...own
  }: Pick<ImageSettings, 'command' | 'label' | 'mounts' | 'settings' | 'volumes'> & { health: Health | undefined; signal?: AbortSignal },
): Promise<void> {
  const { good, settings, state } = await readVersions(files)
  const next = (from: ImageSettings): ImageSettings =>
    askFor({ ...from, ...(volumes && { volumes }) }, { ...prepared, ...own }, good, health)
  // This refuses a version without a command before the way back is given up.
  writesOf(next(settings))
  const [startBytes, lengthBytes] = prepared.packed
  using room = new DiskRoom('the layers of the image', files.directory)
  await room.reserve(lengthBytes)
  if (state !== 'failed')
    await changeSettings(files, qemu, (now) => (state === 'passed' ? { ...now, former: undefined } : askFor(now, good)))
  const disk = { files, qemu, index: prepared.root }
  const endBytes = startBytes + lengthBytes
  await zeroDisk(disk, startBytes, prepared.sizeBytes, signal)
  await using file = await open(prepared.path)
  // One step more is written, since the guest must not find the file system that was there.
  for (let at = startBytes; at < endBytes + STEP_BYTES; at += PIECE_BYTES) {
    signal?.throwIfAborted()
    const bytes = Buffer.alloc(Math.min(PIECE_BYTES, endBytes + STEP_BYTES - at))
    await file.read(bytes, 0, bytes.length, at)
    await writeDisk(disk, at, bytes)
  }
  await writeDisk(disk, 0, partitionTable(endBytes, await readDisk(files, 0, SECTOR_BYTES, disk.index)))
  signal?.throwIfAborted()
  await changeSettings(files, qemu, next)
}
