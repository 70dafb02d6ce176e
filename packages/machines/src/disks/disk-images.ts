import { existsSync } from 'node:fs'
import { rename, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { messageOf } from '@dwcp/base'
import * as v from 'valibot'
import { machineError, sizeText } from '../errors.js'
import type { MachineDefinition } from '../qemu/definition.js'
import { digestOfFile } from '../qemu/file-content.js'
import { runTool } from '../qemu/host.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import { sizeOfDisk } from '../qemu/recorded-settings.js'
import { type Base, requireRecordedBases } from './base-record.js'
import { fillBuiltInDrive } from './built-in-drives.js'
import { reserveForCopy } from './copy-room.js'
import { DiskRoom } from './disk-room.js'
import { filesOfImage, type Image, ImageSchema } from './image-files.js'

/** Copies an image into a disk that has just been created, and so holds only zeros. */
const FILL_NEW_DISK = ['convert', '-n', '--target-is-zero', '-t', 'writeback', '-O', 'qcow2']
const Backed = v.object({ 'full-backing-filename': v.optional(v.string()) })

/**
 * Creates the disks that are missing, and checks the bases of the others. A disk that arrives gets its content from the source, so its
 * `from` is not needed.
 */
export async function createDisks(files: MachineFiles, definition: MachineDefinition, isIncoming: boolean): Promise<void> {
  const made = new Set<number>()
  for (const [index, { base, format, from, role, size }] of definition.disks.entries()) {
    const disk = files.disk(index, definition.disks[index])
    if (existsSync(disk)) continue
    made.add(index)
    const path = base ?? (isIncoming ? undefined : from)
    const [image] = path === undefined ? [] : await chainOf(path, definition, format)
    if (image !== undefined && image['virtual-size'] > size) {
      const message = `"disks[${index}].size" is ${sizeText(size)}, which is less than the ${sizeText(image['virtual-size'])} of ${path}`
      throw machineError('ERR_MACHINE_DEFINITION', `${definition.file}: ${message}`)
    }
    // A disk gets its name only when it is whole, since one that has it is never made again.
    const part = `${disk}.part`
    using room = new DiskRoom(`a copy of ${path}`, files.directory)
    if (base === undefined && image !== undefined) await reserveForCopy(room, image)
    try {
      const backing = base !== undefined && image !== undefined ? ['-b', base, '-F', image.format] : []
      await runTool('qemu-img', ['create', '-q', '-f', 'qcow2', ...backing, part, `${size}`])
      if (base === undefined && image !== undefined) await runTool('qemu-img', [...FILL_NEW_DISK, '-f', image.format, image.filename, part])
      if (role !== undefined && !isIncoming) await fillBuiltInDrive(role, part, definition)
      await rename(part, disk)
    } finally {
      await rm(part, { force: true })
    }
  }
  await requireSameBases(files, definition, made)
}

/** Makes the disks larger whose `size` was raised. One over another base than its definition's is left as it is, to be refused. */
export async function growDisks(files: MachineFiles, definition: MachineDefinition): Promise<void> {
  for (const [index, { base, role, size }] of definition.disks.entries()) {
    const disk = files.disk(index, definition.disks[index])
    if (role !== undefined || (await sizeOfDisk(disk)) >= size) continue
    try {
      const image = v.parse(Backed, JSON.parse(await runTool('qemu-img', ['info', '-f', 'qcow2', '--output=json', disk])))
      if (image['full-backing-filename'] === base) await runTool('qemu-img', ['resize', '-q', '-f', 'qcow2', disk, `${size}`])
    } catch (error) {
      throw machineError('ERR_MACHINE_DISKS', `${disk} cannot grow to ${sizeText(size)}: ${messageOf(error)}`, error)
    }
  }
}

/**
 * Refuses a machine that has lost the file of a disk, unless its definition no longer lists that disk.
 * @throws `ERR_MACHINE_DISKS`
 */
export async function requireFormerDisks(files: MachineFiles, id: string, definition: MachineDefinition): Promise<void> {
  const missing = (await files.missingDisks()).filter((path) => files.disksOf(definition).includes(path))
  if (missing.length === 0) return
  const otherwise =
    (await files.readMark()) === undefined
      ? 'start the machine with --blank-disks, which makes only the missing disks anew'
      : 'make a blank one with qemu-img create, since --blank-disks is not for an old copy'
  throw machineError(
    'ERR_MACHINE_DISKS',
    `${id} has lost ${missing.join(' and ')}. Put the file back, or restore a backup. If there is neither, ${otherwise}`,
  )
}

/** @throws `ERR_MACHINE_DISKS` if a base holds other bytes than when its disk was made, unless that disk is among the new ones */
export async function requireSameBases(files: MachineFiles, definition: MachineDefinition, made?: ReadonlySet<number>): Promise<void> {
  const bases: Base[] = []
  for (const [index, { base, name = `${index}` }] of definition.disks.entries())
    if (base !== undefined) bases.push({ name, paths: await filesOfBase(base, definition), isNew: made?.has(index) === true })
  await requireRecordedBases(files, bases)
}

/** A digest of the bytes of a base image and of those that it builds on. Each file is read again only when it has changed. */
export async function digestOfBase(path: string, definition: MachineDefinition): Promise<string> {
  return (await Promise.all((await filesOfBase(path, definition)).map(digestOfFile))).join(' over ')
}

/** The file of a base image, and those that it builds on. */
export async function filesOfBase(path: string, definition: MachineDefinition): Promise<readonly string[]> {
  const names = (await chainOf(path, definition)).flatMap((image) => filesOfImage(image).names)
  return [...new Set(names)].map((name) => resolve(dirname(definition.file), name))
}

/** Describes an image, and then those that it builds on. @throws `ERR_MACHINE_DEFINITION` */
export async function chainOf(path: string, { file }: MachineDefinition, format?: string): Promise<readonly Image[]> {
  if (!existsSync(path)) throw machineError('ERR_MACHINE_DEFINITION', `${file} names the image ${path}, which is missing on this node`)
  const words = ['info', '--force-share', '--backing-chain', '--output=json', ...(format === undefined ? [] : ['-f', format]), path]
  const text = await runTool('qemu-img', words).catch((error: unknown) => {
    throw machineError('ERR_MACHINE_DEFINITION', `${file} names the image ${path}, which cannot be read: ${messageOf(error)}`, error)
  })
  return v.parse(v.array(ImageSchema), JSON.parse(text))
}
