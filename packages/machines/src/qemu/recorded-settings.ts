// What a machine that exists keeps, although its definition would give a new one something else: its processor, its MAC address, and
// disks that have grown.
import { open } from 'node:fs/promises'
import { codeOf } from '@dwcp/base'
import { MAC } from '../network/bridge-card.js'
import { bytesOf, DEFAULT_CPU, MAX_TOTAL_BYTES, type MachineDefinition } from './definition.js'
import { asFlat, asRequired } from './durable-definition.js'
import type { MachineFiles } from './machine-files.js'
import { PAGE_BYTES } from './stream/stream-format.js'

/** The processor that 3.0.0 gave to a definition without one. */
const FORMER_DEFAULT_CPU = 'qemu64'
/** Where the header of a qcow2 image has the size of its disk. */
const SIZE_OFFSET = 24

/** The definition of the machine whose disks are in a directory. */
export async function asStored(definition: MachineDefinition, files: MachineFiles): Promise<MachineDefinition> {
  if (!files.hasDisks) return definition
  // 3.0.0 did not sync its record.
  const former = await files.readRecord().then(
    (record) => record.definition,
    () => undefined,
  )
  const kept = { ...(former?.isFlat ? asFlat(definition) : definition), ...(former?.durable && { durable: former.durable }) }
  const sizes = await Promise.all(files.disksOf(definition).map(sizeOfDisk))
  return withSizes(withCpu(withMac(kept, former?.mac), former?.cpu ?? FORMER_DEFAULT_CPU), sizes)
}

/** The definition of a machine that arrives with these requirements. They choose its MAC address, one of two defaults, and larger disks. */
export function asSent(definition: MachineDefinition, theirs: Readonly<Record<string, string>>): MachineDefinition {
  return withSizes(
    withCpu(withMac(asRequired(definition, theirs), theirs['mac']), theirs['cpu']),
    theirs['disks']?.split(', ').map((text) => bytesOf(text.replace(/ as .*/, ''))) ?? [],
  )
}

/** Takes over the sizes of the disks that have grown, and returns the same object if none has. Other differences are left to be refused. */
export function withSizes(definition: MachineDefinition, sizes: readonly number[]): MachineDefinition {
  const disks = definition.disks.map((disk, index) => {
    const size = sizes[index] ?? 0
    return disk.role === undefined && size > disk.size && size % PAGE_BYTES === 0 ? { sizeInFile: disk.size, ...disk, size } : disk
  })
  const isSame = disks.every((disk, index) => disk === definition.disks[index])
  const totalBytes = disks.reduce((sum, { role, size }) => sum + (role === undefined ? size : 0), 0)
  return isSame || totalBytes > MAX_TOTAL_BYTES ? definition : { ...definition, disks }
}

/** Gives a machine on a bridge this address, unless it has one. */
export function withMac(definition: MachineDefinition, mac: string | undefined): MachineDefinition {
  return definition.bridge !== undefined && mac !== undefined && MAC.test(mac) ? { mac, ...definition } : definition
}

function withCpu(definition: MachineDefinition, former: string | undefined): MachineDefinition {
  return definition.cpu === DEFAULT_CPU && former === FORMER_DEFAULT_CPU ? { ...definition, cpu: former } : definition
}

/** It is 0 for a disk that has yet to be made. QEMU refuses a file that is no qcow2 image. */
export async function sizeOfDisk(path: string): Promise<number> {
  const file = await open(path, 'r').catch((error: unknown) => (codeOf(error) === 'ENOENT' ? undefined : Promise.reject(error)))
  try {
    const size = Buffer.alloc(8)
    await file?.read(size, 0, size.length, SIZE_OFFSET)
    return Number(size.readBigUInt64BE())
  } finally {
    await file?.close()
  }
}
