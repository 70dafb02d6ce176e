// The script that tells the guest of an image what to run, and with which environment. It lies on the machine's disk, so that it moves
// with the machine, and its keepers and backups have it. Its first line has the same as JSON, for the node.
import * as v from 'valibot'
import { machineError } from '../errors.js'
import { START_AGENT } from '../qemu/exec/agent.js'
import { quoted } from '../qemu/exec/enter-image.js'
import { type Mount, placeVolumes, type Volume } from '../qemu/image-volumes.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import type { QemuProcess } from '../qemu/qemu-process.js'
import { padded, SECTOR_BYTES } from './boot-loader.js'
import { signalNumber, startFunction } from './command-script.js'
import { readDisk, writeDisk } from './disk-access.js'
import { noteStamp } from './env-stamp.js'
import { POINTER_OFFSET } from './guest-init.js'
import { FORMER_FLAG } from './guest-trial.js'
import { MOUNT_OPTIONS } from './guest-volumes.js'
import { ConfigSchema, type ImageConfig } from './read-image.js'

/** Secrets by their names. The value with the highest `setMs` counts, and null says that it was deleted then. */
export type ImageSecrets = Readonly<Record<string, { readonly setMs: number; readonly value: string | null }>>

/** An offset on the disk, and a length. */
export type Extent = readonly [number, number]

/** What changes with an upgrade, and goes back with it. */
export interface ImageVersion {
  readonly id: string
  readonly label?: string | undefined
  readonly config: ImageConfig
  /** The disk with its layers and files. A machine of 3.1.0 has none, since it has only one disk. */
  readonly root?: number | undefined
  readonly layers: readonly Extent[]
  /** What the guest discards once it has unpacked the layers. */
  readonly packed: Extent
  /** Takes the place of the image's `Cmd`. */
  readonly command?: readonly string[] | undefined
  /** When the command is started again. Absent on a disk of 3.1.0, whose first process cannot do that. */
  readonly restart?: string | undefined
  readonly settings: Readonly<Record<string, string>>
  /** Present if it has not all volumes, or not at their paths, since a start with another image has changed those. */
  readonly mounts?: readonly Mount[] | undefined
}

/** The gate of a new version. Its command must listen on one of the `ports`, if there are any. */
export interface Health {
  readonly ports: readonly number[]
  readonly healthySeconds: number
  readonly deadlineSeconds: number
}

export interface ImageSettings extends ImageVersion {
  readonly hostname: string
  readonly tools: Extent
  /** In the order of their disks. They are absent where `root` is. */
  readonly volumes?: readonly Volume[] | undefined
  /** Counts the changes of version. */
  readonly serial?: number | undefined
  /** A random name for the last change of the settings or the secrets that was made while it ran. */
  readonly envStamp?: string | undefined
  /** The version on the other root, which boots if this one fails `health`. */
  readonly former?: ImageVersion | undefined
  readonly health?: Health | undefined
  readonly secrets: ImageSecrets
}

interface StoredSettings {
  readonly settings: ImageSettings
  readonly slot: number
  /** The script as it is stored. An earlier version may have written another one for the same settings. */
  readonly script: string
}

interface EnvChange {
  readonly settings?: Readonly<Record<string, string | null>> | undefined
  readonly replace?: boolean | undefined
  readonly secrets?: ImageSecrets | undefined
}

/** Begins the stored ID, so that 3.1.0 refuses the disk. It would start the same image without its volumes. */
const LATER = '[newer DWCP]'
const MAX_SETTINGS = 128
const SLOT_BYTES = 3 << 20
/** A change goes to the slot that is not in use, and counts when the pointer names it. */
const SLOTS = [1 << 20, (1 << 20) + SLOT_BYTES] as const
export const SETTINGS_END: number = SLOTS[1] + SLOT_BYTES
const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
/** A shorter secret is not hidden in the log, since it would be found in much that has nothing to do with it. */
const SHORTEST_HIDDEN = 8

