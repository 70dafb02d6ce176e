// What must be the same on both nodes. The source puts it into the manifest, and the target compares it with its own before any state is sent.
import { withoutUndefined } from '@dwcp/base'
import * as v from 'valibot'
import { digestOfBase } from '../disks/disk-images.js'
import { differs, machineError, sizeText } from '../errors.js'
import type { MachineDefinition } from '../qemu/definition.js'
import { durableRequirements } from '../qemu/durable-definition.js'
import { isImageName } from '../qemu/image-definition.js'
import { isInlineName } from '../qemu/inline-definition.js'
import { isTakenAway } from '../qemu/processor-models.js'
import type { Qmp } from '../qemu/qmp.js'
import { readProcessor } from '../qemu/read-processor.js'

type Requirements = Readonly<Record<string, string>>

/** What a running QEMU presents to its guest. */
export interface Hardware {
  readonly type: string
  readonly accelerator: string
  /** The most bytes that all blocks of memory can have together. */
  readonly memoryBytes: number
  readonly blocks: readonly { readonly name: string; readonly size: number }[]
  /** Features of the processor, devices and blocks of memory, each as a phrase. */
  readonly parts: readonly string[]
  /** The vendor and the address bits of the processor. Under KVM each model takes the host's vendor, and some take its address bits. */
  readonly processor: string
}

const Properties = v.array(v.object({ name: v.string(), type: v.string() }))
const Pci = v.array(
  v.object({
    devices: v.array(v.object({ slot: v.number(), function: v.number(), id: v.object({ vendor: v.number(), device: v.number() }) })),
  }),
)
/** A value of a manifest has at most 1,024 characters. */
const PART_OF_LIST = /.{1,1000}/gs
const MAX_NAMED = 8

/**
 * Describes what a definition says of the guest's memory, processors and disks.
 *
 * @param bases - The digests of the bases that a running QEMU has open. Without them, the files that the definition names are read.
 */
export async function requirementsOf(definition: MachineDefinition, bases?: readonly string[]): Promise<Requirements> {
  const { bridge, cpu, cpus, disks, mac, memory } = definition
  const all: Record<string, string> = {
    ...withoutUndefined({ bridge, mac }),
    memory: sizeText(memory),
    // 3.4.0 compares only the keys that it knows. With a file of its own, it would take the machine and boot it without its network.
    cpus: bridge === undefined ? `${cpus}` : `${cpus} (and a card on the bridge ${bridge}, for which 3.4.0 is too old)`,
    cpu,
    disks: disks.map(diskText).join(', ') || 'none',
  }
  for (const [index, { base }] of disks.entries())
    all[`disks[${index}].base`] = bases?.[index] ?? (base === undefined ? 'none' : await digestOfBase(base, definition))
  return { ...all, ...durableRequirements(definition) }
}

/** A name that is the disk's index is left out, since it means the same as none. */
function diskText({ name, role, size }: MachineDefinition['disks'][number], index: number): string {
  return role ?? sizeText(size) + ((name ?? `${index}`) === `${index}` ? '' : ` as ${name}`)
}

/** @throws `ERR_MACHINE_DIFFERS` with the first key in which this node's definition differs */
export async function requireSameDefinition(definition: MachineDefinition, theirs: Requirements): Promise<void> {
  const { bridge, file } = definition
  if (bridge !== theirs['bridge']) throw differs(file, '"bridge" is', bridge ?? 'absent', theirs['bridge'] ?? 'absent')
  for (const [key, value] of Object.entries(await requirementsOf(definition))) {
    if (theirs[key] === value) continue
    const what = key.endsWith('.base') ? `the base image ("${key}") is another one:` : `"${key}" is`
    throw differs(file, what, value, theirs[key])
  }
}

export async function readHardware(qmp: Qmp, definition: MachineDefinition): Promise<Hardware> {
  const { ports } = definition
  const [{ features, lacking, processor }, type, kvm, blocks, [pci], ...devices] = await Promise.all([
    readProcessor(qmp, definition),
    qmp.query(v.string(), 'qom-get', { path: '/machine', property: 'type' }),
    qmp.query(v.object({ enabled: v.boolean() }), 'query-kvm'),
    qmp.query(v.string(), 'human-monitor-command', { 'command-line': 'info ramblock' }),
    qmp.query(Pci, 'query-pci'),
    qmp.query(Properties, 'qom-list', { path: '/machine/peripheral' }),
    qmp.query(Properties, 'qom-list', { path: '/machine/peripheral-anon' }),
  ])
  const memories = [...blocks.matchAll(/^\s*(\S+)\s+\d+ \w+\s+0x\w+ 0x\w+ (0x\w+)/gm)].map(([, name = '', size]) => ({
    name,
    size: Number(size),
  }))
  const models = devices.flat().flatMap((property) => /^child<(.+)>$/.exec(property.type)?.[1] ?? [])
  const hex = (value: number): string => value.toString(16).padStart(4, '0')
  const parts = [
    ...features.filter((name) => !lacking.includes(name)).map((name) => `processor feature ${name}`),
    ...lacking.filter((name) => !features.includes(name)).map((name) => `no processor feature ${name}`),
    ...[...new Set(models)].map((name) => `${models.filter((each) => each === name).length} × device ${name}`),
    ...(pci?.devices ?? []).map(({ id, slot, function: part }) => `PCI device ${hex(id.vendor)}:${hex(id.device)} in slot ${slot}.${part}`),
    ...(ports === undefined ? [] : ['the network of "ports"']),
    // QEMU resizes the tables of the firmware to those of the source.
    ...memories.filter(({ name }) => !name.startsWith('/rom@')).map(({ name, size }) => `memory or ROM ${name} of ${sizeText(size)}`),
  ]
  const memoryBytes = memories.reduce((sum, { size }) => sum + size, 0)
  return { type: type.replace(/-machine$/, ''), accelerator: kvm.enabled ? 'kvm' : 'tcg', memoryBytes, blocks: memories, parts, processor }
}

