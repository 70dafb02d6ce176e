import { dirname, resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type {
  ArchiveChain,
  ArchiveOptions,
  ArchiveReport,
  ArchiveRestoreOptions,
  ArchiveSink,
  ArchiveStore,
  DiskExport,
  DiskExportOptions,
  StoredBytes,
  WorkloadId,
} from '@dwcp/interface'
import * as v from 'valibot'
import { markedRanges } from '../disks/changed-ranges.js'
import type { DiskStatus } from '../disks/disk-bitmaps.js'
import { serveImage } from '../disks/image-server.js'
import { machineError } from '../errors.js'
import { stampOf } from '../qemu/file-content.js'
import { runTool } from '../qemu/host.js'
import type { MachineSite } from '../qemu/machine-site.js'
import { livingPid } from '../qemu/qemu-process.js'
import { requireWholeDisks } from '../replication/primary/whole-disks.js'
import { ArchiveReader, type Batch, reportOf, writeArchive } from './archive-format.js'
import { readPieces } from './disk-pieces.js'
import { exportDisks } from './export-disks.js'
import { FilledSpace } from './filled-space.js'
import { MachineSnapshots } from './machine-snapshots.js'
import { describeMachine, readNamedFile } from './named-files.js'
import { restoreMachine } from './restore-machine.js'

const Info = v.pipe(v.string(), v.parseJson(), v.object({ 'virtual-size': v.number(), 'full-backing-filename': v.optional(v.string()) }))

/** Takes the archives of machines that are off, and restores and exports archives. */
export class MachineArchives implements ArchiveStore {
  readonly snapshots: MachineSnapshots
  readonly #site: MachineSite
  readonly #folder: string

  /** @param definitions - The folder of the site's definitions. */
  constructor(site: MachineSite, definitions: string) {
    this.#folder = resolve(definitions)
    this.#site = site
    this.snapshots = new MachineSnapshots(site.directory)
  }

  /** Takes no lock: a start or a move meanwhile fails the backup. */
  async take(id: WorkloadId, sink: ArchiveSink, { signal, use }: ArchiveOptions): Promise<void> {
    const files = this.#site.filesOf(id)
    const { definition } = await files.readRecord()
    const paths = files.disksOf(definition)
    const look = async (): Promise<unknown> => {
      const mark = await files.readMark()
      const missing = await files.missingDisks()
      if (mark !== undefined || livingPid(files) !== undefined) throw machineError('ERR_MACHINE_STATE', 'it is starting or moving')
      if (missing.length > 0) throw machineError('ERR_MACHINE_DISKS', `it has lost ${missing.join(' and ')}`)
      return Promise.all(paths.map(stampOf))
    }
    const stamps = await look()
    await requireWholeDisks(paths)
    const head = { ...(await describeMachine(files, { id, definition, use }, await Promise.all(paths.map(inspectDisk)))), isOff: true }
    const writing = { threads: 0, signal }
    async function* batches(): AsyncGenerator<Batch> {
      for (const [disk, { base, sizeBytes }] of head.disks.entries()) {
        await using image = await serveImage(paths[disk] ?? '', 'read', writing)
        const { allocation, client, sockets } = image
        const ranges = markedRanges(client, { sizeBytes, isBitmap: false, allocation: () => allocation })
        for await (const pieces of readPieces(client, ranges, { sockets, keepsZeros: base !== undefined })) yield { disk, pieces }
      }
      if (!isDeepStrictEqual(stamps, await look())) throw machineError('ERR_MACHINE_STATE', 'its disks have changed while they were read')
    }
    const read = FilledSpace.before(head.disks, false).sift(batches())
    await using _read = { [Symbol.asyncDispose]: async () => void (await read.return(undefined)) }
    await sink(
      writeArchive(head, (file) => readNamedFile(dirname(definition.file), file, writing), read, writing),
      signal,
    )
  }

  restore(id: WorkloadId, archives: ArchiveChain, options: ArchiveRestoreOptions): Promise<readonly string[]> {
    return restoreMachine({ site: this.#site, folder: this.#folder }, id, archives, options)
  }

  exportDisks(archive: StoredBytes, options: DiskExportOptions): Promise<DiskExport> {
    return exportDisks(this.#site, archive, options)
  }
}

async function inspectDisk(path: string): Promise<Pick<DiskStatus, 'base' | 'sizeBytes'>> {
  const info = v.parse(Info, await runTool('qemu-img', ['info', '--force-share', '-f', 'qcow2', '--output=json', path]))
  return { sizeBytes: info['virtual-size'], base: info['full-backing-filename'] }
}

/** Verifies the archive of a machine, which needs no QEMU. @throws `ERR_MIGRATION_STATE_INVALID` */
export async function inspectArchive(bytes: StoredBytes): Promise<ArchiveReport> {
  await using archive = await ArchiveReader.open(bytes)
  await archive.finish()
  return reportOf(archive.head)
}
