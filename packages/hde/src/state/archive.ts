import { createHash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Digest, Logger } from '@dwcp/interface'
import type { PageImage, PageImages } from '@dwcp/native-rdma/internal/codec'
import { CODECS, NOTHING } from '../packing.js'
import { isDigest } from '../reader-of.js'
import type { BaselineStore } from '../store/store.js'
import { readRecord, writeRecord } from './archive-record.js'
import { OUTCOMES } from './pages-frame.js'

/** How many bytes are read or written at a time. */
const PART_BYTES = 4 << 20
/** After each part, writing pauses this many times as long as the part took, so that it works for a tenth of the time at most. */
const PAUSE_RATIO = 9
/** Nothing is written while a state is being sent or received, nor for this long afterwards. */
const QUIET_MS = 500
/** The most images that wait to be written. Each may hold memory that the codec has already released. */
const MAX_WAITING = 8
const KIND = 'state'
const WORKLOAD_DIGITS = 32
const NO_NUMBERS = new Uint32Array()
/** The fields of a frame that only carries pages to or from an image. It has no check, because the store verifies what it reads. */
const WITHOUT_PAYLOAD = {
  references: NO_NUMBERS,
  sources: NO_NUMBERS,
  method: CODECS.raw,
  payload: NOTHING,
  head: NOTHING,
  check: undefined,
}

interface Waiting {
  readonly workload: string
  readonly digest: Digest
  readonly image: PageImage
}

export interface ArchiveParts {
  readonly store: BaselineStore
  readonly images: () => Promise<PageImages>
  /** How many baselines of one workload are kept. */
  readonly perWorkload: number
  readonly logger: Logger
}

/**
 * Keeps baselines of workloads in a store, where they survive eviction from memory and the end of the process. It writes in the
 * background. A newer baseline of a workload replaces one that is not written yet.
 */
export class BaselineArchive {
  readonly #parts: ArchiveParts
  /** The images that wait to be written, by workload. */
  readonly #waiting = new Map<string, Waiting>()
  #writing: (Waiting & { readonly stop: AbortController }) | undefined
  #work: Promise<void> | undefined
  #quietAtMs = 0
  #isClosed = false

  constructor(parts: ArchiveParts) {
    this.#parts = parts
  }

