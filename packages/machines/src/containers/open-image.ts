import type { Stats } from 'node:fs'
import { stat } from 'node:fs/promises'
import { checkString, messageOf } from '@dwcp/base'
import type { WorkloadImage } from '@dwcp/interface'
import { badImage, filesOfFolder, filesOfTar, rangeOf, tarOf } from './archive.js'
import { compressionOf } from './compression.js'
import { type Image, readImage } from './read-image.js'

/**
 * Opens a container image for `node.run({ image })`: the folder of an OCI layout, or a tar file of one or of `docker save`, which may be
 * compressed. `PATH:TAG` chooses among several images. The result is a tar file with that image alone, which is read while it is sent.
 *
 * @example
 * ```ts
 * import { openImage } from '@dwcp/core/machines'
 * await node.run({ image: await openImage('./redis-oci'), ports: ['6379'] }, { id: 'redis' })
 * ```
 * @throws `ERR_MACHINE_IMAGE`
 */
export async function openImage(source: string): Promise<WorkloadImage> {
  checkString('source', source)
  const { path, status, tag } = await locate(source)
  if (!status.isDirectory() && !status.isFile()) throw badImage(`${path} is a pipe or a device: save the image in a file first`)
  const whole = rangeOf(path, 0, status.size)
  if (status.isFile() && (await compressionOf(whole)) !== undefined) {
    if (tag === undefined) return whole
    throw badImage(`${path} is compressed, so no tag can be chosen in it: decompress it first`)
  }
  return tarOfImage(await readImage(status.isFile() ? await filesOfTar(path) : filesOfFolder(path), tag))
}

/** The tar file that nodes get. It has only this image, and the same bytes each time. */
export function tarOfImage({ configFile, id, layers }: Image): WorkloadImage {
  const named = layers.map((layer) => [layer.digest === undefined ? `${layer.diffId}.tar` : layer.name, layer] as const)
  const manifest = Buffer.from(JSON.stringify([{ Config: `${id}.json`, Layers: named.map(([name]) => name) }]))
  return tarOf(new Map<string, WorkloadImage | Uint8Array>([['manifest.json', manifest], [`${id}.json`, configFile], ...named]))
}

/** Both a path and a tag may have colons, so the longest path that exists counts. */
async function locate(source: string): Promise<{ path: string; status: Stats; tag: string | undefined }> {
  let failure: unknown
  for (let end = source.length; end > 0; end = source.lastIndexOf(':', end - 1)) {
    const path = source.slice(0, end)
    const status = await stat(path).catch((error: unknown) => void (failure ??= error))
    if (status !== undefined) return { path, status, tag: source.slice(end + 1) || undefined }
  }
  const advice = 'For an image in a registry, write docker://NAME in a command or a spec, or call pullImage'
  throw badImage(`${source} is no folder or file that can be read (${messageOf(failure)}). ${advice}`, failure)
}
