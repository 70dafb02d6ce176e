// The files of a target in which pages of an arriving memory may lie. They are read without a lock, also while a QEMU writes to them,
// since the source compares each page that is taken from them.
import { type FileHandle, open } from 'node:fs/promises'
import { pageRange } from '@dwcp/base/moves'
import { copyRuns, fileSource } from '@dwcp/native-rdma/internal/pipe'
import { PAGE_BYTES } from '../../qemu/stream/stream-format.js'
import { HINT_BYTES, type Hints, hintsOf } from './hints.js'

export interface PageSourceFile {
  readonly path: string
  /** The hints of a baseline go by the pages of its file, and those of a disk by the pages that its guest sees. */
  readonly kind: 'baseline' | 'disk'
  /** Without hints, the file itself is read. */
  readonly hints?: Hints
}

/** The hints of consecutive pages, and where each lies in the file, if it does. */
export interface Row {
  readonly hints: Uint8Array
  readonly offsetOf: (index: number) => number | undefined
}

const CLUSTER_BITS = 16
export const CLUSTER_PAGES: number = 2 ** CLUSTER_BITS / PAGE_BYTES
/** How many pages one table of a qcow2 image describes. */
export const ROW_PAGES: number = (2 ** CLUSTER_BITS / 8) * CLUSTER_PAGES
const READ_PAGES = 1 << 14
const QCOW2_VERSION_3 = 0x514649fb_00000003n
/** The features of qcow2 with which tables mean something else: a data file, and subclusters. */
const OTHER_TABLES = 4 | 16
const MAX_TABLES = 1 << 20

/** Yields what a file holds, a part at a time. Each is valid until the next is taken. */
export async function* rowsOf(file: FileHandle, { hints, kind }: PageSourceFile, signal: AbortSignal): AsyncGenerator<Row> {
  await using known = hints && (await open(hints.path).catch(() => undefined))
  const tables = known && kind === 'disk' ? await tablesOf(file) : undefined
  if (known === undefined || (kind === 'disk' && tables === undefined)) return yield* readWhole(file, signal)
  const buffer = Buffer.allocUnsafeSlow(ROW_PAGES * HINT_BYTES)
  const hintsIn = async (row: number): Promise<Buffer> =>
    buffer.subarray(0, (await known.read(buffer, 0, buffer.length, row * buffer.length)).bytesRead)
  if (tables !== undefined) return yield* rowsOfDisk(file, { tables, hintsIn }, signal)
  for (let row = 0, { size } = await known.stat(); row * buffer.length < size; row++)
    yield { hints: await hintsIn(row), offsetOf: (index) => (row * ROW_PAGES + index) * PAGE_BYTES }
}

/** The clusters without hints come last, since they must be read. A file of hints that was lost begins again with the next write. */
async function* rowsOfDisk(
  file: FileHandle,
  { hintsIn, tables }: { readonly tables: Buffer; readonly hintsIn: (row: number) => Promise<Buffer> },
  signal: AbortSignal,
): AsyncGenerator<Row> {
  const gappedRows: number[] = []
  for (let row = 0; 8 * row < tables.length; row++) {
    if (offsetAt(tables, row) === 0) continue
    const [table, hints] = await Promise.all([tableOf(file, tables, row), hintsIn(row)])
    if (!unhintedIn(table, hints).next().done) gappedRows.push(row)
    yield {
      hints,
      offsetOf(index) {
        const clusterAt = offsetAt(table, Math.floor(index / CLUSTER_PAGES))
        return clusterAt === 0 ? undefined : clusterAt + (index % CLUSTER_PAGES) * PAGE_BYTES
      },
    }
  }
  for (const row of gappedRows) {
    const table = await tableOf(file, tables, row)
    const firstPages = Uint32Array.from(unhintedIn(table, await hintsIn(row)), (cluster) => offsetAt(table, cluster) / PAGE_BYTES)
    yield* readRows(file, pagesOfClusters(firstPages.sort()), signal)
  }
}

export function pagesOfClusters(firstPages: ArrayLike<number>): Uint32Array {
  const pageAt = (index: number): number => (firstPages[Math.floor(index / CLUSTER_PAGES)] ?? 0) + (index % CLUSTER_PAGES)
  return new Uint32Array(firstPages.length * CLUSTER_PAGES).map((_, index) => pageAt(index))
}

/** Yields the index of each cluster of a table that has data and no hint at all. */
export function* unhintedIn(table: Buffer, hints: Buffer): Generator<number> {
  const length = CLUSTER_PAGES * HINT_BYTES
  for (let cluster = 0; 8 * cluster < table.length; cluster++) {
    const at = cluster * length
    if (!hints[at] && offsetAt(table, cluster) !== 0 && !hints.subarray(at, at + length).some(Boolean)) yield cluster
  }
}

/** The pages of a raw or an uncompressed image lie at multiples of their length, whatever its format. */
async function* readWhole(file: FileHandle, signal: AbortSignal): AsyncGenerator<Row> {
  const endPage = Math.floor((await file.stat()).size / PAGE_BYTES)
  for (let first = 0; first < endPage; first += READ_PAGES)
    yield* readRows(file, pageRange(first, Math.min(READ_PAGES, endPage - first)), signal)
}

export async function* readRows(file: FileHandle, pages: Uint32Array, signal: AbortSignal): AsyncGenerator<Row> {
  for await (const run of copyRuns(fileSource(file.fd, 0), undefined, { pages, runsBehind: true, signal }))
    yield { hints: hintsOf(run.hashes), offsetOf: (index) => (run.pages[index] ?? 0) * PAGE_BYTES }
}

/** The first level of a qcow2 image's tables (docs/interop/qcow2.rst of QEMU). Undefined unless it has the layout that the driver gives it. */
export async function tablesOf(file: FileHandle): Promise<Buffer | undefined> {
  const head = await readAt(file, 0, 80)
  if (head.readBigUInt64BE() !== QCOW2_VERSION_3 || head.readUInt32BE(20) !== CLUSTER_BITS || head.readUInt8(79) & OTHER_TABLES)
    return undefined
  return readAt(file, offsetAt(head, 5), 8 * Math.min(MAX_TABLES, head.readUInt32BE(36)))
}

export function tableOf(file: FileHandle, tables: Buffer, row: number): Promise<Buffer> {
  return readAt(file, offsetAt(tables, row), 2 ** CLUSTER_BITS)
}

/** The offset in an entry of a table. It is 0 for a cluster that is missing, compressed or marked as zeros. */
export function offsetAt(table: Buffer, index: number): number {
  const high = table.readUInt32BE(8 * index)
  const low = table.readUInt32BE(8 * index + 4)
  return high & 0x4000_0000 || low & 1 ? 0 : (high & 0x1f_ffff) * 2 ** 32 + low
}

async function readAt(file: FileHandle, offsetBytes: number, lengthBytes: number): Promise<Buffer> {
  return (await file.read(Buffer.alloc(lengthBytes), 0, lengthBytes, offsetBytes)).buffer
}
