// What must be the same on both nodes. The source puts it into the manifest, and the target compares it with its own before any state is sent.
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import type { MachineDefinition } from './definition.js'
import { digestOfBase } from './disk-images.js'
import { differs, machineError, sizeText } from './errors.js'
import { diskNode } from './qemu-process.js'
import type { Qmp } from './qmp.js'

type Requirements = Readonly<Record<string, string>>

/** What a running QEMU presents to its guest. */
export interface Hardware {
  readonly type: string
  readonly accelerator: string
  /** The most bytes that all blocks of memory can have together. */
  readonly memoryBytes: number
  /** Features of the processor, devices and blocks of memory, each as a phrase. */
  readonly parts: readonly string[]
}

const Properties = v.array(v.object({ name: v.string(), type: v.string() }))
const Pci = v.array(
  v.object({
    devices: v.array(v.object({ slot: v.number(), function: v.number(), id: v.object({ vendor: v.number(), device: v.number() }) })),
  }),
)
const Drives = v.array(
  v.object({ device: v.string(), inserted: v.optional(v.object({ ro: v.boolean(), file: v.string(), 'node-name': v.string() })) }),
)
const Model = v.object({ model: v.object({ props: v.record(v.string(), v.unknown()) }) })
/** A value of a manifest has at most 1,024 characters. */
const PART_OF_LIST = /.{1,1000}/gs
const MAX_NAMED = 8

/** Describes what a definition says of the guest's memory, processors and disks. */
export async function requirementsOf(definition: MachineDefinition): Promise<Requirements> {
  const { cpu, cpus, disks, memory } = definition
  const all: Record<string, string> = {
    memory: sizeText(memory),
    cpus: `${cpus}`,
    cpu,
    disks: disks.map(({ size }) => sizeText(size)).join(', ') || 'none',
  }
  for (const [index, { base }] of disks.entries())
    all[`disks[${index}].base`] = base === undefined ? 'none' : await digestOfBase(base, definition)
  return all
}

/** @throws `ERR_MACHINE_DIFFERS` with the first key in which this node's definition differs */
export async function requireSameDefinition(definition: MachineDefinition, theirs: Requirements): Promise<void> {
  for (const [key, value] of Object.entries(await requirementsOf(definition))) {
    if (theirs[key] === value) continue
    const what = key.endsWith('.base') ? `the base image ("${key}") is another one:` : `"${key}" is`
    throw differs(definition.file, what, value, theirs[key])
  }
}

export async function readHardware(qmp: Qmp, { cpu }: MachineDefinition): Promise<Hardware> {
  const [type, kvm, blocks, [pci], model, [first], ...devices] = await Promise.all([
    qmp.query(v.string(), 'qom-get', { path: '/machine', property: 'type' }),
    qmp.query(v.object({ enabled: v.boolean() }), 'query-kvm'),
    qmp.query(v.string(), 'human-monitor-command', { 'command-line': 'info ramblock' }),
    qmp.query(Pci, 'query-pci'),
    qmp.query(Model, 'query-cpu-model-expansion', { type: 'static', model: { name: cpu.split(',')[0] } }),
    qmp.query(v.array(v.object({ 'qom-path': v.string() })), 'query-cpus-fast'),
    qmp.query(Properties, 'qom-list', { path: '/machine/peripheral' }),
    qmp.query(Properties, 'qom-list', { path: '/machine/peripheral-anon' }),
  ])
  const lacking = await qmp.query(v.array(v.string()), 'qom-get', { path: first?.['qom-path'], property: 'unavailable-features' })
  const features = Object.keys(model.model.props).filter((name) => model.model.props[name] === true)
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
    // QEMU resizes the tables of the firmware to those of the source.
    ...memories.filter(({ name }) => !name.startsWith('/rom@')).map(({ name, size }) => `memory or ROM ${name} of ${sizeText(size)}`),
  ]
  const memoryBytes = memories.reduce((sum, { size }) => sum + size, 0)
  return { type: type.replace(/-machine$/, ''), accelerator: kvm.enabled ? 'kvm' : 'tcg', memoryBytes, parts }
}

export function hardwareRequirements({ accelerator, parts, type }: Hardware): Requirements {
  const pieces = parts.join('\n').match(PART_OF_LIST) ?? []
  return { type, accelerator, ...Object.fromEntries(pieces.map((piece, index) => [`hardware ${index}`, piece])) }
}

/** @throws `ERR_MACHINE_DIFFERS` with the parts that only one side has */
export function requireSameHardware({ parts: own }: Hardware, theirs: Requirements, { file }: MachineDefinition): void {
  let list = ''
  for (let index = 0; theirs[`hardware ${index}`] !== undefined; index++) list += theirs[`hardware ${index}`]
  const parts = list.split('\n')
  const only = (who: string, these: readonly string[], others: readonly string[]): string[] => {
    const left = these.filter((part) => !others.includes(part))
    const more = left.length > MAX_NAMED ? ` and ${left.length - MAX_NAMED} more` : ''
    return left.length === 0 ? [] : [`only ${who} has ${left.slice(0, MAX_NAMED).join(', ')}${more}`]
  }
  const differences = [...only('the source', parts, own), ...only('this node', own, parts)]
  if (differences.length === 0) return
  const advice = `Give both nodes the same ${file} and firmware, with a "cpu" that both hosts offer, and list hot-plugged devices in "args"`
  throw machineError('ERR_MACHINE_DIFFERS', `the guest would find other hardware here: ${differences.join('; ')}. ${advice}`)
}

/** @throws `ERR_MIGRATION_UNSUPPORTED` if the machine has a device or a drive that no migration carries */
export async function requireMovable(qmp: Qmp, { disks, name }: MachineDefinition): Promise<void> {
  const [migration, drives] = await Promise.all([
    qmp.query(v.object({ 'blocked-reasons': v.optional(v.array(v.string()), []) }), 'query-migrate'),
    qmp.query(Drives, 'query-block'),
  ])
  const own = disks.map((_, index) => diskNode(index))
  // The variables of UEFI travel as memory.
  const others = drives.flatMap(({ device, inserted }) =>
    inserted && !inserted.ro && !own.includes(inserted['node-name']) && !device.startsWith('pflash')
      ? [`it writes to ${inserted.file}, which is not among its "disks" and would stay behind`]
      : [],
  )
  const reasons = [...migration['blocked-reasons'], ...others]
  if (reasons.length > 0) throw new DwcpError('ERR_MIGRATION_UNSUPPORTED', `the machine ${name} cannot move: ${reasons.join('; ')}`)
}
