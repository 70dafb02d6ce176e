// Reads and writes the disks of an image's machine while its QEMU has them open.
import { randomUUID } from 'node:crypto'
import { open, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf, readFileLimited } from '@dwcp/base'
import { machineError } from '../errors.js'
import { runTool } from '../qemu/host.js'
import { SEED_DEVICE } from '../qemu/inline-definition.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import type { QemuProcess } from '../qemu/qemu-process.js'

/** One disk of a machine. QEMU must own it, so the guest must be running or not yet started. */
export interface OpenDisk {
  readonly files: MachineFiles
  readonly qemu: QemuProcess
  readonly index: number | 'cloud-init'
}

/** QEMU takes less than 2 GiB in one request. */
const ZEROS_BYTES = 1 << 30

/** Sees what the guest has synced. */
export async function readDisk(files: MachineFiles, offset: number, size: number, index: OpenDisk['index'] = 0): Promise<Buffer> {
  const part = { driver: 'raw', offset, size, file: { driver: 'qcow2', file: { driver: 'file', filename: fileOf(files, index) } } }
  await using copy = await scratchFile(files)
  await runTool('qemu-img', ['convert', '-U', `json:${JSON.stringify(part)}`, copy.path])
  return await readFileLimited(copy.path, { maxBytes: size })
}

/** Writes whole sectors, and syncs them. @throws `ERR_MACHINE_DISKS` */
export async function writeDisk(disk: OpenDisk, offset: number, bytes: Buffer): Promise<void> {
  const { files, index, qemu } = disk
  await using source = await scratchFile(files)
  await writeFile(source.path, bytes)
  // Linux reports a failed write-back to each descriptor that was open before it, so this one hears what QEMU's flush does.
  await using witness = await open(fileOf(files, index), 'r')
  for (const command of [`write -q -s ${qemu.pathOf(source.name)} ${offset} ${bytes.length}`, 'flush']) await onDevice(disk, command)
  // The monitor says neither whether a flush has failed, nor whether a write has.
  await witness.datasync().catch((cause: unknown) => {
    throw machineError('ERR_MACHINE_DISKS', `${fileOf(files, index)} could not be synced: ${messageOf(cause)}`, cause)
  })
  if (!(await readDisk(files, offset, bytes.length, index)).equals(bytes))
    throw machineError('ERR_MACHINE_DISKS', `${fileOf(files, index)} could not be written: is its file system full?`)
}

/** Fills a range with zeros, which take no room. Unlike a discard, this reaches the keepers too. */
export async function zeroDisk(disk: OpenDisk, offset: number, endBytes: number, signal?: AbortSignal): Promise<void> {
  for (let at = offset; at < endBytes; at += ZEROS_BYTES) {
    signal?.throwIfAborted()
    await onDevice(disk, `write -q -z -u ${at} ${Math.min(ZEROS_BYTES, endBytes - at)}`)
  }
}

/** The writes go through the guest's device, so that bitmaps and mirrors see them. QEMU numbers its devices as its arguments list them. */
function onDevice({ index, qemu }: OpenDisk, command: string): Promise<unknown> {
  const device = `/machine/${index === 'cloud-init' ? `peripheral/${SEED_DEVICE}` : `peripheral-anon/device[${index}]`}/virtio-backend`
  return qemu.qmp.call('human-monitor-command', { 'command-line': `qemu-io -d ${device} "${command}"` })
}

const fileOf = (files: MachineFiles, index: OpenDisk['index']): string =>
  index === 'cloud-init' ? files.disk(0, { role: index }) : files.disk(index)

/** A file that only this user can read, since it holds secrets. */
async function scratchFile({ directory }: MachineFiles): Promise<AsyncDisposable & { readonly name: string; readonly path: string }> {
  const name = `.dwcp-${randomUUID()}.part`
  const path = join(directory, name)
  await writeFile(path, '', { mode: 0o600 })
  return { name, path, [Symbol.asyncDispose]: () => rm(path, { force: true }) }
}
