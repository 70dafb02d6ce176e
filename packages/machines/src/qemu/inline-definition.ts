// A machine that was made from a disk image has no file. As with a container image, the name of its definition says all that a file would:
// "machine:memory=1GiB,cpus=1,disk=root:20GiB,port=2222:22". So it travels with the machine, and holds no path and no argument of QEMU.
import { join } from 'node:path'
import { withoutUndefined } from '@dwcp/base'
import * as v from 'valibot'
import { machineError, sizeText } from '../errors.js'
import { PORT_FORMS, parsePort } from '../network/addresses.js'
import { Allow } from '../network/call-limits.js'
import {
  BRIDGE_OR_PORTS,
  Bridge,
  BUILT_IN_BYTES,
  bytesOf,
  DISK_NAME,
  isEachOnce,
  MAX_DISKS,
  MAX_TOTAL_BYTES,
  type MachineDefinition,
} from './definition.js'
import { PADDING_BYTES } from './memory-padding.js'
import { isBaseProcessor, modelOf, PROCESSOR_FORM } from './processor-models.js'

/** What such a name says. Sizes have their units. */
export interface InlineOptions {
  readonly memory: string
  readonly cpus: number
  readonly cpu?: string | undefined
  /** The first one is {@link ROOT}. Any other has its own `from` if it began as an image. */
  readonly disks: readonly { readonly name: string; readonly size: string; readonly from?: string | undefined }[]
  readonly ports: readonly string[]
  readonly allow: readonly string[]
  /** With it, `ports` and `allow` are empty. */
  readonly bridge?: string | undefined
  readonly firmware: 'bios' | 'uefi'
  /** How often cloud-init's data was given. The data itself is only on its drive, which only a machine of 3.3.0 with 0 lacks. */
  readonly seeds: number
  /** The first digits of the SHA-256 of the image that it was made from. */
  readonly from?: string | undefined
}

/** The name of the disk that begins as a copy of the image. */
export const ROOT = 'root'
/** The ID of the device with cloud-init's data, through which the node writes to it. */
export const SEED_DEVICE = 'dwcp-cloud-init'
const PREFIX = 'machine:'
const MIB = 1 << 20
/** The name must fit into one value of a manifest. */
const MAX_NAME_LENGTH = 1000
const MAX_PORTS = 32

const size = (least: string, most: string, what = 'be a size'): v.GenericSchema<string> => {
  const expected = `must ${what} from ${least} to ${most}, with its unit`
  return v.pipe(
    v.string(expected),
    v.check((text) => bytesOf(text) >= bytesOf(least) && bytesOf(text) <= bytesOf(most), expected),
    v.transform((text) => sizeText(Math.ceil(bytesOf(text) / MIB) * MIB).replace(' ', '')),
  )
}
const CPUS = 'must be a whole number from 1 to 255'
const CPU = 'must be a level such as x86-64-v3 or a model of QEMU, and may be followed by features, as in "host,-avx512f"'
const NAMED = 'must each be NAME:SIZE, as in data:100GiB, with a name of up to 20 small letters, digits and hyphens'
const From = v.optional(v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/)))
const Options = v.object({
  memory: size('16MiB', '4TiB'),
  cpus: v.pipe(v.number(CPUS), v.integer(CPUS), v.minValue(1, CPUS), v.maxValue(255, CPUS)),
  cpu: v.optional(v.pipe(v.string(CPU), v.regex(PROCESSOR_FORM, CPU))),
  disks: v.pipe(
    v.array(v.object({ name: v.pipe(v.string(), v.regex(DISK_NAME, NAMED)), size: size('1MiB', '15TiB', 'each have a size'), from: From })),
    v.maxLength(MAX_DISKS, `may be ${MAX_DISKS} at most`),
    v.check((disks) => disks[0]?.name === ROOT, `must begin with ${ROOT}, which cannot be removed`),
    v.check((disks) => new Set(disks.map(({ name }) => name)).size === disks.length, 'have a name twice'),
    v.check((disks) => disks.reduce((sum, disk) => sum + bytesOf(disk.size), 0) <= MAX_TOTAL_BYTES, 'may have 15 TiB in all at most'),
  ),
  ports: v.pipe(
    v.array(
      v.pipe(
        v.string(`must each be ${PORT_FORMS}`),
        v.check((text) => parsePort(text) !== undefined, `must each be ${PORT_FORMS}`),
      ),
      'must be a list',
    ),
    v.maxLength(MAX_PORTS, `may be ${MAX_PORTS} at most`),
    v.check(isEachOnce, 'name a port of the host twice'),
  ),
  allow: Allow,
  bridge: v.optional(Bridge),
  firmware: v.picklist(['bios', 'uefi'], 'must be bios or uefi'),
  seeds: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
  from: From,
})

