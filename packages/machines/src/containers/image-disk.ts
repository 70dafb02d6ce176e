// Writes the first content of the disk of an image's machine. The layers are only verified and copied: the guest unpacks them.
import { type FileHandle, open } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { readFileLimited, writeAll } from '@dwcp/base'
import { DiskRoom } from '../disks/disk-room.js'
import { machineError, sizeText } from '../errors.js'
import { padded, prepareBoot, withInit } from './boot-loader.js'
import { decompressed } from './compression.js'
import { COMMAND_LINE, INIT } from './guest-init.js'
import { type Extent, type ImageSettings, SETTINGS_END, writesOf } from './image-settings.js'
import { type Image, verified } from './read-image.js'

export interface DiskPlan {
  readonly image: Image
  /** The folder of the kernel. */
  readonly kernel: string
  readonly sizeBytes: number
  readonly settings: Omit<ImageSettings, 'tools' | 'layers' | 'packed'>
}

type WrittenLayers = Pick<ImageSettings, 'layers' | 'packed'>

export const STEP_BYTES: number = 1 << 20
const KERNEL_FILE = { maxBytes: 64 << 20 }
/** The guest looks for this at the beginning of the layers, since it is gone once they are unpacked. */
const PACKED_MARK = 'layers:'
/** What the file system needs beside the layers, for its journal and the tools. */
const SPARE_BYTES = 32 << 20

/** Writes a raw disk to `path`. @throws `ERR_MACHINE_IMAGE` if a layer is damaged; `ERR_MACHINE_NO_ROOM` if the disk is too small */
export async function writeImageDisk(path: string, { image, kernel, settings, sizeBytes }: DiskPlan): Promise<void> {
  const { boot, toolsTar } = await readKernel(kernel)
  await using file = await open(path, 'w', 0o600)
  using disk = new DiskWriter(path, file, SETTINGS_END, sizeBytes)
  const [payloadOffset] = await disk.append([boot.payload])
  const tools = await disk.append([toolsTar])
  const all = { ...settings, tools, ...(await appendLayers(disk, image)) }
  for (const [offset, bytes] of [...writesOf(all), [0, boot.sector(payloadOffset, disk.end)] as const]) await writeAll(file, bytes, offset)
}

/** What the first disks of all machines with this kernel have in common, up to their layers. */
export async function readDiskHead(kernel: string): Promise<Buffer> {
  const { boot, toolsTar } = await readKernel(kernel)
  return Buffer.concat([Buffer.alloc(SETTINGS_END), padded(boot.payload, STEP_BYTES), padded(toolsTar, STEP_BYTES)])
}

/** Writes only the layers to a raw disk, from `startBytes` on. @throws as {@link writeImageDisk} */
export async function writeLayers(path: string, image: Image, startBytes: number, sizeBytes: number): Promise<WrittenLayers> {
  await using file = await open(path, 'w', 0o600)
  using disk = new DiskWriter(path, file, startBytes, sizeBytes)
  return await appendLayers(disk, image)
}

async function readKernel(folder: string): Promise<{ readonly boot: ReturnType<typeof prepareBoot>; readonly toolsTar: Buffer }> {
  const read = (name: string): Promise<Buffer> => readFileLimited(join(folder, name), KERNEL_FILE)
  return { boot: prepareBoot(await read('vmlinuz'), withInit(await read('initrd'), INIT), COMMAND_LINE), toolsTar: await read('tools.tar') }
}

async function appendLayers(disk: DiskWriter, image: Image): Promise<WrittenLayers> {
  const [packedOffset] = await disk.append([Buffer.from(PACKED_MARK)])
  const layers: Extent[] = []
  for (const [index, layer] of image.layers.entries()) {
    const what = `its layer ${index + 1}`
    const blob = { lengthBytes: layer.lengthBytes, stream: () => verified(layer.stream(), layer.digest, what) }
    layers.push(await disk.append(verified(decompressed(blob, what), layer.diffId, `the content of ${what}`)))
  }
  return { layers: layers.filter(([, length]) => length > 0), packed: [packedOffset, disk.end - packedOffset] }
}

class DiskWriter implements Disposable {
  end: number
  readonly #file: FileHandle
  readonly #sizeBytes: number
  readonly #room: DiskRoom

  constructor(path: string, file: FileHandle, startBytes: number, sizeBytes: number) {
    this.end = startBytes
    this.#file = file
    this.#sizeBytes = sizeBytes
    this.#room = new DiskRoom('the layers of the image', dirname(path))
  }

  async append(pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<Extent> {
    const start = this.end
    for await (const piece of pieces) {
      // The layers lie on the disk twice until they are unpacked. This also ends a small file that decompresses without end.
      if (2 * (this.end + piece.length) + SPARE_BYTES > this.#sizeBytes) {
        const message = `a disk of ${sizeText(this.#sizeBytes)} is too small for the image: it needs twice the size of the unpacked layers, and 100 MiB`
        throw machineError('ERR_MACHINE_NO_ROOM', message)
      }
      await this.#room.take(piece.length)
      await writeAll(this.#file, piece, this.end)
      this.end += piece.length
    }
    const length = this.end - start
    this.end = Math.ceil(this.end / STEP_BYTES) * STEP_BYTES
    return [start, length]
  }

  [Symbol.dispose](): void {
    this.#room[Symbol.dispose]()
  }
}