const Extent = v.tuple([v.number(), v.number()])
export const SecretsSchema: v.GenericSchema<ImageSecrets> = v.record(
  v.string(),
  v.object({ setMs: v.number(), value: v.nullable(v.string()) }),
)
const VERSION = {
  id: v.pipe(
    v.string(),
    v.transform((id) => id.replace(LATER, '')),
  ),
  label: v.optional(v.string()),
  config: ConfigSchema,
  root: v.optional(v.number()),
  layers: v.array(Extent),
  packed: Extent,
  command: v.optional(v.array(v.string())),
  settings: v.record(v.string(), v.string()),
  mounts: v.optional(v.array(v.object({ name: v.string(), path: v.string() }))),
}
const Stored = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    ...VERSION,
    hostname: v.string(),
    tools: Extent,
    restart: v.optional(v.string()),
    secrets: SecretsSchema,
    volumes: v.optional(v.array(v.object({ name: v.string(), path: v.string(), size: v.string() }))),
    serial: v.optional(v.number()),
    envStamp: v.optional(v.pipe(v.string(), v.uuid())),
    former: v.optional(v.object(VERSION)),
    health: v.optional(v.object({ ports: v.array(v.number()), healthySeconds: v.number(), deadlineSeconds: v.number() })),
  }),
)

/** It has each key, so that it replaces all of another version that it is spread over. */
export function versionOf({ command, config, id, label, layers, mounts, packed, root, settings }: ImageVersion): ImageVersion {
  return { id, label, config, root, layers, packed, command, settings, mounts }
}

/** Merges a change into the settings of both versions. Null deletes one, and `replace` deletes those that are not named. @throws RangeError */
export function withChange(all: ImageSettings, { replace, secrets = {}, settings }: EnvChange): ImageSettings {
  const changed = <Version extends ImageVersion>(version: Version): Version => {
    const merged = Object.entries({ ...(replace ? {} : version.settings), ...settings })
    const kept = merged.flatMap(([name, value]) => (value === null ? [] : [[name, value] as const]))
    if (kept.length > MAX_SETTINGS) throw new RangeError(`these would be ${kept.length} settings, and ${MAX_SETTINGS} are allowed`)
    return { ...version, settings: Object.fromEntries(kept) }
  }
  const newer = Object.entries(secrets).filter(([name, { setMs }]) => setMs > (all.secrets[name]?.setMs ?? -1))
  return { ...changed(all), former: all.former && changed(all.former), secrets: { ...all.secrets, ...Object.fromEntries(newer) } }
}

/** What has to be written to the disk for these settings, in this order. */
export function writesOf(settings: ImageSettings, formerSlot?: number): readonly (readonly [offset: number, bytes: Buffer])[] {
  const script = Buffer.from(wholeScriptOf(settings))
  const slot = formerSlot === SLOTS[0] ? SLOTS[1] : SLOTS[0]
  if (script.length > SLOT_BYTES) throw new RangeError(`the command and its environment may take ${SLOT_BYTES >> 20} MiB at most`)
  return [
    [slot, padded(script, SECTOR_BYTES)],
    [POINTER_OFFSET, Buffer.from(`${slot} ${script.length}`.padEnd(SECTOR_BYTES))],
  ]
}

/** Reads the settings from a machine's disk, also while its QEMU runs. @throws `ERR_MACHINE_DISKS` if it is not the disk of an image */
export async function readSettings(files: MachineFiles): Promise<StoredSettings> {
  const bytes = await readDisk(files, 0, SETTINGS_END)
  const [slot = 0, length = 0] = bytes
    .toString('latin1', POINTER_OFFSET, POINTER_OFFSET + SECTOR_BYTES)
    .split(' ', 2)
    .map(Number)
  const parsed = v.safeParse(Stored, SLOTS.some((each) => each === slot) && bytes.toString('utf8', slot + 1, bytes.indexOf('\n', slot)))
  if (parsed.success) return { settings: parsed.output, slot, script: bytes.toString('utf8', slot, slot + length) }
  throw machineError(
    'ERR_MACHINE_DISKS',
    `${files.disk(0)} was not made from an image, or is damaged: choose another name, or delete the disks`,
  )
}

/**
 * Changes the settings that the guest reads at its next boot. QEMU must own the disk, so the guest must be running or not yet started.
 * Calls must not overlap.
 */
