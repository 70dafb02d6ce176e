import * as v from 'valibot'
import { runTool } from '../qemu/host.js'
import { hasData } from '../qemu/stream/nbd-client.js'
import type { DiskRoom } from './disk-room.js'
import type { Image } from './image-files.js'
import { serveImage } from './image-server.js'

type Source = Pick<Image, 'filename' | 'format' | 'virtual-size'>

const Measure = v.pipe(v.string(), v.parseJson(), v.object({ required: v.number() }))
const CHUNK_BYTES = 1 << 20
const ZERO_CLUSTER = Buffer.alloc(64 << 10)

/**
 * Reserves the room for a disk that holds all that an image and its bases hold.
 *
 * @param heldBytes - What the disk holds of that already.
 * @throws `ERR_MACHINE_NO_ROOM`
 */
export async function reserveForCopy(room: DiskRoom, image: Source, heldBytes = 0): Promise<void> {
  const words = ['measure', '-U', '--output=json', '-O', 'qcow2', '-f', image.format, image.filename]
  const { required } = v.parse(Measure, await runTool('qemu-img', words))
  // That is quick, but it also counts the zeros of an image without holes, which the copy leaves out.
  await room.reserve(required - heldBytes).catch(async () => room.reserve((await countData(image)) - heldBytes))
}

async function countData({ filename, format, 'virtual-size': lengthBytes }: Source): Promise<number> {
  await using image = await serveImage(filename, 'read', { threads: 0, signal: new AbortController().signal, format })
  const buffer = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  let dataBytes = 0
  for await (const part of image.allocation.parts({ offsetBytes: 0, lengthBytes })) {
    for (let at = 0; at < part.lengthBytes && hasData(part.flags); at += CHUNK_BYTES) {
      const range = { offsetBytes: part.offsetBytes + at, lengthBytes: Math.min(CHUNK_BYTES, part.lengthBytes - at) }
      await image.client.read([range], buffer.fill(0, range.lengthBytes))
      for (let from = 0; from < range.lengthBytes; from += ZERO_CLUSTER.length)
        if (!ZERO_CLUSTER.equals(buffer.subarray(from, from + ZERO_CLUSTER.length))) dataBytes += ZERO_CLUSTER.length
    }
  }
  return dataBytes
}
