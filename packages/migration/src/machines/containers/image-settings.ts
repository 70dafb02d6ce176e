// The script that tells the guest of an image what to run, and with which environment. It lies on the machine's disk, so that it moves
// with the machine, and its keepers and backups have it. Its first line has the same as JSON, for the node.
import { randomUUID } from 'node:crypto'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { readFileLimited } from '@dwcp/base'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import { runTool } from '../host.js'
import type { MachineFiles } from '../machine-files.js'
import type { QemuProcess } from '../qemu-process.js'
import { padded, SECTOR_BYTES } from './boot-loader.js'
import { POINTER_OFFSET } from './guest-init.js'
import { ConfigSchema, type ImageConfig } from './read-image.js'

/** Secrets by their names. The value with the highest `setMs` counts, and null says that it was deleted then. */
export type ImageSecrets = Readonly<Record<string, { readonly setMs: number; readonly value: string | null }>>

/** An offset on the disk, and a length. */
export type Extent = readonly [number, number]

export interface ImageSettings {
  readonly id: string
  readonly hostname: string
  readonly config: ImageConfig
  readonly tools: Extent
  readonly layers: readonly Extent[]
  /** What the guest discards once it has unpacked the layers. */
  readonly packed: Extent
  /** Takes the place of the image's `Cmd`. */
  readonly command?: readonly string[] | undefined
  readonly settings: Readonly<Record<string, string>>
  readonly secrets: ImageSecrets
}

interface EnvChange {
  readonly settings?: Readonly<Record<string, string | null>> | undefined
  readonly replace?: boolean | undefined
  readonly secrets?: ImageSecrets | undefined
}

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
const Stored = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    id: v.string(),
    hostname: v.string(),
    config: ConfigSchema,
    tools: Extent,
    layers: v.array(Extent),
    packed: Extent,
    command: v.optional(v.array(v.string())),
    settings: v.record(v.string(), v.string()),
    secrets: SecretsSchema,
  }),
)
const Blocks = v.array(v.object({ qdev: v.optional(v.string(), '') }))

/** Merges a change into the settings. Null deletes one, and `replace` deletes those that are not named. @throws RangeError */
export function withChange(former: ImageSettings, { replace, secrets = {}, settings }: EnvChange): ImageSettings {
  const merged = Object.entries({ ...(replace ? {} : former.settings), ...settings })
  const kept = merged.flatMap(([name, value]) => (value === null ? [] : [[name, value] as const]))
  if (kept.length > MAX_SETTINGS) throw new RangeError(`these would be ${kept.length} settings, and ${MAX_SETTINGS} are allowed`)
  const newer = Object.entries(secrets).filter(([name, { setMs }]) => setMs > (former.secrets[name]?.setMs ?? -1))
  return { ...former, settings: Object.fromEntries(kept), secrets: { ...former.secrets, ...Object.fromEntries(newer) } }
}

/** What has to be written to the disk for these settings, in this order. */
export function writesOf(settings: ImageSettings, formerSlot?: number): readonly (readonly [offset: number, bytes: Buffer])[] {
  const script = Buffer.from(scriptOf(settings))
  const slot = formerSlot === SLOTS[0] ? SLOTS[1] : SLOTS[0]
  if (script.length > SLOT_BYTES) throw new RangeError(`the command and its environment may take ${SLOT_BYTES >> 20} MiB at most`)
  return [
    [slot, padded(script, SECTOR_BYTES)],
    [POINTER_OFFSET, Buffer.from(`${slot} ${script.length}`.padEnd(SECTOR_BYTES))],
  ]
}