export async function changeSettings(
  files: MachineFiles,
  qemu: QemuProcess,
  edit: (former: ImageSettings) => ImageSettings | Promise<ImageSettings>,
): Promise<ImageSettings> {
  const former = await readSettings(files)
  const next = await edit(former.settings)
  const isCurrent = withoutFirstLine(former.script) === withoutFirstLine(wholeScriptOf(next))
  if (isCurrent && JSON.stringify(next) === JSON.stringify(former.settings)) return next
  for (const [offset, bytes] of writesOf(next, former.slot)) await writeDisk({ files, qemu, index: 0 }, offset, bytes)
  return next
}

const withoutFirstLine = (script: string): string => script.slice(script.indexOf('\n'))

function wholeScriptOf(all: ImageSettings): string {
  const { former, health, id, root, serial = 0, volumes } = all
  if (root === undefined) return `#${JSON.stringify(all)}\n${scriptOf(all)}`
  const device = (disk: number): string => `vd${String.fromCodePoint(97 + disk)}`
  // A volume that lies in another one is mounted after that.
  const mountLines = ({ mounts }: ImageVersion): readonly string[] =>
    placeVolumes(volumes, mounts)
      .filter(({ path }) => path !== '')
      .toSorted((one, other) => one.path.length - other.path.length)
      .map(({ disk, name, path }) => `mount_volume ${device(disk)} ${quoted(name)} ${quoted(path)}`)
  const own = (version: ImageVersion): string => `image_id=${quoted(version.id)}; root=/dev/${device(version.root ?? 0)}
mount_volumes() { ${[...mountLines(version), MOUNT_OPTIONS].join('; ')}; }
${scriptOf({ ...all, ...versionOf(version) })}`
  return `#${JSON.stringify({ ...all, id: LATER + id })}
serial=${serial}; health_ports='${health?.ports.join('|') ?? ''}'; healthy_seconds=${health?.healthySeconds ?? ''}; deadline_seconds=${health?.deadlineSeconds ?? ''}${noteStamp(all.envStamp)}
${former === undefined ? own(all) : `if [ -e ${FORMER_FLAG} ]; then\n${own(former)}else\n${own(all)}fi\n`}`
}

function scriptOf(all: ImageSettings): string {
  const { command = all.config.Cmd, config, hostname, layers, packed, settings, tools } = all
  const secrets = Object.entries(all.secrets).flatMap(([name, { value }]) => (value === null ? [] : [[name, value] as const]))
  const own = config.Env.flatMap((pair) => (pair.indexOf('=') > 0 ? [[pair.replace(/=.*/s, ''), pair.replace(/^.*?=/s, '')] as const] : []))
  const env = new Map([['PATH', DEFAULT_PATH], ['HOSTNAME', hostname], ...own, ...Object.entries(settings), ...secrets])
  const broken = [...env].find(([, value]) => value.includes('\0'))
  if (broken !== undefined) throw new RangeError(`the value of ${broken[0]} has a null character, which no variable of a process can hold`)
  const [user, group] = config.User.split(':')
  const variables = {
    hostname,
    user: user || '0',
    group: group ?? '',
    directory: config.WorkingDir || '/',
    stop_signal: `${signalNumber(config.StopSignal)}`,
    restart: all.restart ?? 'no',
    tools_part: tools.join(' '),
    layers: layers.flat().join(' '),
    layers_offset: `${packed[0]}`,
    layers_length: `${packed[1]}`,
  }
  // The log is read line by line, so each line of a secret is hidden by itself.
  const hidden = secrets
    .flatMap(([name, value]) => [...new Set([...value.split(/\r?\n/), JSON.stringify(value).slice(1, -1)])].map((text) => ({ name, text })))
    .filter(({ text }) => text.length >= SHORTEST_HIDDEN)
    .toSorted((one, other) => other.text.length - one.text.length)
  return `${Object.entries(variables)
    .map(([name, value]) => `${name}=${quoted(value)}`)
    .join('\n')}
${hidden.map(({ name, text }, index) => `export HIDE_${index}=${quoted(`${name}=${text}`)}`).join('\n')}
${startFunction(config, command, env)}
${START_AGENT}
`
}
