// The drives that a definition asks for by a key. Each is made once, and is a disk of the machine from then on, so it moves as the others do.
import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { messageOf, readFileLimited } from '@dwcp/base'
import { machineError } from '../errors.js'
import { BUILT_IN_BYTES, type DriveRole, type MachineDefinition } from '../qemu/definition.js'
import { runTool } from '../qemu/host.js'
import { fatVolume } from './fat-volume.js'
import { removeFormerKeys } from './former-keys.js'
import { takeMachineId } from './machine-id.js'
import { addSearchDomain } from './search-domain.js'

interface Seed {
  readonly hostname: string
  readonly userData: string | Uint8Array
  readonly networkConfig: string | Uint8Array | undefined
  /** Whether the guest has a cable that ends in its node. */
  readonly hasCable?: boolean
  /** Tells later whether the drive has the same data. */
  readonly digest?: string | undefined
  /** Present if the guest is a copy of another, and is to take this machine id. */
  readonly machineId?: string | undefined
  /** Whether it must do so before it asks for an address. */
  readonly isOnLan?: boolean
}

/**
 * Where distributions keep the variables and the code of OVMF, in the build of 4 MiB without Secure Boot:
 * Debian, Arch, Fedora, RHEL, SUSE, and QEMU itself.
 */
const OVMF = [
  ['/usr/share/OVMF/OVMF_VARS_4M.fd', '/usr/share/OVMF/OVMF_CODE_4M.fd'],
  ['/usr/share/edk2/x64/OVMF_VARS.4m.fd', '/usr/share/edk2/x64/OVMF_CODE.4m.fd'],
  ['/usr/share/edk2/ovmf/OVMF_VARS_4M.qcow2', '/usr/share/edk2/ovmf/OVMF_CODE_4M.qcow2'],
  ['/usr/share/edk2/ovmf/OVMF_VARS.fd', '/usr/share/edk2/ovmf/OVMF_CODE.fd'],
  ['/usr/share/qemu/ovmf-x86_64-4m-vars.bin', '/usr/share/qemu/ovmf-x86_64-4m-code.bin'],
  ['/usr/share/qemu/edk2-i386-vars.fd', '/usr/share/qemu/edk2-x86_64-code.fd'],
  ['/usr/local/share/qemu/edk2-i386-vars.fd', '/usr/local/share/qemu/edk2-x86_64-code.fd'],
]
/** Both files of a seed fit on its file system of 1,440 KiB. */
const MAX_SEED_FILE_BYTES = 512 << 10

/** Writes the first content of a built-in drive into a qcow2 image of zeros. */
export async function fillBuiltInDrive(role: DriveRole, image: string, definition: MachineDefinition): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-drive-'))
  try {
    const source = role === 'firmware' ? await prepareFirmware(folder, definition) : await prepareSeed(folder, definition)
    await runTool('qemu-img', ['convert', '-n', '-t', 'writeback', '-O', 'qcow2', `json:${JSON.stringify(source)}`, image])
  } finally {
    await rm(folder, { recursive: true })
  }
}

/** Code and variables are one flash chip, so a machine keeps the firmware that its variables belong to, and a target needs none. */
export async function prepareFirmware(
  folder: string,
  { file }: Pick<MachineDefinition, 'file'>,
  places: readonly string[][] = OVMF,
): Promise<object> {
  const read = async (path: string, index: number): Promise<Uint8Array> => {
    const raw = path.endsWith('.qcow2') ? join(folder, `part-${index}`) : path
    if (raw !== path) await runTool('qemu-img', ['convert', '-f', 'qcow2', '-O', 'raw', path, raw])
    return readFileLimited(raw, { maxBytes: BUILT_IN_BYTES.firmware })
  }
  for (const paths of places.filter((pair) => pair.every((path) => existsSync(path)))) {
    const flash = Buffer.concat(await Promise.all(paths.map(read)))
    if (flash.length !== BUILT_IN_BYTES.firmware) continue
    const filename = join(folder, 'flash')
    await writeFile(filename, flash)
    return { driver: 'raw', file: { driver: 'file', filename } }
  }
  throw machineError(
    'ERR_MACHINE_HOST',
    `${file} asks for UEFI, and this node has no OVMF of 4 MiB (on Debian and Ubuntu: apt install ovmf; on Fedora and RHEL it is edk2-ovmf, on SUSE qemu-ovmf-x86_64)`,
  )
}

async function prepareSeed(folder: string, { cloudInit = {}, file, name, ports }: MachineDefinition): Promise<object> {
  const { hostname = name.replaceAll('_', '-'), networkConfig, userData } = cloudInit
  const read = (path: string): Promise<Uint8Array> =>
    readFileLimited(path, { maxBytes: MAX_SEED_FILE_BYTES }).catch((error: unknown) => {
      throw machineError('ERR_MACHINE_DEFINITION', `${file} names ${path} for cloud-init, which cannot be read: ${messageOf(error)}`, error)
    })
  const seed = {
    hostname,
    userData: userData === undefined ? '' : await read(userData),
    networkConfig: networkConfig === undefined ? undefined : await read(networkConfig),
    hasCable: ports !== undefined,
  }
  const filename = join(folder, 'seed')
  await writeFile(filename, makeSeed(seed, BUILT_IN_BYTES['cloud-init']))
  return { driver: 'raw', file: { driver: 'file', filename } }
}

/** The file system that cloud-init's source NoCloud looks for, with a new identity. */
export function makeSeed({ digest, hasCable, hostname, isOnLan, machineId, networkConfig, userData }: Seed, sizeBytes: number): Buffer {
  // In the mode "local", cloud-init runs its hooks before the network is up. It could then fetch no data that is included.
  const isEarly = machineId !== undefined && isOnLan && !/^#include|x-include/im.test(Buffer.from(userData).toString('latin1'))
  const own = { 'dwcp-data': digest, 'dwcp-machine-id': machineId, dsmode: isEarly ? 'local' : undefined }
  const hooks = [
    ...(machineId === undefined ? [] : [takeMachineId(machineId)]),
    ...(hasCable && networkConfig === undefined ? [addSearchDomain()] : []),
    // A seed without user data says nothing about keys, and must not lock the guest's users out.
    ...(userData.length > 0 ? [removeFormerKeys()] : []),
  ]
  const files = {
    'meta-data': Buffer.from(JSON.stringify({ 'instance-id': randomUUID(), 'local-hostname': hostname, ...own })),
    'user-data': Buffer.from(userData),
    ...(networkConfig !== undefined && { 'network-config': Buffer.from(networkConfig) }),
    ...(hooks.length > 0 && { 'vendor-data': Buffer.from(`#cloud-boothook\n#!/bin/sh\n${hooks.join('')}`) }),
  }
  return fatVolume('CIDATA', files, sizeBytes)
}
