// Compares a start of a container image with the machine that runs already under its name.
import { rm } from 'node:fs/promises'
import { isDeepStrictEqual } from 'node:util'
import type { WorkloadImage } from '@dwcp/interface'
import { bytesOf } from '../qemu/definition.js'
import { imageName } from '../qemu/image-definition.js'
import { parseVolumes, splitVolumes } from '../qemu/image-volumes.js'
import type { ImageVersion } from './image-settings.js'
import { receiveImage } from './receive-image.js'

const IN_NAME = { memory: 'memory', cpus: 'cpus', cpu: 'cpu', disk: 'disk', ports: 'port', allow: 'allow', restart: 'restart' } as const

/** The id that a machine would give the image. It writes the archive into `folder`, and removes that. @throws `ERR_MACHINE_IMAGE` */
export async function idOfImage(archive: WorkloadImage, folder: string): Promise<string> {
  try {
    return (await receiveImage(archive, folder)).id
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/**
 * The options of a start that a machine does not have. A disk or a volume may have grown since.
 *
 * @param asked - As for a start, but `image` is an id.
 * @param name - The name of the machine's definition.
 */
export function unlikeOptions(asked: Readonly<Record<string, unknown>>, name: string, version: ImageVersion): string[] {
  const { rest, volumes = [] } = splitVolumes(name)
  const wanted = imageName(asked)
  const hasSame = (key: string): boolean => {
    const [given = [], present = []] = [wanted, rest].map((one) =>
      [...one.matchAll(new RegExp(`[:,]${key}=([^,]*)`, 'g'))].map(([, text = '']) => text),
    )
    if (key !== 'memory' && key !== 'disk') return isDeepStrictEqual(given.toSorted(), present.toSorted())
    const surplusBytes = bytesOf(present.join()) - bytesOf(given.join())
    return key === 'disk' ? surplusBytes >= 0 : surplusBytes === 0
  }
  const isSame = {
    image: asked['image'] === version.id,
    label: asked['label'] === version.label,
    command: isDeepStrictEqual(asked['command'], version.command),
    ...Object.fromEntries(Object.entries(IN_NAME).map(([option, key]) => [option, hasSame(key)])),
    volumes: parseVolumes(asked['volumes']).every(({ name: volume, path, size }) => {
      const present = volumes.find((one) => one.name === volume)
      return path === '' ? present === undefined : present?.path === path && (size === '' || bytesOf(size) <= bytesOf(present.size))
    }),
  }
  return Object.entries(isSame).flatMap(([option, is]) => (is || asked[option] === undefined ? [] : option))
}
