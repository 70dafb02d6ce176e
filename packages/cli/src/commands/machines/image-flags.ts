import { basename, resolve } from 'node:path'
import { withoutUndefined } from '@dwcp/base'
import type { ImageSpec } from '@dwcp/core'
import type { WorkloadImage } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { usageError } from '../../errors.js'
import { wholeNumber } from '../../terminal/units.js'
import { type ConfirmFlags, confirmLoss } from '../confirm.js'
import { obtainImage } from './pull-image.js'

export interface ImageFlags {
  readonly image?: string
  readonly port?: readonly string[]
  readonly allow?: readonly string[]
  readonly memory?: string
  readonly cpus?: number
  readonly cpu?: string
  readonly disk?: string
  readonly volume?: readonly string[]
  readonly restart?: string
}

export type OpenedImage = ImageSpec & { readonly image: WorkloadImage & Disposable }

export function addImageFlags(command: Command): Command {
  return command
    .option(
      '--image <path[:tag]>',
      'run a container image as a virtual machine: docker://NAME, an OCI layout, or the tar file of "docker save"',
    )
    .repeated('--port <[[host:]port:]port>', 'publish a port of the image; can be repeated (default: those that it exposes, on 127.0.0.1)')
    .repeated(
      '--allow <host:port>',
      'let it call these hosts, such as example.com:443, within the --allow-fetch of its node; can be repeated (default: none)',
      (text) => text.split(',').map((host) => host.trim()),
    )
    .option('--memory <size>', 'the memory of the image’s machine (default: 256MiB)')
    .parsed('--cpus <count>', 'its processors (default: 1)', wholeNumber(1, 255))
    .option('--cpu <model>', 'its processor, such as x86-64-v3 or host (default: its own, or the best that its hosts share)')
    .option('--disk <size>', 'its disk, which takes only the room that is used (default: 8GiB)')
    .repeated(
      '--volume <name:path[:size]>',
      'a disk at this path that outlives the image; NAME:delete deletes one; can be repeated (default: 8GiB for each VOLUME)',
    )
    .option('--restart <policy>', 'start its command again when it ends: on-failure[:count], always or unless-stopped (default: no)')
}

/** Opens the image of `--image`. Without that flag it is undefined, and `words` may only name a program. @throws `ERR_CLI_USAGE` */
export async function readImageFlags(flags: ImageFlags & ConfirmFlags, words: readonly string[]): Promise<OpenedImage | undefined> {
  const { allow = [], cpu, cpus, disk, image, memory, port = [], volume = [], restart } = flags
  const options = withoutUndefined({
    ports: port.length > 0 ? port : undefined,
    allow: allow.length > 0 ? allow : undefined,
    volumes: volume.length > 0 ? volume : undefined,
    memory,
    cpus,
    cpu,
    disk,
    restart,
  })
  if (image === undefined) {
    if (Object.keys(options).length > 0)
      throw usageError('--port, --allow, --volume, --memory, --cpus, --cpu, --disk and --restart are for --image')
    if (words.length > 1) throw usageError(`too many arguments: name one program, not ${words.length}`)
    return undefined
  }
  const deleted = volume.flatMap((text) => /^([^:]+):delete$/.exec(text)?.[1] ?? [])
  if (deleted.length > 0) await confirmLoss(flags, { question: `Delete all files of the volume ${deleted.join(' and of ')}?` })
  return { image: await obtainImage(image), ...options, ...(words.length > 0 && { command: words }) }
}

/** The name of an image's workload, unless its user gives one: `redis` for `./redis-oci`, `redis.tar.gz`, `redis:7` and `docker://host:5000/redis:7`. */
export function nameOfImage(source: string): string {
  if (source.startsWith('docker://')) return basename(source).replace(/[:@].*/, '')
  const name = basename(resolve(source.replace(/:.*/, '')))
  return name.replace(/([-._]oci)?(\.(tar|tgz)(\.\w+)?)?$/i, '') || 'image'
}
