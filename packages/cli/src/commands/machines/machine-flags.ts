// The flags with which `start` makes a machine from a disk image, or changes one. It shares the others with container images.
import { basename } from 'node:path'
import { codeOf, messageOf, readFileLimited, withoutUndefined } from '@dwcp/base'
import type { MachineOptions } from '@dwcp/core'
import { DwcpError, type WorkloadImage } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { usageError } from '../../errors.js'
import type { ImageFlags } from './image-flags.js'

export interface MachineFlags extends ImageFlags {
  readonly machine?: string
  readonly diskImage?: string
  readonly dataDisk?: readonly string[]
  readonly bridge?: string
  readonly firmware?: 'bios' | 'uefi'
  readonly cloudInit?: string
  readonly networkConfig?: string
}

interface FlaggedMachine extends MachineOptions {
  readonly machine: string
  readonly diskImage?: WorkloadImage
  readonly diskImages?: Readonly<Record<string, WorkloadImage>>
}

/** The limit of a node for both of cloud-init's files together. */
const SEED_LIMIT = { maxBytes: 64 << 10 }

export function addMachineFlags(command: Command): Command {
  return command
    .option(
      '--machine <name>',
      'the virtual machine: one that exists, one to make with --disk-image, or db for db.json in the --machines of its node',
    )
    .option(
      '--disk-image <file>',
      'make a machine from this disk image; it takes --memory (default: 1GiB), --cpus, --cpu, --disk, --port and --allow as an image does',
    )
    .repeated(
      '--data-disk <name:size>',
      'a further disk of such a machine; name=file or name:size=file begins from a disk image, and name:delete takes one out; can be repeated',
    )
    .option('--bridge <name>', 'put it on the LAN of this bridge, which its nodes must have in --allow-bridge; none takes it off')
    .choice('--firmware <kind>', 'how it boots (default: bios)', ['bios', 'uefi'])
    .option('--cloud-init <file>', 'its user data for cloud-init, such as a #cloud-config')
    .option('--network-config <file>', 'its network configuration for cloud-init (default: DHCP)')
}

/** Undefined if the flags name no machine. @throws `ERR_CLI_USAGE` */
export async function readMachineFlags(flags: MachineFlags): Promise<FlaggedMachine | undefined> {
  const { cpu, cpus, dataDisk, disk, diskImage: path, firmware, memory } = flags
  const disks = dataDisk?.map((text) => text.replace(/=.*/s, ''))
  const machine =
    flags.machine ?? (path === undefined ? undefined : basename(path).replace(/(\.\w+)?(\.(gz|xz|zst|bz2|lz4|lzo|lzma|lz))?$/, ''))
  const hasSeed = (flags.cloudInit ?? flags.networkConfig) !== undefined
  if (machine === undefined && (hasSeed || (disks ?? firmware ?? flags.bridge) !== undefined))
    throw usageError('--data-disk, --bridge, --firmware, --cloud-init and --network-config are for --machine and --disk-image')
  if (machine === undefined) return undefined
  if (flags.image !== undefined) throw usageError('name either a program, or a machine with --machine, or an image with --image')
  if (flags.volume !== undefined || flags.restart !== undefined) throw usageError('--volume and --restart are for --image')
  const listOf = (given: readonly string[] | undefined): readonly string[] | undefined => (String(given) === 'none' ? [] : given)
  const cloudInit = hasSeed
    ? withoutUndefined({ userData: await readText(flags.cloudInit), networkConfig: await readText(flags.networkConfig) })
    : undefined
  const diskImage = path === undefined ? undefined : await openImage(path, `--disk-image ${path}`)
  const further = new Map<string, WorkloadImage>()
  for (const text of dataDisk ?? []) {
    if (/[./]/.test(text) && !/[:=]/.test(text)) throw usageError(`--data-disk ${text} lacks the name of the disk, as in data=${text}`)
    const [, name = '', file] = /^([^:=]*)[^=]*=(.*)$/s.exec(text) ?? []
    if (file !== undefined) further.set(name, await openImage(file, `--data-disk ${text}`))
  }
  const diskImages = further.size > 0 ? Object.fromEntries(further) : undefined
  const bridge = flags.bridge === 'none' ? '' : flags.bridge
  const lists = { ports: listOf(flags.port), allow: listOf(flags.allow), disks }
  return { machine, ...withoutUndefined({ diskImage, diskImages, memory, cpus, cpu, disk, bridge, firmware, cloudInit, ...lists }) }
}

/** A refusal names its flag, since a machine may have several images. */
async function openImage(file: string, flag: string): Promise<WorkloadImage> {
  const { openDiskImage } = await import('@dwcp/core/machines')
  return openDiskImage(file).catch((cause: unknown) =>
    Promise.reject(new DwcpError(codeOf(cause), `${flag}: ${messageOf(cause)}`, { cause })),
  )
}

async function readText(path: string | undefined): Promise<string | undefined> {
  try {
    return path === undefined ? undefined : new TextDecoder('utf-8', { fatal: true }).decode(await readFileLimited(path, SEED_LIMIT))
  } catch (error) {
    throw usageError(`${path} must be a text of up to 64 KiB for cloud-init: ${messageOf(error)}`, error)
  }
}
