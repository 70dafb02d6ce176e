// Cloud-init's data lies only on the machine's own drive, as the secrets of a container image do. So it moves, fails over and is backed up
// with the disks, and no name, record or status has it.
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { promisify } from 'node:util'
import { gunzip, gzip } from 'node:zlib'
import * as v from 'valibot'
import { readDisk, writeDisk } from '../containers/disk-access.js'
import { makeSeed } from '../disks/built-in-drives.js'
import { fileOfVolume } from '../disks/fat-volume.js'
import { drawMachineId, machineIdIn } from '../disks/machine-id.js'
import { FORMER_NETWORK_CONFIG } from '../disks/search-domain.js'
import { machineError } from '../errors.js'
import { hostnameOf } from '../network/addresses.js'
import { BUILT_IN_BYTES, type MachineDefinition } from '../qemu/definition.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import type { MachineSite } from '../qemu/machine-site.js'
import type { QemuProcess } from '../qemu/qemu-process.js'
import { type Change, parseChange } from './changes.js'

export interface SeedData {
  readonly userData: string
  readonly networkConfig: string | undefined
}

const SECRETS = { userData: 'CLOUD_INIT_USER_DATA', networkConfig: 'CLOUD_INIT_NETWORK_CONFIG' } as const
/**
 * Data that waits for the next start lies in the last part of the drive, behind its file system. So it travels with the
 * machine, and the guest does not find it. The checksum of gzip tells a write that was cut.
 */
const WAITING_BYTES = 512 << 10
export const WAITING_AT: number = BUILT_IN_BYTES['cloud-init'] - WAITING_BYTES
const Waiting = v.pipe(v.string(), v.parseJson(), v.object({ userData: v.string(), networkConfig: v.optional(v.string()) }))

export const hasSeed = (files: MachineFiles): boolean => existsSync(files.disk(0, { role: 'cloud-init' }))

/** Takes the parts that are `true` from the machine's secrets, and without `given` all that those have. @throws `ERR_MACHINE_DEFINITION` */
export async function readSeedData(
  { secretsOf }: Pick<MachineSite, 'secretsOf'>,
  id: string,
  given: Change['cloudInit'],
): Promise<SeedData> {
  const secrets = given === undefined || Object.values(given).includes(true) ? await secretsOf?.(id) : undefined
  const read = (part: keyof typeof SECRETS): string | undefined => {
    const own = given?.[part]
    const secret = secrets?.[SECRETS[part]]?.value ?? undefined
    if (given !== undefined && own !== true) return own
    if (given === undefined || secret !== undefined) return secret
    throw machineError('ERR_MACHINE_DEFINITION', `${id} has no secret ${SECRETS[part]}: apply the file of its spec again`)
  }
  return { userData: read('userData') ?? '', networkConfig: read('networkConfig') || undefined }
}

/**
 * Gives the data of a change the parts that it leaves out, unless it is complete.
 *
 * @param isWaiting - Whether other data waits for the next start.
 * @throws `ERR_MACHINE_DEFINITION`
 */
export async function withKeptParts(files: MachineFiles, change: Change, isWaiting: boolean): Promise<Change['cloudInit']> {
  const { cloudInit, isComplete } = change
  const { networkConfig, userData } = cloudInit ?? {}
  if (cloudInit === undefined || isComplete || !hasSeed(files) || (networkConfig !== undefined && userData !== undefined)) return cloudInit
  const waiting = isWaiting ? await readWaitingSeed(files) : undefined
  const kept = waiting ?? (await readSeed(files))
  if (kept === undefined || (kept !== waiting && !(await holdsSeed(files, kept))))
    throw machineError(
      'ERR_MACHINE_DEFINITION',
      'the drive for cloud-init no longer has the data that it was given: give both the user data and the network configuration, which may be empty',
    )
  const { cloudInit: whole } = parseChange({
    cloudInit: { userData: userData ?? kept.userData, networkConfig: networkConfig ?? kept.networkConfig },
  })
  return whole
}

/** Whether the drive holds this data. It is then left alone, since cloud-init runs again on a new one. */
export async function holdsSeed(files: MachineFiles, data: SeedData): Promise<boolean> {
  if (!hasSeed(files)) return false
  const seed = await readDisk(files, 0, BUILT_IN_BYTES['cloud-init'], 'cloud-init')
  // A write that was cut may have left the digest without the data.
  return [digestOf(data), data.userData, data.networkConfig ?? ''].every((text) => seed.includes(text))
}

/** The data on the drive, unless it has a network configuration of its user's. */
export async function readDefaultSeed(files: MachineFiles): Promise<SeedData | undefined> {
  const data = await readSeed(files)
  return data?.networkConfig === undefined ? data : undefined
}

async function readSeed(files: MachineFiles): Promise<SeedData | undefined> {
  const volume = await readDisk(files, 0, WAITING_AT, 'cloud-init')
  const [userData, stored] = ['user-data', 'network-config'].map((name) => fileOfVolume(volume, name)?.toString())
  return userData === undefined ? undefined : { userData, networkConfig: stored === FORMER_NETWORK_CONFIG ? undefined : stored }
}

/** @param keepsWaiting - Leaves the data that waits in place, so that a start which is cut finds it again. */
export async function writeSeed(
  files: MachineFiles,
  qemu: QemuProcess,
  { bridge, id, isCopy }: { readonly id: string; readonly bridge: MachineDefinition['bridge']; readonly isCopy?: boolean },
  data: SeedData,
  keepsWaiting = false,
): Promise<void> {
  // A clone may get other data before its first boot.
  const machineId = isCopy ? drawMachineId() : machineIdIn(fileOfVolume(await readDisk(files, 0, WAITING_AT, 'cloud-init'), 'meta-data'))
  const identity = { hostname: hostnameOf(id), machineId, isOnLan: bridge !== undefined }
  const volume = makeSeed({ ...data, ...identity, hasCable: bridge === undefined, digest: digestOf(data) }, WAITING_AT)
  await writeDisk({ files, qemu, index: 'cloud-init' }, 0, keepsWaiting ? volume : Buffer.concat([volume], BUILT_IN_BYTES['cloud-init']))
}

export async function readWaitingSeed(files: MachineFiles): Promise<SeedData | undefined> {
  const packed = await readDisk(files, WAITING_AT, WAITING_BYTES, 'cloud-init')
  const text = await promisify(gunzip)(packed, { maxOutputLength: 2 * WAITING_BYTES }).then(String, () => '')
  const { output, success } = v.safeParse(Waiting, text)
  return success ? { userData: output.userData, networkConfig: output.networkConfig } : undefined
}

/** Without `data`, it erases what waits. */
export async function writeWaitingSeed(files: MachineFiles, qemu: QemuProcess, data?: SeedData): Promise<void> {
  const packed = data === undefined ? [] : [await promisify(gzip)(JSON.stringify(data))]
  await writeDisk({ files, qemu, index: 'cloud-init' }, WAITING_AT, Buffer.concat(packed, WAITING_BYTES))
}

function digestOf({ networkConfig, userData }: SeedData): string {
  return createHash('sha256')
    .update(JSON.stringify([userData, networkConfig]))
    .digest('hex')
}
