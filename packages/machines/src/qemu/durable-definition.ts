// The gate is the only fence of a durable machine, so its guest must have no other way to be heard or to write.
import { open } from 'node:fs/promises'
import { durableSettings } from '@dwcp/base/durable'
import type { DurableSettings } from '@dwcp/interface'
import { machineError } from '../errors.js'
import type { MachineDefinition } from './definition.js'

const NETWORK = 'gives the guest a network that does not end in its node: name a "bridge" or publish "ports" instead'
const SHARES = 'lets the guest reach the host without its node'
/** The options of QEMU that would get round the gate, each with a test of its value. Drives are checked when QEMU has opened them. */
const BYPASSES: readonly (readonly [option: RegExp, value: RegExp, why: string])[] = [
  [/^(nic|net)$/, /^(?!none$)/, NETWORK],
  [/^netdev$/, /^/, NETWORK],
  [/^object$/, /(^|qom-type=|"qom-type"\s*:\s*")filter-(mirror|redirector)/, NETWORK],
  [/^(virtfs|fsdev|usbdevice)$/, /^/, SHARES],
  [/^readconfig$/, /^/, 'may add any device: write its options into "args"'],
  [/^device$/, /(^|driver=|"driver"\s*:\s*")(vfio|vhost|usb-host|usb-redir|usb-mtp|ivshmem|virtio-pmem|nvdimm)/, SHARES],
  [/^(serial|parallel|chardev|debugcon)$/, /^(mon:)?(tcp|udp|telnet|tn3270|websocket|unix|socket|pipe|pty|spice|\/dev\/)|backend=/, SHARES],
]
/** Where the header of a qcow2 image says whether it has a base. */
const BASE_OFFSET = 8

/** The definition with which a machine runs as a durable one. @throws `ERR_MACHINE_DEFINITION` */
export function asDurable(definition: MachineDefinition, settings: Partial<DurableSettings>): MachineDefinition {
  const { args, disks } = definition
  if (disks.length === 0) throw notDurable(definition, 'it has no "disks" that replicas could hold')
  for (const [index, argument] of args.entries()) {
    const [, name] = /^--?(.+)/.exec(argument) ?? []
    const next = args[index + 1] ?? ''
    const why = BYPASSES.find(([option, value]) => name !== undefined && option.test(name) && value.test(next))?.[2]
    if (why !== undefined) throw notDurable(definition, `${argument} ${next} in "args" ${why}`)
  }
  return { ...asFlat(definition), durable: durableSettings(settings) }
}

/** Copies each base into its disk, so that a keeper holds all of it and needs no file of its own. */
export function asFlat(definition: MachineDefinition): MachineDefinition {
  if (definition.disks.every(({ base }) => base === undefined)) return definition
  return { ...definition, isFlat: true, disks: definition.disks.map(({ base, ...disk }) => (base ? { ...disk, from: base } : disk)) }
}

/** What a target or a keeper must be told, beyond what its own definition says. */
export function durableRequirements({ durable, isFlat }: MachineDefinition): Readonly<Record<string, string>> {
  const { note = '', ...settings } = durable ?? {}
  return { ...(isFlat && { flat: 'yes' }), ...(durable && { kept: JSON.stringify(settings), 'kept note': note }) }
}

/** Applies the {@link durableRequirements} of another node. */
export function asRequired(definition: MachineDefinition, theirs: Readonly<Record<string, string>>): MachineDefinition {
  const flat = theirs['flat'] === undefined ? definition : asFlat(definition)
  return theirs['kept'] === undefined ? flat : asDurable(flat, { ...JSON.parse(theirs['kept']), note: theirs['kept note'] ?? '' })
}

export async function hasBase(path: string): Promise<boolean> {
  const file = await open(path, 'r')
  try {
    return (await file.read(Buffer.alloc(8), 0, 8, BASE_OFFSET)).buffer.readBigUInt64BE() !== 0n
  } finally {
    await file.close()
  }
}

export function notDurable({ file, name }: MachineDefinition, why: string): Error {
  return machineError('ERR_MACHINE_DEFINITION', `${file}: ${name} cannot be durable, since ${why}`)
}
