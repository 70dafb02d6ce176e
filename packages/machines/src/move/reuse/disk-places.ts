// A reference names a place: a page in a list of rows. A row is the part of a disk that one table of its qcow2 file describes.
import { type FileHandle, open } from 'node:fs/promises'
import type { ReferredPages } from '@dwcp/native-rdma/internal/pipe'
import { PAGE_BYTES } from '../../qemu/stream/stream-format.js'
import { HINT_BYTES, type Hints, writeHints } from './hints.js'
import { type DiskRow, MAX_ROWS } from './messages.js'
import { CLUSTER_PAGES, offsetAt, pagesOfClusters, ROW_PAGES, readRows, tableOf, tablesOf, unhintedIn } from './page-source-file.js'

/** The rows of a machine's disks that are in use, and the hint of each of their places. */
export interface DiskPlaces {
  readonly rows: readonly DiskRow[]
  readonly hints: Uint8Array
}

/** The most clusters without hints, which are 128 MiB that must be read. */
const MAX_UNHINTED_CLUSTERS = 2048
const ROW_BYTES = ROW_PAGES * HINT_BYTES
const CLUSTER_BYTES = CLUSTER_PAGES * HINT_BYTES

/** Lists what this node's disks hold. It is undefined if that would take long, or if a disk cannot be read. */
export async function readPlaces(
  disks: readonly { readonly path: string; readonly hints: Hints }[],
  signal: AbortSignal,
): Promise<DiskPlaces | undefined> {
  const opened: FileHandle[] = []
  await using _files = { [Symbol.asyncDispose]: async () => void (await Promise.allSettled(opened.map((file) => file.close()))) }
  const rows: (DiskRow & { readonly file: FileHandle; readonly tables: Buffer; readonly known: FileHandle | undefined })[] = []
  try {
    await writeHints()
    for (const [disk, { hints, path }] of disks.entries()) {
      const file = await open(path)
      const known = await open(hints.path).catch(() => undefined)
      opened.push(file, ...(known ? [known] : []))
      const tables = await tablesOf(file)
      if (tables === undefined) return undefined
      for (let row = 0; 8 * row < tables.length; row++)
        if (offsetAt(tables, row) !== 0 && rows.push({ disk, row, file, tables, known }) > MAX_ROWS) return undefined
    }
    const all = Buffer.alloc(rows.length * ROW_BYTES)
    let unhinted = 0
    for (const [index, { file, known, row, tables }] of rows.entries()) {
      const hints = all.subarray(index * ROW_BYTES, (index + 1) * ROW_BYTES)
      const [table] = await Promise.all([tableOf(file, tables, row), known?.read(hints, 0, ROW_BYTES, row * ROW_BYTES)])
      const clusters = [...unhintedIn(table, hints)]
      unhinted += clusters.length
      if (unhinted > MAX_UNHINTED_CLUSTERS) return undefined
      const read: Uint8Array[] = []
      const pages = pagesOfClusters(clusters.map((at) => offsetAt(table, at) / PAGE_BYTES))
      if (pages.length > 0) for await (const part of readRows(file, pages, signal)) read.push(part.hints)
      const found = Buffer.concat(read)
      for (const [at, cluster] of clusters.entries())
        found.copy(hints, cluster * CLUSTER_BYTES, at * CLUSTER_BYTES, (at + 1) * CLUSTER_BYTES)
    }
    return { rows, hints: all }
  } catch {
    return undefined
  }
}

/** Tells a target where the places of the rows lie. A cluster that is not there, or whose table cannot be read, has none. */
export async function addRows(referred: ReferredPages, paths: readonly string[], rows: readonly DiskRow[]): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const disks: { readonly file: FileHandle; readonly tables: Buffer | undefined }[] = []
  for (const disk of new Set(rows.map((row) => row.disk))) {
    const file = stack.use(await open(paths[disk] ?? ''))
    disks[disk] = { file, tables: await tablesOf(file).catch(() => undefined) }
  }
  const read = async ({ disk, row }: DiskRow): Promise<{ readonly fd: number; readonly table: Buffer | undefined }> => {
    const { file, tables } = disks[disk] ?? {}
    const isThere = file && tables && 8 * row < tables.length && offsetAt(tables, row) !== 0
    return { fd: file?.fd ?? -1, table: isThere ? await tableOf(file, tables, row).catch(() => undefined) : undefined }
  }
  const offsets = new Float64Array(ROW_PAGES / CLUSTER_PAGES)
  for (const { fd, table } of await Promise.all(rows.map(read)))
    referred.add(fd, table ? offsets.map((_, cluster) => offsetAt(table, cluster)) : offsets)
}
