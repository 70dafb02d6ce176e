// What a machine needs beside its disks: its definition, the bases, and the files that its arguments name.
import { existsSync } from 'node:fs'
import { open, stat } from 'node:fs/promises'
import { basename, dirname, isAbsolute, relative, resolve, sep } from 'node:path'
import { PAGE_BYTES, PIPED_PAGES, pageRange } from '@dwcp/base/moves'
import type { ArchiveOptions } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { createFileHash, fileSource } from '@dwcp/native-rdma/internal/pipe'
import type { DiskStatus } from '../disks/disk-bitmaps.js'
import { digestOfBase, filesOfBase, requireSameBases } from '../disks/disk-images.js'
import { readLineage } from '../disks/lineage.js'
import { machineError } from '../errors.js'
import type { MachineDefinition } from '../qemu/definition.js'
import { digestOfFile } from '../qemu/file-content.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import { type ArchivedDisk, type ArchivedFile, type ArchiveHead, type ArchiveWriting, PIECE_BYTES, type Pieces } from './archive-format.js'
import { splitAtZeros } from './disk-pieces.js'

/** The options of QEMU whose value is a file that the guest only reads, or a flash chip. */
const FILE_OPTIONS = /^--?(bios|kernel|initrd|cdrom|pflash)$/
const READ_DRIVE = /(^|,)(if=pflash|media=cdrom|read-?only(=(on|yes|true))?)(,|$)/
const DRIVE_OPTIONS = /^--?(drive|blockdev|hd[a-d]|fd[ab]|sd|mtdblock)$/

/** Says whether a path lies in a folder, and gives it relative to that if so. */
export function within(folder: string, path: string): string | undefined {
  const inner = relative(folder, resolve(folder, path))
  return inner === '' || inner.split(sep)[0] === '..' || isAbsolute(inner) ? undefined : inner
}

/** Describes a machine for its archive. The disks are taken as they are, since their user may have resized or rebased them. */
export async function describeMachine(
  files: MachineFiles,
  { definition: recorded, id, use }: { readonly definition: MachineDefinition; readonly id: string } & Pick<ArchiveOptions, 'use'>,
  found: readonly Pick<DiskStatus, 'base' | 'sizeBytes'>[],
): Promise<Omit<ArchiveHead, 'isOff'>> {
  const asFound = recorded.disks.map(({ name, role }, index) => {
    const { base, sizeBytes = 0 } = found[index] ?? {}
    return { size: sizeBytes, ...(name && { name }), ...(role && { role }), ...(base && { base: resolve(files.directory, base) }) }
  })
  const definition = { ...recorded, disks: asFound }
  const folder = dirname(definition.file)
  const nameOf = (path: string): string => within(folder, path) ?? path
  await requireSameBases(files, definition)
  const paths = new Set(existsSync(definition.file) ? [definition.file] : [])
  const disks: ArchivedDisk[] = []
  for (const [index, { base, size }] of definition.disks.entries()) {
    for (const path of base === undefined ? [] : await filesOfBase(base, definition)) paths.add(path)
    const below = base === undefined ? undefined : { path: nameOf(base), digest: await digestOfBase(base, definition) }
    disks.push({ name: basename(files.disk(index, definition.disks[index])), sizeBytes: size, base: below })
  }
  const detached = files.presentDisks().filter((path) => !files.disksOf(definition).includes(path))
  const leftOut = detached.map((path) => `${basename(path)} of ${id}, which is not among its "disks"`)
  for (const [index, value] of definition.args.entries()) {
    const option = definition.args[index - 1] ?? ''
    const driveFile = READ_DRIVE.test(value) ? /(?:^|,)file=((?:[^,]|,,)+)/.exec(value)?.[1]?.replaceAll(',,', ',') : undefined
    if (FILE_OPTIONS.test(option)) paths.add(resolve(folder, value))
    else if (DRIVE_OPTIONS.test(option) && driveFile !== undefined) paths.add(resolve(folder, driveFile))
    else if (DRIVE_OPTIONS.test(option)) leftOut.push(`the drive "${option} ${value}" of ${id}, which is not among its "disks"`)
  }
  const named: ArchivedFile[] = []
  // Only a backup may be restored where these files are missing.
  for (const path of use === undefined ? paths : []) {
    const status = await stat(path).catch(() => undefined)
    if (status?.isFile()) named.push({ path: nameOf(path), sizeBytes: status.size, digest: await digestOfFile(path) })
    else leftOut.push(`${path}, which ${id} names and which is no file on its node`)
  }
  const { cpu, durable, isFlat, mac, name: machine } = definition
  return { machine, cpu, durable, isFlat, mac, note: (await readLineage(files))?.note, files: named, disks, leftOut }
}

/** Reads a file in batches without its zeros. @throws `ERR_MACHINE_DISKS` if it is no longer the one that was described */
export async function* readNamedFile(
  folder: string,
  { digest, path, sizeBytes }: ArchivedFile,
  { signal, threads }: ArchiveWriting,
): AsyncGenerator<Pieces> {
  const refusal = (): Error => machineError('ERR_MACHINE_DISKS', `${path} has changed while it was read`)
  await using file = await open(resolve(folder, path), 'r')
  const native = threads > 0 ? createFileHash(file.fd, { algorithm: 'xxh3', refusal, signal }) : undefined
  const hash = (await loadHash()).stream()
  const pipedBytes = native === undefined ? 0 : sizeBytes - (sizeBytes % PIECE_BYTES)
  for (let position = 0; position < pipedBytes; position += PIPED_PAGES * PAGE_BYTES) {
    const pages = pageRange(position / PAGE_BYTES, Math.min(PIPED_PAGES, (pipedBytes - position) / PAGE_BYTES))
    yield { source: fileSource(file.fd, 0), pages }
    await native?.readTo(position + pages.length * PAGE_BYTES)
  }
  const buffer = Buffer.allocUnsafeSlow(Math.min(PIECE_BYTES, sizeBytes))
  for (let position = pipedBytes; position < sizeBytes; position += PIECE_BYTES) {
    const { bytesRead } = await file.read(buffer, 0, Math.min(PIECE_BYTES, sizeBytes - position), position)
    hash.update(buffer.subarray(0, bytesRead))
    yield splitAtZeros(position, buffer.subarray(0, bytesRead)).filter(({ bytes }) => bytes !== undefined)
  }
  await native?.readTo(sizeBytes)
  if (`xxh3-128:${Buffer.from((native ?? hash).digest()).toString('hex')}` !== digest) throw refusal()
}
