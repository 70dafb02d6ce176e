import { join } from 'node:path'
import { openChangedDisks } from '../disks/changed-ranges.js'
import { addBitmap, type DiskStatus, OWN_PREFIX, readDisks, removeBitmaps } from '../disks/disk-bitmaps.js'
import { machineError } from '../errors.js'
import type { MachineDefinition } from '../qemu/definition.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import type { QemuProcess } from '../qemu/qemu-process.js'
import type { ArchiveWriting, Batch } from './archive-format.js'
import { readPieces } from './disk-pieces.js'
import { PassSpool } from './pass-spool.js'

/** A running machine. */
export interface Running {
  readonly qemu: QemuProcess
  readonly files: MachineFiles
  readonly definition: MachineDefinition
}

interface PassOptions {
  readonly disks: readonly DiskStatus[]
  /** A bitmap. If it is given, the first pass has only what that has marked. */
  readonly since: string | undefined
  /** Does the work while the guest stands still. */
  readonly whileStopped: (work: () => Promise<void>) => Promise<void>
  readonly writing: ArchiveWriting
  readonly signal: AbortSignal
}

/** The bitmaps of the writes since the last pass began, and of those that the present pass reads. */
const LIVE = `${OWN_PREFIX}backup-live`
const PASS = `${OWN_PREFIX}backup-pass`
/** So much is read in a few milliseconds. A guest that keeps writing more is stopped after the last of `MAX_PASSES` all the same. */
const STOP_BYTES = 2 << 20
const MAX_PASSES = 6

/**
 * Reads the disks of a running guest so that the pieces, applied in their order, give all disks as they were at one moment. The first pass
 * goes as fast as its reader. Later ones copy what the guest has written meanwhile into a local file, the last one while the guest stands
 * still. QEMU's own snapshots are jobs, and it allows none beside the mirror of a durable machine.
 */
export async function* readDisksAtOneMoment(machine: Running, options: PassOptions): AsyncGenerator<Batch, void, undefined> {
  const { definition, files, qemu } = machine
  const { disks, since, whileStopped } = options
  const writtenBytes = async (): Promise<number> => {
    const now = await readDisks(qemu.qmp, definition)
    if (now.some(({ sizeBytes }, index) => sizeBytes !== disks[index]?.sizeBytes))
      throw machineError('ERR_MACHINE_STATE', 'a disk was resized while it was read')
    return now.reduce((sum, disk) => sum + (disk.writtenBytes.get(LIVE) ?? 0), 0)
  }
  // A killed process may have left them.
  await removeBitmaps(qemu.qmp, definition, [LIVE, PASS])
  await using _bitmaps = {
    [Symbol.asyncDispose]: async () => void (qemu.qmp.closed.aborted || (await removeBitmaps(qemu.qmp, definition, [LIVE]))),
  }
  await addBitmap(qemu.qmp, definition, LIVE)
  yield* pass(machine, options, since)

  await using spool = await PassSpool.open(join(files.directory, '.dwcp-backup.part'))
  const spoolPass = async (): Promise<void> => {
    const copying = { threads: options.writing.threads, signal: options.signal }
    for await (const batch of pass(machine, options, LIVE)) await spool.add(batch, copying)
  }
  for (let passes = 0; passes < MAX_PASSES && (await writtenBytes()) > STOP_BYTES; passes++) await spoolPass()
  // If nothing was written since the last pass began, what has been read is of one moment already.
  if ((await writtenBytes()) > 0)
    await whileStopped(async () => {
      await spoolPass()
      // Its user may have let the guest run meanwhile.
      if ((await writtenBytes()) > 0) throw machineError('ERR_MACHINE_STATE', 'its disks have changed during the last pass')
    })
  yield* spool.batches()
}

/** Reads what a bitmap has marked, or else all that the disks have above their bases. */
async function* pass({ qemu }: Running, { disks, signal, writing }: PassOptions, bitmap: string | undefined): AsyncGenerator<Batch> {
  const { threads } = writing
  await using opened = await openChangedDisks(qemu, disks, { since: bitmap, name: PASS, cleared: LIVE, signal })
  for (const [index, { client, disk, ranges, sockets }] of opened.entries()) {
    const keepsZeros = bitmap !== undefined || disk.base !== undefined
    const options = { keepsZeros, sockets: threads > 0 ? await sockets(threads) : undefined }
    for await (const pieces of readPieces(client, ranges(), options)) yield { disk: index, pieces }
  }
}
