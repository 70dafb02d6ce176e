// A baseline is the memory of a guest that has left, in a sparse file. If the guest comes back, the pages that it still has are not sent.
import { existsSync } from 'node:fs'
import { type FileHandle, mkdir, open, readdir, rm, stat, statfs } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { SerialQueue } from '@dwcp/base'
import type { LeftMemory, WorkloadId } from '@dwcp/interface'
import { copyRuns, fileSink } from '@dwcp/native-rdma/internal/pipe'
import { machineDirectory } from '../../qemu/machine-files.js'
import { PAGE_BYTES, type PagesChunk } from '../../qemu/stream/stream-format.js'
import { cacheOf, Hints, sweepHints, writeHints } from './hints.js'

/** A baseline while a prefetch writes it. */
export interface GrowingBaseline extends AsyncDisposable {
  write(chunk: PagesChunk): Promise<void>
}

const DEFAULT_BASELINE_SPACE_BYTES = 16 * 2 ** 30
const ENDING = '.memory'

/** The baselines of a node's machines, within a budget of disk space. Nothing trusts them, so they are never synced. */
export class BaselineFiles {
  readonly #directory: string
  readonly #budgetBytes: number
  readonly #queue = new SerialQueue()
  /** The baselines that are planned, and have not begun. */
  readonly #planned = new Map<WorkloadId, object>()

  constructor(directory: string, budgetBytes: number = DEFAULT_BASELINE_SPACE_BYTES) {
    this.#directory = directory
    this.#budgetBytes = budgetBytes
  }

  get isWanted(): boolean {
    return this.#budgetBytes > 0
  }

  find(id: WorkloadId): { readonly path: string; readonly hints: Hints } | undefined {
    const path = this.#pathOf(id)
    return existsSync(path) ? { path, hints: hintsFor(path) } : undefined
  }

  /** Returns a function that copies as much of a memory as there is space for, unless the machine has been forgotten since. */
  plan(id: WorkloadId): (memory: Pick<LeftMemory, 'pages' | 'source'>, signal: AbortSignal) => Promise<void> {
    const plan = {}
    this.#planned.set(id, plan)
    return (memory, signal) => this.#queue.run(async () => (this.#planned.get(id) === plan ? this.#keep(id, memory, signal) : undefined))
  }

  /** @param wantedPages - How many pages may come. */
  async begin(id: WorkloadId, wantedPages: number): Promise<GrowingBaseline> {
    const { file, hints, freePages } = await this.#queue.run(() => this.#create(id, wantedPages))
    let leftPages = freePages
    return {
      async write(chunk) {
        const { bytes, pages } = chunk
        leftPages -= pages.length
        if (leftPages < 0) return
        for (let first = 0, end = 1; first < pages.length; first = end++) {
          const page = pages[first] ?? 0
          while (pages[end] === page + end - first) end++
          await file.write(bytes, first * PAGE_BYTES, (end - first) * PAGE_BYTES, page * PAGE_BYTES)
        }
        await hints.recordPages(chunk)
      },
      [Symbol.asyncDispose]: () => file.close(),
    }
  }

  /** Deletes the baselines of these machines, and the hints of all disks that are gone. */
  async forget(ids: readonly WorkloadId[]): Promise<void> {
    for (const id of ids) this.#planned.delete(id)
    await sweepHints(this.#directory)
    const names = new Set(await readdir(cacheOf(this.#directory)).catch(() => []))
    for (const path of ids.map((id) => this.#pathOf(id))) if (names.has(basename(path))) await remove(path)
  }

  async #keep(id: WorkloadId, { pages, source }: Pick<LeftMemory, 'pages' | 'source'>, signal: AbortSignal): Promise<void> {
    const { file, hints, freePages } = await this.#create(id, pages.length)
    await using _file = file
    const sink = fileSink(file.fd, { offsetBytes: 0, lengthBytes: ((pages.at(-1) ?? 0) + 1) * PAGE_BYTES, isBlank: true })
    // The other cores stay with the workloads that run here.
    for await (const run of copyRuns(source, sink, { pages: pages.subarray(0, freePages), threads: 1, signal }))
      await hints.recordPages({ pages: run.pages, placed: run.hashes })
    await writeHints()
  }

  /** Makes an empty baseline. The oldest others are deleted to free space for it, and half of the disk's free space always stays. */
  async #create(id: WorkloadId, wantedPages: number): Promise<{ file: FileHandle; hints: Hints; freePages: number }> {
    const folder = cacheOf(this.#directory)
    await this.forget([id])
    await mkdir(folder, { recursive: true, mode: 0o700 })
    const paths = (await readdir(folder)).filter((name) => name.endsWith(ENDING)).map((name) => join(folder, name))
    const others = await Promise.all(paths.map(async (path) => ({ path, file: await stat(path) })))
    const { bavail, bsize } = await statfs(folder)
    let usedBytes = others.reduce((sum, { file }) => sum + file.blocks * 512, 0)
    const limitBytes = Math.min(this.#budgetBytes, (bavail * bsize + usedBytes) / 2)
    for (const { file, path } of others.toSorted((one, other) => one.file.mtimeMs - other.file.mtimeMs)) {
      if (usedBytes + wantedPages * PAGE_BYTES <= limitBytes) break
      await remove(path)
      usedBytes -= file.blocks * 512
    }
    const path = this.#pathOf(id)
    return { file: await open(path, 'wx', 0o600), hints: hintsFor(path), freePages: Math.floor((limitBytes - usedBytes) / PAGE_BYTES) }
  }

  #pathOf(id: WorkloadId): string {
    return `${machineDirectory(cacheOf(this.#directory), id)}${ENDING}`
  }
}

const hintsFor = (path: string): Hints => new Hints(`${path}.hints`)

async function remove(path: string): Promise<void> {
  for (const each of [hintsFor(path).path, path]) await rm(each, { force: true })
}
