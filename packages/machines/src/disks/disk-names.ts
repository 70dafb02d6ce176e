// A disk without a name is called by its place in the list, so the disks after one that is taken out would change their files.
import { basename } from 'node:path'
import { machineError, sizeText } from '../errors.js'
import type { MachineDefinition } from '../qemu/definition.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import { sizeOfDisk } from '../qemu/recorded-settings.js'

type Disk = MachineDefinition['disks'][number]

/** A disk that a machine has, by the name that its file has. */
export interface FormerDisk extends Pick<Disk, 'base' | 'from' | 'size' | 'sizeInFile'> {
  readonly name: string
}

const isNumber = (name: string): boolean => /^\d+$/.test(name)

/** Says why a list of disks might give the guest another disk than its user means. Undefined if each entry can mean only one. */
export function whyAmbiguous(former: readonly FormerDisk[], disks: readonly Disk[]): string | undefined {
  const entries = disks.flatMap((disk, index) => (disk.role ? [] : [{ disk, index, name: disk.name ?? `${index}` }]))
  const numbered = former.filter(({ name }) => isNumber(name))
  if (numbered.every((one) => entries.some(({ name }) => name === one.name))) return undefined
  const isLike = ({ base, from, size }: Disk, one: FormerDisk): boolean =>
    (base ?? from) === (one.base ?? one.from) && (size === one.size || size === one.sizeInFile)
  for (const { disk, index, name } of entries) {
    const own = former.find((one) => one.name === name)
    if (own === undefined && !isNumber(name)) return `"disks[${index}]" is new, or is one of them under another name`
    const isLater = numbered.some((one) => Number(one.name) > index && isLike(disk, one))
    if (disk.name === undefined && (isLater || own === undefined || !isLike(disk, own))) return `"disks[${index}]" could be any of them`
  }
  return undefined
}

/** @throws `ERR_MACHINE_DISKS` if a definition leaves out a disk without a name, and does not make clear which */
export async function requireClearDisks(files: MachineFiles, definition: MachineDefinition): Promise<void> {
  // 3.0.0 did not sync its record.
  const recorded = (await files.readRecord().catch(() => undefined))?.definition
  const former: FormerDisk[] = []
  for (const path of files.presentDisks().toSorted()) {
    const name = /^disk-(.+)\.qcow2$/.exec(basename(path))?.[1]
    const disk = recorded ? recorded.disks[files.disksOf(recorded).indexOf(path)] : { size: await sizeOfDisk(path) }
    const isListedAgain = disk === undefined && files.disksOf(definition).includes(path)
    if (name !== undefined && (disk !== undefined || isListedAgain)) former.push({ size: await sizeOfDisk(path), ...disk, name })
  }
  const why = whyAmbiguous(former, definition.disks)
  if (why === undefined) return
  const had = former.map(({ name, size }) => `"${name}" (${sizeText(size)})`).join(', ')
  const advice = `Give each disk that stays that name, as in { "name": "${former.at(-1)?.name}", "size": … }. To rename one, rename its file in ${files.directory} to disk-NAME.qcow2`
  throw machineError('ERR_MACHINE_DISKS', `${definition.file} leaves out one of the disks ${had}, and ${why}. ${advice}`)
}
