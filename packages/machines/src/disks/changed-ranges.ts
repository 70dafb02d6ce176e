// Which parts of a disk a move, a backup or a replica has to read. A bitmap marks a trim as a write, and reading the zeros of a trimmed file
// system would take as long as reading a full disk. So QEMU is also asked which of the marked parts hold data.
import { setMaxListeners } from 'node:events'
import type { Socket } from 'node:net'
import { LinkedAbort } from '@dwcp/base'
import { exportDisks, openExport, openExportForPipe } from '../qemu/own-server.js'
import type { QemuProcess } from '../qemu/qemu-process.js'
import { type DiskRange, hasData, type NbdClient } from '../qemu/stream/nbd-client.js'
import { type DiskStatus, granularityFor } from './disk-bitmaps.js'
import { DEPTH } from './image-server.js'

/** A part that holds only zeros need not be read. Any other may hold zeros too. */
export interface ChangedRange extends DiskRange {
  readonly isZero: boolean
}

/** One disk of a running QEMU, open for reading. Wait for each call before the next. */
export interface ChangedDisk {
  readonly disk: DiskStatus
  readonly client: NbdClient
  ranges(this: void): AsyncGenerator<ChangedRange>
  /** The connections for the threads of a pipe. The first call opens them. */
  sockets(this: void, threads: number): Promise<readonly Socket[]>
}

interface ChangeOptions {
  /** The bitmap that marks the changes. Without one, all that a disk has above its base counts as changed. */
  readonly since: string | undefined
  /** The name of the copy of that bitmap, which QEMU can export since it does not record. With `since` itself, that stops recording. */
  readonly name: string
  /** A bitmap that begins anew when the copy is made. A write marks bitmaps when it is complete, so each is either read now or marked there. */
  readonly cleared?: string
  readonly signal: AbortSignal
}

/** Reading or reserving a shorter part costs less than asking whether it holds data. */
const TRIMMED_BYTES = 256 << 10

/**
 * Opens disks of a running QEMU all together, since its guest may stand still meanwhile. Disposal, or a failure, leaves no connection, no
 * export and no copy of a bitmap behind.
 */
export async function openChangedDisks(
  qemu: QemuProcess,
  disks: readonly DiskStatus[],
  options: ChangeOptions,
): Promise<readonly ChangedDisk[] & AsyncDisposable> {
  const { name, signal, since } = options
  const idOf = ({ node }: DiskStatus): string => `${name}-${node}`
  const shown = since === undefined ? { 'allocation-depth': true } : { bitmaps: [name] }
  const offers = disks.map((disk) => ({ id: idOf(disk), node: disk.node, ...shown }))
  const frozen = await freeze(qemu, disks, options)
  const connections = new LinkedAbort(signal)
  setMaxListeners(0, connections.signal)
  let exports: AsyncDisposable | undefined
  const close = async (): Promise<void> => {
    await using _frozen = frozen
    await using _exports = exports
    using _connections = connections
    connections.abort()
  }
  try {
    exports = await exportDisks(qemu, offers)
    const opened = await Promise.all(disks.map((disk) => connect(qemu, disk, idOf(disk), { ...options, signal: connections.signal })))
    return Object.assign(opened, { [Symbol.asyncDispose]: close })
  } catch (error) {
    await close()
    throw error
  }
}

/**
 * Yields in their order the parts for which the client's context says 1: those that a bitmap marks, or with `DEPTH` those of the top image.
 * Each part of zeros was found so after the part before it was taken. A reader that passes on the guest's writes between two parts
 * therefore never puts stale zeros over one.
 *
 * @param marks - `allocation` gives a second connection to the disk, with the context `base:allocation`.
 */
export async function* markedRanges(
  client: NbdClient,
  marks: { readonly sizeBytes: number; readonly isBitmap: boolean; readonly allocation: () => NbdClient | Promise<NbdClient> },
): AsyncGenerator<ChangedRange> {
  for await (const { flags, ...marked } of client.parts({ offsetBytes: 0, lengthBytes: marks.sizeBytes }, marks.isBitmap)) {
    if (flags !== 1) continue
    const endBytes = marked.offsetBytes + marked.lengthBytes
    if (marked.lengthBytes < TRIMMED_BYTES) yield { ...marked, isZero: false }
    else
      for (let offsetBytes = marked.offsetBytes; offsetBytes < endBytes;) {
        const first = await (await marks.allocation()).firstPart({ offsetBytes, lengthBytes: endBytes - offsetBytes })
        yield { offsetBytes, lengthBytes: first.lengthBytes, isZero: !hasData(first.flags) }
        offsetBytes += first.lengthBytes
      }
  }
}

async function connect(qemu: QemuProcess, disk: DiskStatus, id: string, { name, signal, since }: ChangeOptions): Promise<ChangedDisk> {
  const { base, sizeBytes } = disk
  const context = since !== undefined ? `qemu:dirty-bitmap:${name}` : base === undefined ? undefined : DEPTH
  const client = await openExport(qemu, id, signal, context)
  let allocation: Promise<NbdClient> | undefined
  let sockets: Promise<readonly Socket[]> | undefined
  const marks = { sizeBytes, isBitmap: since !== undefined, allocation: () => (allocation ??= openExport(qemu, id, signal)) }
  return {
    disk,
    client,
    ranges: () => (context === undefined ? dataRanges(client, sizeBytes) : markedRanges(client, marks)),
    sockets: (threads) => (sockets ??= openExportForPipe(qemu, id, signal, threads)),
  }
}

/** Nothing lies below a disk without a base, so its zeros are no change. */
async function* dataRanges(client: NbdClient, sizeBytes: number): AsyncGenerator<ChangedRange> {
  for await (const { flags, ...part } of client.parts({ offsetBytes: 0, lengthBytes: sizeBytes }))
    if (hasData(flags)) yield { ...part, isZero: false }
}

async function freeze(
  { qmp }: QemuProcess,
  disks: readonly DiskStatus[],
  { cleared, name, since }: ChangeOptions,
): Promise<AsyncDisposable | undefined> {
  if (since === undefined || disks.length === 0) return undefined
  const action = (verb: string, data: object): object => ({ type: `block-dirty-bitmap-${verb}`, data })
  const actionsFor = ({ node, sizeBytes }: DiskStatus): readonly object[] => [
    action('add', { node, name, granularity: granularityFor(sizeBytes), disabled: true }),
    action('merge', { node, target: name, bitmaps: [since] }),
    ...(cleared === undefined ? [] : [action('clear', { node, name: cleared })]),
  ]
  await qmp.call('transaction', {
    actions: disks.flatMap((disk) => (name === since ? action('disable', { node: disk.node, name }) : actionsFor(disk))),
  })
  if (name === since) return undefined
  // Best effort: QEMU may have ended, or the clean-up after a failed move may have been quicker.
  const remove = ({ node }: DiskStatus): Promise<unknown> => qmp.call('block-dirty-bitmap-remove', { node, name }).catch(() => undefined)
  return { [Symbol.asyncDispose]: async () => void (await Promise.all(disks.map(remove))) }
}
