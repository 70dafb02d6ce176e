import { messageOf } from '@dwcp/base'
import type { DiskExport, DiskExportOptions, ExportedBytes, StoredBytes } from '@dwcp/interface'
import type { ChangedRange } from '../disks/changed-ranges.js'
import { chainOf } from '../disks/disk-images.js'
import { serveImage } from '../disks/image-server.js'
import { machineError } from '../errors.js'
import type { MachineSite } from '../qemu/machine-site.js'
import { hasData } from '../qemu/stream/nbd-client.js'
import { type ArchivedDisk, ArchiveReader, type Piece } from './archive-format.js'
import { invalid } from './archive-input.js'
import { readPieces } from './disk-pieces.js'
import { Qcow2Layout } from './qcow2-layout.js'
import { baseFor } from './restore-machine.js'

/** Makes a qcow2 file of each disk of a whole archive, with the content of its base. */
export async function exportDisks(site: MachineSite, bytes: StoredBytes, { signal, write }: DiskExportOptions): Promise<DiskExport> {
  await using archive = await ArchiveReader.open(bytes)
  const { disks, leftOut, machine, since } = archive.head
  if (since !== undefined) throw invalid('it has only changes')
  const files = disks.map((disk) => ({ disk, name: disk.name, layout: new Qcow2Layout(disk.sizeBytes) }))
  const place = async (index: number, piece: Piece): Promise<void> => {
    const { layout, name = '' } = files[index] ?? {}
    for (const part of layout?.place(piece) ?? []) await write({ name, ...part })
  }
  // The caller can refuse a name before any disk is read.
  for (const { name } of files) await write({ name, offsetBytes: 0, bytes: new Uint8Array() })
  for (const [index, { disk }] of files.entries())
    if (disk.base !== undefined) for await (const piece of readBase(site, machine, disk, signal)) await place(index, piece)
  for await (const { disk, piece } of archive.diskPieces()) await place(disk, piece)
  await archive.finish()
  function* rest(): Generator<ExportedBytes> {
    for (const { layout, name } of files) for (const part of layout.finish()) yield { name, ...part }
  }
  return { disks: disks.map(({ name, sizeBytes }) => ({ name, sizeBytes })), leftOut, rest: rest() }
}

/** Reads the base that this node's definition names, if that has the digest which the archive gives. */
async function* readBase(site: MachineSite, machine: string, disk: ArchivedDisk, signal: AbortSignal): AsyncGenerator<Piece> {
  const refuse = (error: unknown): never => {
    throw machineError('ERR_MACHINE_DISKS', `the node that is called needs the base of ${disk.name}: ${messageOf(error)}`, error)
  }
  const definition = await site.read(machine).catch(refuse)
  const find = (): Promise<string | undefined> => baseFor(disk, site.filesOf(machine), definition).catch(refuse)
  const path = (await find()) ?? ''
  const [{ format = 'raw', 'virtual-size': sizeBytes = 0 } = {}] = await chainOf(path, definition)
  await using image = await serveImage(path, 'read', { format, threads: 0, signal })
  async function* ranges(): AsyncGenerator<ChangedRange> {
    for await (const { flags, ...range } of image.allocation.parts({ offsetBytes: 0, lengthBytes: Math.min(sizeBytes, disk.sizeBytes) }))
      yield { ...range, isZero: !hasData(flags) }
  }
  for await (const pieces of readPieces(image.client, ranges(), { keepsZeros: false })) if (!('source' in pieces)) yield* pieces
  // It may have been replaced while it was read.
  await find()
}
