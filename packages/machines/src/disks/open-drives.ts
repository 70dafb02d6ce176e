// The drives of a running QEMU, and what the guest reads from those that no move carries.
import { readdir, readlink, realpath, stat } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import type { MachineDefinition } from '../qemu/definition.js'
import { digestOfFile } from '../qemu/file-content.js'
import { diskNode, type QemuProcess } from '../qemu/qemu-process.js'
import type { Qmp } from '../qemu/qmp.js'
import { filesOfImage, type Image, ImageSchema } from './image-files.js'

/** A drive that has a medium. */
export interface Drive {
  /** QEMU's name for it, or else the path of its device. */
  readonly name: string
  /**
   * - `disk`: one of the definition's disks, which a move sends.
   * - `flash`: the firmware or its variables, which QEMU sends as memory.
   * - `other`: a drive from the arguments or from a monitor, which no move carries.
   */
  readonly kind: 'disk' | 'flash' | 'other'
  readonly node: string
  readonly isReadOnly: boolean
  /** Whether QEMU may use the file. It says so from 10.0 on. */
  readonly isActive: boolean | undefined
  readonly image: Image
}

const Drives = v.array(
  v.object({
    device: v.string(),
    qdev: v.optional(v.string(), ''),
    inserted: v.optional(v.object({ ro: v.boolean(), 'node-name': v.string(), active: v.optional(v.boolean()), image: ImageSchema })),
  }),
)

/** The name of the job that copies the writes to a disk of a durable machine, and of the filter that it puts above that disk. */
export const tapNode = (index: number): string => `dwcp-tap-${index}`

/** The name of the filter above that one, which notes what the guest trims. */
export const topNode = (index: number): string => `dwcp-top-${index}`

export async function readDrives(qmp: Qmp, { disks }: Pick<MachineDefinition, 'disks'>): Promise<readonly Drive[]> {
  const own = disks.map((_, index) => diskNode(index))
  return (await qmp.query(Drives, 'query-block')).flatMap(({ device, inserted, qdev }) => {
    if (inserted === undefined) return []
    const { active: isActive, 'node-name': name, ro: isReadOnly } = inserted
    const node = own.find((_, index) => name === tapNode(index) || name === topNode(index)) ?? name
    let { image } = inserted
    // A durable machine's disk has no base, so it lies below all filters.
    while (node !== name && image.format !== 'qcow2' && image['backing-image']) image = image['backing-image']
    const kind = own.includes(node) ? 'disk' : /^\/machine\/system\.flash\d$/.test(qdev) ? 'flash' : 'other'
    return [{ name: device || qdev, kind, node, isReadOnly, isActive, image }]
  })
}

/** The digest of the base of each disk, or `none`. It is that of the files that QEMU has open. */
export function digestsOfOpenBases(qemu: QemuProcess, definition: MachineDefinition, drives: readonly Drive[]): Promise<string[]> {
  const bases = definition.disks.map((_, index) => drives.find(({ node }) => node === diskNode(index))?.image['backing-image'])
  return Promise.all(bases.map(async (base) => (base === undefined ? 'none' : digestOfOpenImage(qemu, definition, base))))
}

/** What each read-only drive holds, as a phrase: a CD-ROM, cloud-init's seed, a disk with data. */
export function describeMedia(qemu: QemuProcess, definition: MachineDefinition, drives: readonly Drive[]): Promise<string[]> {
  const describe = async ({ image, name }: Drive): Promise<string> => {
    const { window } = filesOfImage(image)
    return `${await digestOfOpenImage(qemu, definition, image)} as ${image['virtual-size']} bytes${window} in the drive ${name}`
  }
  return Promise.all(drives.filter(({ isReadOnly, kind }) => kind === 'other' && isReadOnly).map(describe))
}

async function digestOfOpenImage(qemu: QemuProcess, definition: MachineDefinition, image: Image): Promise<string> {
  const digests = filesOfImage(image).names.map(async (name) => {
    const open = await openFileOf(qemu.pid, resolve(dirname(definition.file), name))
    if (open !== undefined) return digestOfFile(open)
    const why = `QEMU does not have a file of that name open, so it is on a server, or the name has been given to another file since`
    const advice = 'Put the file back, eject the medium, or start the machine anew from a local file'
    throw machineError('ERR_MACHINE_DISKS', `what ${definition.name} reads from ${name} cannot be compared: ${why}. ${advice}`)
  })
  return (await Promise.all(digests)).join(' over ')
}

/** A path to the file that a process has opened under a name. It goes on reading that file when another one takes the name. */
async function openFileOf(pid: number, path: string): Promise<string | undefined> {
  const identityOf = (file: string): Promise<string | undefined> =>
    stat(file, { bigint: true }).then(
      ({ dev, ino }) => `${dev} ${ino}`,
      () => undefined,
    )
  const links = (await readdir(`/proc/${pid}/fd`)).map((descriptor) => `/proc/${pid}/fd/${descriptor}`)
  const deleted = `${join(await realpath(dirname(path)).catch(() => dirname(path)), basename(path))} (deleted)`
  const [named, identities, targets] = await Promise.all([
    identityOf(path),
    Promise.all(links.map(identityOf)),
    Promise.all(links.map((link) => readlink(link).catch(() => undefined))),
  ])
  const candidates = links.filter((_, index) => targets[index] === deleted || (named !== undefined && identities[index] === named))
  // Two drives that were given the old and the new file of one name cannot be told apart.
  return new Set(candidates.map((link) => identities[links.indexOf(link)])).size === 1 ? candidates[0] : undefined
}