export function hardwareRequirements({ accelerator, parts, processor, type }: Hardware): Requirements {
  return { type, accelerator, processor, ...listRequirements('hardware', parts) }
}

/** @throws `ERR_MACHINE_DIFFERS` with the parts that only one side has */
export function requireSameHardware({ parts, processor }: Hardware, theirs: Requirements, { cpu, file, name }: MachineDefinition): void {
  const whileOff = 'Move it to a host of the same kind, or stop it and move it while it is off'
  // A source of an earlier version does not name its processor.
  if (theirs['processor'] !== undefined && theirs['processor'] !== processor) {
    const message = `the guest would find another processor on the target: ${processor}, and ${theirs['processor']} on the source`
    const advice =
      isImageName(name) || isInlineName(name)
        ? whileOff
        : `${whileOff}, or set "vendor=" and "phys-bits=" in the "cpu" of ${file} before it starts`
    throw machineError('ERR_MACHINE_DIFFERS', `${message}. ${advice}`)
  }
  // Both lists have the features of the model, also those that "cpu" takes away. They stay in them, since 3.1.0 expects them there.
  const isSeen = (part: string): boolean => !isTakenAway(/^processor feature (.+)/.exec(part)?.[1] ?? ' ', cpu)
  const differences = differencesOf(parts.filter(isSeen), listOf('hardware', theirs).filter(isSeen))
  if (differences === '') return
  const advice =
    isImageName(name) || isInlineName(name)
      ? `${whileOff}. A start with ${isImageName(name) ? '--image and ' : ''}a --cpu that both hosts offer gives it another processor`
      : `Give both nodes the same ${file} and firmware, with a "cpu" that both hosts offer, and list hot-plugged devices in "args"`
  throw machineError('ERR_MACHINE_DIFFERS', `the guest would find other hardware on the target: ${differences}. ${advice}`)
}

/** @param media - What each read-only drive holds. */
export function mediaRequirements(media: readonly string[]): Requirements {
  return { media: `${media.length}`, ...listRequirements('media', media) }
}

/** @throws `ERR_MACHINE_DIFFERS` with the drives that hold other bytes here. A source of an earlier version does not describe its own. */
export async function requireSameMedia(read: () => Promise<readonly string[]>, theirs: Requirements, file: string): Promise<void> {
  const differences = theirs['media'] === undefined ? '' : differencesOf(await read(), listOf('media', theirs))
  if (differences === '') return
  const advice = `Copy the source's files to where ${file} names them. If a medium was ejected or changed on the source, make the target's "args" say so`
  throw machineError(
    'ERR_MACHINE_DIFFERS',
    `the guest would read other bytes from a read-only drive on the target: ${differences}. ${advice}`,
  )
}

function listRequirements(key: string, lines: readonly string[]): Requirements {
  const pieces = lines.join('\n').match(PART_OF_LIST) ?? []
  return Object.fromEntries(pieces.map((piece, index) => [`${key} ${index}`, piece]))
}

function listOf(key: string, theirs: Requirements): readonly string[] {
  let list = ''
  for (let index = 0; theirs[`${key} ${index}`] !== undefined; index++) list += theirs[`${key} ${index}`]
  return list === '' ? [] : list.split('\n')
}

/** Names the lines that only one side has. It is empty if there are none. */
function differencesOf(own: readonly string[], theirs: readonly string[]): string {
  const only = (who: string, these: readonly string[], others: readonly string[]): string[] => {
    const left = these.filter((part) => !others.includes(part))
    const more = left.length > MAX_NAMED ? ` and ${left.length - MAX_NAMED} more` : ''
    return left.length === 0 ? [] : [`only ${who} has ${left.slice(0, MAX_NAMED).join(', ')}${more}`]
  }
  return [...only('the source', theirs, own), ...only('the target', own, theirs)].join('; ')
}
