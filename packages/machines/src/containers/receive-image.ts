import { mkdir, open } from 'node:fs/promises'
import { join } from 'node:path'
import { writeAll } from '@dwcp/base'
import type { WorkloadImage } from '@dwcp/interface'
import { DiskRoom } from '../disks/disk-room.js'
import { sizeText } from '../errors.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import { badImage, filesOfTar } from './archive.js'
import { decompressed } from './compression.js'
import { type Image, readImage } from './read-image.js'

export const MAX_IMAGE_BYTES: number = 4 * 2 ** 30

/** The folder in which an image is prepared for a machine. A node that starts removes what a crash has left of it. */
export const scratchOf = ({ directory }: MachineFiles): string => `${directory}.image`

/** A tar file can have its index at its end, so it is read from a copy in `folder`. @throws `ERR_MACHINE_IMAGE` */
export async function receiveImage(archive: WorkloadImage, folder: string): Promise<Image> {
  const tooLarge = (): Error => badImage(`it is larger than the limit of ${sizeText(MAX_IMAGE_BYTES)}`)
  if (archive.lengthBytes > MAX_IMAGE_BYTES) throw tooLarge()
  await mkdir(folder, { recursive: true, mode: 0o700 })
  using room = new DiskRoom('the image', folder)
  await room.reserve(archive.lengthBytes)
  const path = join(folder, 'image.tar')
  await using file = await open(path, 'w')
  let lengthBytes = 0
  for await (const piece of decompressed(archive, 'its file')) {
    lengthBytes += piece.length
    if (lengthBytes > MAX_IMAGE_BYTES) throw tooLarge()
    await room.take(piece.length)
    await writeAll(file, piece)
  }
  return await readImage(await filesOfTar(path))
}
