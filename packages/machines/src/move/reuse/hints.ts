// A file of hints has a short hash for each page of a disk or a baseline. It spares a move from reading a large disk to find the guest's
// page cache on it. Each page that is found is verified, so hints are never synced, and may be stale, missing or lost.
import { constants, existsSync } from 'node:fs'
import { mkdir, open, readdir, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { loadHash } from '@dwcp/native-rdma/hash'
import type { MachineFiles } from '../../qemu/machine-files.js'
import { PAGE_BYTES } from '../../qemu/stream/stream-format.js'

/** The length of a hint, which is the beginning of a page's XXH3-128. */
export const HINT_BYTES = 6
const HASH_BYTES = 16
/** The hints for a guest's writes are gathered for this long. */
const GATHER_MS = 1_000
/** Further hints are dropped while so many wait for a disk. */
const MAX_WAITING_BYTES = 16 << 20
/** What each waiting run of hints costs beside its bytes. */
const RUN_BYTES = 200

/** Returns the folder of the hints and the baselines, which lies among the machines' directories. */
export const cacheOf = (directory: string): string => join(directory, '.stock')

const waiting = new Map<string, { readonly firstPage: number; readonly hints: Uint8Array }[]>()
let waitingBytes = 0
let writing: Promise<unknown> = Promise.resolve()

export function hintsOf(hashes: Uint8Array): Uint8Array {
  const hints = new Uint8Array((hashes.length / HASH_BYTES) * HINT_BYTES)
  for (let from = 0, to = 0; to < hints.length; from += HASH_BYTES - HINT_BYTES)
    for (const end = to + HINT_BYTES; to < end;) hints[to++] = hashes[from++] ?? 0
  return hints
}

/** The hints of one disk or baseline on this node. */
export class Hints {
  readonly path: string

  constructor(path: string) {
    this.path = path
  }

  /** All copies of a disk on one node share their hints. */
  static of({ directory }: MachineFiles, disk: number): Hints {
    return new Hints(join(cacheOf(dirname(directory)), `${basename(directory).split('.')[0]}.disk-${disk}.hints`))
  }

  /** Records the hints of the whole pages among some bytes. It reads them before it resolves. */
  async recordBytes(offsetBytes: number, bytes: Uint8Array): Promise<void> {
    const firstPage = Math.ceil(offsetBytes / PAGE_BYTES)
    const aligned = bytes.subarray(firstPage * PAGE_BYTES - offsetBytes)
    const whole = aligned.subarray(0, aligned.length - (aligned.length % PAGE_BYTES))
    if (whole.length > 0) this.#add(firstPage, hintsOf((await loadHash()).hashPages(whole, PAGE_BYTES)))
  }

  /** Records the hints of a chunk's pages. The chunk has either their bytes or their hashes. */
  async recordPages(chunk: { readonly pages: Uint32Array; readonly bytes?: Uint8Array; readonly placed?: Uint8Array }): Promise<void> {
    const { bytes = new Uint8Array(0), pages, placed } = chunk
    const hints = hintsOf(placed ?? (await loadHash()).hashPages(bytes, PAGE_BYTES))
    for (let first = 0, end = 1; first < pages.length; first = end++) {
      const page = pages[first] ?? 0
      while (pages[end] === page + end - first) end++
      this.#add(page, hints.subarray(first * HINT_BYTES, end * HINT_BYTES))
    }
  }

  #add(firstPage: number, hints: Uint8Array): void {
    if (waitingBytes > MAX_WAITING_BYTES) return
    if (waiting.size === 0) setTimeout(() => void writeHints(), GATHER_MS).unref()
    const runs = waiting.get(this.path) ?? []
    waiting.set(this.path, runs)
    runs.push({ firstPage, hints })
    waitingBytes += RUN_BYTES + hints.length
  }
}

/** Resolves when the files have all hints that have been recorded. A failure only loses hints. */
export async function writeHints(): Promise<void> {
  for (const [path, runs] of waiting) {
    const write = async (): Promise<void> => {
      await mkdir(dirname(path), { mode: 0o700 }).catch(() => undefined)
      await using file = await open(path, constants.O_WRONLY | constants.O_CREAT, 0o600)
      for (let first = 0, end = 1; first < runs.length; first = end++) {
        const endOf = (index: number): number => (runs[index]?.firstPage ?? 0) + (runs[index]?.hints.length ?? 0) / HINT_BYTES
        while (runs[end]?.firstPage === endOf(end - 1)) end++
        const hints = Buffer.concat(runs.slice(first, end).map((run) => run.hints))
        await file.write(hints, 0, hints.length, (runs[first]?.firstPage ?? 0) * HINT_BYTES)
      }
    }
    writing = writing
      .then(write)
      .catch(() => undefined)
      .then(() => (waitingBytes -= runs.reduce((sum, { hints }) => sum + RUN_BYTES + hints.length, 0)))
  }
  waiting.clear()
  await writing
}

/** Deletes the hints of the disks that a node no longer has. @param directory - That of all its machines. */
export async function sweepHints(directory: string): Promise<void> {
  await writeHints()
  for (const name of await readdir(cacheOf(directory)).catch(() => [])) {
    const [machine = '', kind = ''] = name.split('.')
    const isUsed = !kind.startsWith('disk-') || [machine, `${machine}.kept`].some((each) => existsSync(join(directory, each)))
    if (!isUsed) await rm(join(cacheOf(directory), name), { force: true })
  }
}