  /** Returns the baselines of this workload that are stored or about to be, newest first. */
  own(workload: string): readonly Digest[] {
    const unwritten = this.#unwritten(workload)
    return [...new Set([...(unwritten ? [unwritten.digest] : []), ...this.#stored(workload)])].slice(0, this.#parts.perWorkload)
  }

  #unwritten(workload: string): Waiting | undefined {
    return this.#waiting.get(workload) ?? (this.#writing?.workload === workload ? this.#writing : undefined)
  }

  #stored(workload: string): readonly Digest[] {
    const begin = nameOf(workload, '')
    const names = this.#parts.store.latest().map(({ name }) => name)
    return names.flatMap((name) => (name.startsWith(begin) ? name.slice(begin.length) : [])).filter(isDigest)
  }

  /** Delays writing, because a state is being sent or received. */
  defer(): void {
    this.#quietAtMs = performance.now() + QUIET_MS
  }

  /** Writes a copy of the image in the background. The caller still owns the image. */
  save(workload: string, digest: Digest, image: PageImage): void {
    const isSaved = this.#parts.store.latest(nameOf(workload, digest)).length > 0
    if (this.#isClosed || isSaved || this.#parts.perWorkload === 0) return
    this.abandon(workload)
    const [oldest] = this.#waiting.keys()
    if (oldest !== undefined && this.#waiting.size >= MAX_WAITING) this.#drop(oldest)
    this.#waiting.set(workload, { workload, digest, image: image.fork(image.regions) })
    this.#work ??= this.#writeAll().finally(() => {
      this.#work = undefined
    })
  }

  /** Reads a baseline into a new image, which the caller owns. @returns undefined if it is not there or is damaged. */
  async load(workload: string, digest: Digest): Promise<PageImage | undefined> {
    const { store, logger } = this.#parts
    const unwritten = this.#unwritten(workload)
    if (unwritten?.digest === digest) return unwritten.image.fork(unwritten.image.regions)
    const [held] = store.latest(nameOf(workload, digest))
    if (held === undefined) return undefined
    try {
      return await this.#read(held.digest)
    } catch (error) {
      logger.warn({ workload, digest, error }, 'a stored baseline could not be read: it is deleted and not used')
      await store.delete(held.digest)
      return undefined
    }
  }

  /** Gives up the baseline of this workload that is not written yet, and frees its memory. */
  abandon(workload: string): void {
    this.#drop(workload)
    if (this.#writing?.workload === workload) this.#writing.stop.abort(new Error('it is no longer needed'))
  }

  /** Deletes the baselines of these workloads, also those that are not written yet. */
  async forget(workloads: readonly string[]): Promise<void> {
    const { store } = this.#parts
    for (const workload of workloads) this.abandon(workload)
    const stored = store.latest()
    const begins = new Set(stored.length === 0 ? [] : workloads.map((workload) => nameOf(workload, '')))
    for (const { digest, name } of stored) if (begins.has(name.slice(0, name.lastIndexOf(' ') + 1))) await store.delete(digest)
  }

  /** Stops writing. Baselines that are not completely written are not kept. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const workload of [...this.#waiting.keys()]) this.#drop(workload)
    this.#writing?.stop.abort(new Error('closed'))
    await this.#work
  }

  #drop(workload: string): void {
    this.#waiting.get(workload)?.image.close()
    this.#waiting.delete(workload)
  }

  async #writeAll(): Promise<void> {
    // The loop ends when no image waits. Only a finished migration adds one.
    for (const next of this.#waiting.values()) {
      const { workload, digest, image } = next
      this.#waiting.delete(workload)
      const stop = new AbortController()
      this.#writing = { ...next, stop }
      try {
        await this.#write(next, stop.signal)
      } catch (error) {
        if (!stop.signal.aborted)
          this.#parts.logger.warn({ workload, digest, error }, 'a baseline could not be stored: it is in memory only')
      } finally {
        this.#writing = undefined
        image.close()
      }
    }
  }

  async #write({ workload, digest, image }: Waiting, signal: AbortSignal): Promise<void> {
    const { store, perWorkload } = this.#parts
    await store.put(this.#partsOf(image, signal), { name: nameOf(workload, digest), chunks: 'pages', signal })
    for (const former of this.#stored(workload).slice(perWorkload)) {
      for (const { digest: object } of store.latest(nameOf(workload, former))) await store.delete(object)
    }
  }

  async *#partsOf(image: PageImage, signal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
    const reader = (await this.#parts.images()).reader(image)
    try {
      yield writeRecord(image)
      for (const [region, { pageBytes }] of image.regions.entries()) {
        for (const pages of runsOf(image.endPage(region), pageBytes)) {
          await this.#waitForQuiet(signal)
          const startedMs = performance.now()
          const outcomes = new Uint8Array(pages.length).fill(OUTCOMES.unchanged)
          yield await reader.read({ ...WITHOUT_PAYLOAD, region, pageBytes, pages, outcomes })
          await sleep(PAUSE_RATIO * (performance.now() - startedMs), undefined, { signal })
        }
      }
    } finally {
      reader.close()
    }
  }

  async #waitForQuiet(signal: AbortSignal): Promise<void> {
    // The loop ends when no state was sent or received for a while, or when the signal aborts.
    while (performance.now() < this.#quietAtMs) await sleep(this.#quietAtMs - performance.now(), undefined, { signal })
  }

  async #read(object: Digest): Promise<PageImage | undefined> {
    const images = await this.#parts.images()
    await using base = await this.#parts.store.base(object)
    if (base === undefined) return undefined
    const { regions, endPages, lengthBytes } = await readRecord(base)
    const image = images.create(regions)
    const reader = images.reader(image)
    try {
      let at = lengthBytes
      for (const [region, { pageBytes }] of regions.entries()) {
        for (const pages of runsOf(endPages[region] ?? 0, pageBytes)) {
          const bytes = await base.read(at, pages.length * pageBytes)
          await reader.read({ ...WITHOUT_PAYLOAD, region, pageBytes, pages, ...contentOf(bytes, pageBytes) })
          at += bytes.length
        }
      }
      return image
    } catch (error) {
      image.close()
      throw error
    } finally {
      reader.close()
    }
  }
}

/** Separates empty pages from those with content, and joins the latter as a payload. */
function contentOf(bytes: Uint8Array, pageBytes: number): { readonly outcomes: Uint8Array; readonly payload: Uint8Array } {
  const zeros = new Uint8Array(pageBytes)
  const outcomes = new Uint8Array(bytes.length / pageBytes)
  const contents: Uint8Array[] = []
  for (const index of outcomes.keys()) {
    const page = bytes.subarray(index * pageBytes, (index + 1) * pageBytes)
    if (Buffer.compare(page, zeros) === 0) outcomes[index] = OUTCOMES.zero
    else {
      outcomes[index] = OUTCOMES.full
      contents.push(page)
    }
  }
  return { outcomes, payload: Buffer.concat(contents) }
}

/** Yields the numbers of all pages below `endPage`, as many at a time as fit into one part. */
function* runsOf(endPage: number, pageBytes: number): Generator<Uint32Array, void, undefined> {
  const most = Math.max(1, PART_BYTES / pageBytes)
  for (let first = 0; first < endPage; first += most) {
    yield Uint32Array.from({ length: Math.min(most, endPage - first) }, (_, index) => first + index)
  }
}

/** Builds the name of a baseline in the store. It has a hash of the workload's name, because names in a store are of limited length. */
function nameOf(workload: string, digest: Digest | ''): string {
  return `${KIND} ${createHash('sha256').update(workload).digest('hex').slice(0, WORKLOAD_DIGITS)} ${digest}`
}