export const isInlineName = (name: unknown): name is `machine:${string}` => typeof name === 'string' && name.startsWith(PREFIX)

/** Checks options that may come from a caller. @throws `ERR_MACHINE_DEFINITION` */
export function inlineName(options: InlineOptions): string {
  const { allow, bridge, cpu, cpus, disks, firmware, from, memory, ports, seeds } = checked(options)
  if (bridge !== undefined && ports.length + allow.length > 0) throw refusal(BRIDGE_OR_PORTS)
  const pairs = [
    [`memory=${memory}`, `cpus=${cpus}`],
    cpu === undefined || isBaseProcessor(cpu) ? [] : `cpu=${cpu.replaceAll(',', ':')}`,
    disks.map((disk) => `disk=${disk.name}:${disk.size}`),
    ports.map((port) => `port=${port}`),
    allow.map((host) => `allow=${host}`),
    bridge === undefined ? [] : `bridge=${bridge}`,
    firmware === 'bios' ? [] : `firmware=${firmware}`,
    seeds === 0 ? [] : `cloud-init=${seeds}`,
    from === undefined ? [] : `from=${from}`,
    disks.flatMap((disk) => (disk.from === undefined ? [] : `from-${disk.name}=${disk.from}`)),
  ]
  const name = PREFIX + pairs.flat().join(',')
  if (name.length <= MAX_NAME_LENGTH) return name
  throw refusal(`the options of a machine may have ${MAX_NAME_LENGTH} characters together, so name fewer ports, hosts or disks`)
}

/** Reads a name of {@link inlineName}, which may come from another node. @throws `ERR_MACHINE_DEFINITION` */
export function readInlineName(name: string): InlineOptions {
  const pairs = name.slice(PREFIX.length, MAX_NAME_LENGTH).split(',')
  const all = (key: string): string[] => pairs.flatMap((pair) => (pair.startsWith(`${key}=`) ? pair.slice(key.length + 1) : []))
  const options = checked({
    memory: all('memory')[0],
    cpus: Number(all('cpus')[0]),
    cpu: all('cpu')[0]?.replaceAll(':', ','),
    disks: all('disk')
      .map(splitDisk)
      .map((disk) => ({ ...disk, ...withoutUndefined({ from: all(`from-${disk.name}`)[0] }) })),
    ports: all('port'),
    allow: all('allow'),
    bridge: all('bridge')[0],
    firmware: all('firmware')[0] ?? 'bios',
    seeds: Number(all('cloud-init')[0] ?? 0),
    from: all('from')[0],
  })
  // A later version may say more, which must not be dropped.
  if (inlineName(options) !== name) throw refusal('this node does not know all options of the machine: upgrade it')
  return options
}

/** Takes `NAME:SIZE` apart. Without a colon, the name is empty. */
export function splitDisk(text: string): InlineOptions['disks'][number] {
  const colon = text.indexOf(':')
  return { name: text.slice(0, Math.max(0, colon)), size: text.slice(colon + 1) }
}

/** The definition of such a name. QEMU runs in `folder`. @throws `ERR_MACHINE_DEFINITION` */
export function inlineDefinition(folder: string, name: string): MachineDefinition {
  const { allow, bridge, cpu, cpus, disks, firmware, memory, ports, seeds } = readInlineName(name)
  const roles = [...(firmware === 'uefi' ? (['firmware'] as const) : []), ...(seeds > 0 ? (['cloud-init'] as const) : [])]
  return {
    name,
    file: join(folder, '(machine)'),
    memory: bytesOf(memory) + PADDING_BYTES,
    cpus,
    type: 'pc',
    cpu: modelOf(cpu),
    accelerator: 'auto',
    disks: [
      ...disks.map((disk) => ({ name: disk.name, size: bytesOf(disk.size) })),
      ...roles.map((role) => ({ role, size: BUILT_IN_BYTES[role] })),
    ],
    ...(bridge === undefined ? { ports, allow } : { bridge }),
    args: ['-device', 'virtio-rng-pci'],
  }
}

function checked(options: object): InlineOptions {
  const result = v.safeParse(Options, options, { abortEarly: true })
  if (result.success) return result.output
  const [{ message, path }] = result.issues
  throw refusal(`the "${String(path?.[0].key)}" of a machine ${message}`)
}

const refusal = (message: string): Error => machineError('ERR_MACHINE_DEFINITION', message)
