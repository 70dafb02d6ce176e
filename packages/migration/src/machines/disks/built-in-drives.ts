// The drives that a definition asks for by a key. Each is made once, and is a disk of the machine from then on, so it moves as the others do.
import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { messageOf, readFileLimited } from '@dwcp/base'
import { BUILT_IN_BYTES, type DriveRole, type MachineDefinition } from '../definition.js'
import { machineError } from '../errors.js'
import { runTool } from '../host.js'

interface Seed {
  readonly hostname: string
  readonly userData: string | Uint8Array
  readonly networkConfig: string | Uint8Array | undefined
  /** Tells later whether the drive has the same data. */
  readonly digest?: string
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
    const source = role === 'firmware' ? await prepareFirmware(folder, definition) : await prepareSeed(folder, await readSeed(definition))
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

async function readSeed({ cloudInit = {}, file, name }: MachineDefinition): Promise<Seed> {
  const { hostname = name.replaceAll('_', '-'), networkConfig, userData } = cloudInit
  const read = (path: string): Promise<Uint8Array> =>
    readFileLimited(path, { maxBytes: MAX_SEED_FILE_BYTES }).catch((error: unknown) => {
      throw machineError('ERR_MACHINE_DEFINITION', `${file} names ${path} for cloud-init, which cannot be read: ${messageOf(error)}`, error)
    })
  return {
    hostname,
    userData: userData === undefined ? '' : await read(userData),
    networkConfig: networkConfig && (await read(networkConfig)),
  }
}

/** The bytes of a drive for cloud-init, with a new identity. */
export async function makeSeed(seed: Seed): Promise<Buffer> {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-drive-'))
  try {
    const files = join(folder, 'files')
    const raw = join(folder, 'raw')
    await mkdir(files)
    await runTool('qemu-img', ['convert', '-O', 'raw', `json:${JSON.stringify(await prepareSeed(files, seed))}`, raw])
    return await readFileLimited(raw, { maxBytes: BUILT_IN_BYTES['cloud-init'] })
  } finally {
    await rm(folder, { recursive: true })
  }
}

/** QEMU makes the FAT file system that cloud-init's source NoCloud looks for. */
async function prepareSeed(folder: string, { digest, hostname, networkConfig, userData }: Seed): Promise<object> {
  await writeFile(
    join(folder, 'meta-data'),
    JSON.stringify({ 'instance-id': randomUUID(), 'local-hostname': hostname, 'dwcp-data': digest }),
  )
  await writeFile(join(folder, 'user-data'), userData)
  if (networkConfig !== undefined) await writeFile(join(folder, 'network-config'), networkConfig)
  return { driver: 'raw', file: { driver: 'vvfat', dir: folder, floppy: true, 'fat-type': 12, label: 'CIDATA' } }
}
