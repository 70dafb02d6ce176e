import { link, mkdir, open, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { checkString, isZeros, messageOf, writeAll } from '@dwcp/base'
import type { WorkloadImage } from '@dwcp/interface'
import * as v from 'valibot'
import { badImage, rangeOf } from '../containers/archive.js'
import { compressionOf, decompressed } from '../containers/compression.js'
import { DiskRoom } from '../disks/disk-room.js'
import { type Image, ImageSchema } from '../disks/image-files.js'
import { sizeText } from '../errors.js'
import { runTool } from '../qemu/host.js'
import { ROOT } from '../qemu/inline-definition.js'
import type { Change } from './changes.js'
import { formatOfImage, sizeOfFixedVhd } from './image-format.js'
import { requireWhole } from './whole-image.js'

export const MAX_DISK_IMAGE_BYTES: number = 2 * 2 ** 40
/** A part from the middle of a split archive has no header, so only its name tells it. */
const PART_OF_ARCHIVE = /\.(zx?\d{2,}|(zip|7z|rar|tar|gz|xz|zst|bz2)\.\d{3,})$/i

/**
 * Opens a disk image for `node.run({ machine, diskImage })`: a file of qcow2, raw, vmdk, vdi, vhd or vhdx, which may be compressed. It is
 * read while it is sent.
 *
 * @example
 * ```ts
 * import { openDiskImage } from '@dwcp/core/machines'
 * await node.run({ machine: 'db', diskImage: await openDiskImage('debian.qcow2'), memory: '2GiB', ports: ['2222:22'] })
 * ```
 * @throws `ERR_MACHINE_IMAGE`
 */
export async function openDiskImage(path: string): Promise<WorkloadImage> {
  checkString('path', path)
  const status = await stat(path).catch((error: unknown) => Promise.reject(badImage(`${path} cannot be read (${messageOf(error)})`, error)))
  if (!status.isFile()) throw badImage(`${path} is no file`)
  if (PART_OF_ARCHIVE.test(path)) throw badImage(`${path} is a part of a split archive: unpack the disk from all its parts`)
  const image = rangeOf(path, 0, status.size)
  // The node decides this again, but only after the upload.
  if ((await compressionOf(image)) === undefined) await formatOfImage(path)
  return image
}

/** Takes the image of a start apart, by the names of the disks. What precedes the parts of further disks is for the first. */
export function imagesOfDisks(joined: WorkloadImage | undefined, { images = [] }: Change): ReadonlyMap<string, WorkloadImage> {
  const sent = images.flatMap(({ disk, lengthBytes }) => (lengthBytes === undefined ? [] : { disk, lengthBytes }))
  if (joined === undefined || sent.length === 0) return new Map(joined && [[ROOT, joined]])
  const rootBytes = sent.reduce((rest, { lengthBytes }) => rest - lengthBytes, joined.lengthBytes)
  const found = new Map<string, WorkloadImage>()
  let endBytes = joined.lengthBytes
  for (const { disk, lengthBytes } of [...(rootBytes > 0 ? [{ disk: ROOT, lengthBytes: rootBytes }] : []), ...sent].toReversed()) {
    endBytes -= lengthBytes
    const part = joined.path === undefined ? joined.parts?.at(-1 - found.size) : rangeOf(joined.path, endBytes, lengthBytes)
    if (endBytes < 0 || found.has(disk) || part?.lengthBytes !== lengthBytes) throw badImage(`it lacks a part for the disk ${disk}`)
    found.set(disk, part)
  }
  return found
}

/** Puts an image into `folder`, where nobody else can change it between the check of its header and its use. @throws `ERR_MACHINE_IMAGE` */
export async function receiveDiskImage(image: WorkloadImage, folder: string, disk: string = ROOT): Promise<Image> {
  await mkdir(folder, { recursive: true, mode: 0o700 })
  const path = join(folder, `image-of-${disk}`)
  const isLinked =
    image.path !== undefined &&
    (await compressionOf(image)) === undefined &&
    (await sizeOfFixedVhd(image.path)) === undefined &&
    (await link(image.path, path).then(
      () => true,
      () => false,
    ))
  if (!isLinked) await copy(image, path, new DiskRoom('the image', folder))
  const format = await formatOfImage(path)
  // QEMU's own driver may take the size of a VHD from its geometry, and would then cut the end of the disk off.
  const vhdBytes = format === 'raw' ? await sizeOfFixedVhd(path) : undefined
  if (vhdBytes !== undefined) await truncate(path, vhdBytes)
  const text = await runTool('qemu-img', ['info', '-f', format, '--output=json', path]).catch((error: unknown) => {
    throw badImage(`it is damaged, or no image of ${format}: ${messageOf(error).replaceAll(path, 'the image')}`, error)
  })
  await requireWhole(path, format)
  return v.parse(ImageSchema, JSON.parse(text))
}

async function copy(image: WorkloadImage, path: string, given: DiskRoom): Promise<void> {
  using room = given
  await using file = await open(path, 'wx')
  let lengthBytes = 0
  for await (const piece of decompressed(image, 'its file')) {
    if (lengthBytes + piece.length > MAX_DISK_IMAGE_BYTES)
      throw badImage(`it is larger than the limit of ${sizeText(MAX_DISK_IMAGE_BYTES)}`)
    if (!isZeros(piece)) await room.take(piece.length).then(() => writeAll(file, piece, lengthBytes))
    lengthBytes += piece.length
  }
  await file.truncate(lengthBytes)
}