/** Reads the settings from a machine's disk, also while its QEMU runs. @throws `ERR_MACHINE_DISKS` if it is not the disk of an image */
export async function readSettings(files: MachineFiles): Promise<{ readonly settings: ImageSettings; readonly slot: number }> {
  const bytes = await readDisk(files, 0, SETTINGS_END)
  const slot = Number.parseInt(bytes.toString('latin1', POINTER_OFFSET, POINTER_OFFSET + SECTOR_BYTES), 10)
  const parsed = v.safeParse(Stored, SLOTS.some((each) => each === slot) && bytes.toString('utf8', slot + 1, bytes.indexOf('\n', slot)))
  if (parsed.success) return { settings: parsed.output, slot }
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
  if (JSON.stringify(next) === JSON.stringify(former.settings)) return next
  // The writes go through the guest's device, so that bitmaps and mirrors see them.
  const device = (await qemu.qmp.query(Blocks, 'query-block')).find(({ qdev }) => qdev.endsWith('/virtio-backend'))?.qdev
  for (const [offset, bytes] of writesOf(next, former.slot)) {
    await using source = await scratchFile(files)
    await writeFile(source.path, bytes)
    for (const command of [`write -q -s ${qemu.pathOf(source.name)} ${offset} ${bytes.length}`, 'flush'])
      await qemu.qmp.call('human-monitor-command', { 'command-line': `qemu-io -d ${device} "${command}"` })
    // The monitor does not say whether a write has failed, and the pointer must not name a slot that lacks its script.
    if (!(await readDisk(files, offset, bytes.length)).equals(bytes))
      throw machineError('ERR_MACHINE_DISKS', `the settings could not be written to ${files.disk(0)}: is its file system full?`)
  }
  return next
}

async function readDisk(files: MachineFiles, offset: number, size: number): Promise<Buffer> {
  const part = { driver: 'raw', offset, size, file: { driver: 'qcow2', file: { driver: 'file', filename: files.disk(0) } } }
  await using copy = await scratchFile(files)
  await runTool('qemu-img', ['convert', '-U', `json:${JSON.stringify(part)}`, copy.path])
  return await readFileLimited(copy.path, { maxBytes: size })
}

/** A file that only this user can read, since it holds secrets. */
async function scratchFile({ directory }: MachineFiles): Promise<AsyncDisposable & { readonly name: string; readonly path: string }> {
  const name = `.dwcp-${randomUUID()}.part`
  const path = join(directory, name)
  await writeFile(path, '', { mode: 0o600 })
  return { name, path, [Symbol.asyncDispose]: () => rm(path, { force: true }) }
}

function scriptOf(all: ImageSettings): string {
  const { command = all.config.Cmd, config, hostname, layers, packed, settings, tools } = all
  const secrets = Object.entries(all.secrets).flatMap(([name, { value }]) => (value === null ? [] : [[name, value] as const]))
  const own = config.Env.flatMap((pair) => (pair.indexOf('=') > 0 ? [[pair.replace(/=.*/s, ''), pair.replace(/^.*?=/s, '')] as const] : []))
  const env = new Map([['PATH', DEFAULT_PATH], ['HOSTNAME', hostname], ...own, ...Object.entries(settings), ...secrets])
  const [program, ...words] = [...config.Entrypoint, ...command]
  if (!program) throw machineError('ERR_MACHINE_IMAGE', 'the image names no command: give one')
  const broken = [...env].find(([, value]) => value.includes('\0'))
  if (broken !== undefined) throw new RangeError(`the value of ${broken[0]} has a null character, which no variable of a process can hold`)
  const [user, group] = config.User.split(':')
  const variables = {
    hostname,
    user: user || '0',
    group: group ?? '',
    directory: config.WorkingDir || '/',
    stop_signal: config.StopSignal || 'TERM',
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
  return `#${JSON.stringify(all)}
${Object.entries(variables)
  .map(([name, value]) => `${name}=${quoted(value)}`)
  .join('\n')}
${hidden.map(({ name, text }, index) => `export HIDE_${index}=${quoted(`${name}=${text}`)}`).join('\n')}
start() {
  cd "$directory" || exit 126
  program=${quoted(program)}; path=${quoted(env.get('PATH') ?? '')}; IFS=:; set -f
  case $program in */*) ;; *) for folder in $path; do [ -f "$folder/$program" ] && [ -x "$folder/$program" ] && program=$folder/$program && break; done;; esac
  case $program in */*) ;; *) echo "dwcp: the image has no program $program in its PATH" >&2; exit 127;; esac
  exec /dev/.dwcp/busybox env -i "HOME=$1" ${[...env].map(([name, value]) => quoted(`${name}=${value}`)).join(' ')} "$program" ${words.map(quoted).join(' ')}
}
`
}

const quoted = (word: string): string => `'${word.replaceAll("'", String.raw`'\''`)}'`
