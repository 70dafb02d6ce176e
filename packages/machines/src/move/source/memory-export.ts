import type { ExportControl, LeftMemory, PageSource, StateChunk } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { pipeBackend, processSource } from '@dwcp/native-rdma/internal/pipe'
import type { MachineFiles, MachineRecord } from '../../qemu/machine-files.js'
import type { QemuProcess } from '../../qemu/qemu-process.js'
import { PAGE_BYTES, type PagesChunk } from '../../qemu/stream/stream-format.js'
import type { StreamReader } from '../../qemu/stream/stream-reader.js'
import { findMainMemory, freeMemoryBytes } from '../guest-memory.js'
import type { BaselineFiles } from '../reuse/baseline-files.js'
import { type DiskPlaces, readPlaces } from '../reuse/disk-places.js'
import { Hints } from '../reuse/hints.js'
import { NamedMemory } from '../reuse/name-memory.js'
import type { Reused } from '../reuse/protocol.js'
import { ReferringMemory } from '../reuse/refer-memory.js'
import { BoundedShadow } from './bounded-shadow.js'
import { choosePagePath, type PagePath } from './choose-page-path.js'

interface MemoryParts {
  readonly qemu: QemuProcess
  readonly files: MachineFiles
  readonly baselines: BaselineFiles
}

/** The rate up to which one lane can pack its pages with zstd. */
const PACKED_BYTES_PER_SECOND = 200e6
/** Below this rate even a short round is worth zstd, although it never fills the sockets of the lanes. */
const SLOW_BYTES_PER_SECOND = 20e6
/** Above this rate, a baseline costs more than it saves a way back that can refer to the disks. */
const FAST_BYTES_PER_SECOND = 50e6

/** What one export does with a guest's memory beside reading it: it leaves out what the target has, and keeps what the way back needs. */
export class MemoryExport implements Disposable {
  readonly #qemu: QemuProcess
  readonly #baselines: BaselineFiles
  readonly #record: MachineRecord
  readonly #path: PagePath
  readonly #control: ExportControl
  /** What this node's disks hold, if they are all that the target has. It is read while QEMU begins. */
  #places: Promise<DiskPlaces | undefined> | undefined
  #reader: StreamReader | undefined
  #named: NamedMemory | undefined
  #referring: ReferringMemory | undefined
  #shadow: BoundedShadow | undefined

  constructor({ baselines, files, qemu }: MemoryParts, record: MachineRecord, control: ExportControl) {
    this.#qemu = qemu
    this.#record = record
    this.#baselines = baselines
    this.#control = control
    this.#path = choosePagePath({
      extensions: (control.target && control.extensions) ?? [],
      hasPipe: control.pipe !== undefined,
      hasAddon: pipeBackend().kind === 'native',
      isPrefetch: control.prefetchAs !== undefined,
      keepsBaselineFiles: baselines.isWanted,
    })
    const disks = files.disksOf(record.definition).map((path, index) => ({ path, hints: Hints.of(files, index) }))
    this.#places = this.#path.reuse === 'references' ? readPlaces(disks, control.signal) : undefined
  }

  /** Yields what the target must get between the head of QEMU's stream and its first page. */
  async *begin(reader: StreamReader, signal: AbortSignal): AsyncGenerator<StateChunk> {
    this.#reader = reader
    const target = this.#path.reuse === 'none' ? undefined : this.#control.target
    const { pipe } = this.#control
    const [main, places] = await Promise.all([target && this.#findMain(reader), this.#places])
    this.#places = undefined
    if (target && main && pipe && places) {
      this.#referring = await ReferringMemory.open({ ...main, target, pipe }, signal)
      if (this.#referring) yield* this.#referring.begin(places)
    } else if (target && main) {
      const named = new NamedMemory(target, main, await loadHash())
      this.#named = named
      reader.placed = named.placed
      yield* named.begin(signal)
    }
    if (this.#path.carrier !== 'bounded shadow') return
    this.#shadow = new BoundedShadow(reader.head.pages, Math.min(this.#record.definition.memory, this.#qemu.residentBytes))
  }

  /** Takes each chunk of the export on its way to the engine. */
  async *pass(chunk: StateChunk): AsyncGenerator<StateChunk> {
    if (this.#reader && (chunk.kind === 'round' || chunk.kind === 'stopped'))
      for await (const owed of this.#follow(this.#reader, true)) yield* this.pass(owed)
    if (chunk.kind === 'round') this.#shadow?.expect(chunk.remainingBytes)
    if (chunk.kind !== 'pages' || chunk.region > 0 || chunk.placed !== undefined) return yield chunk
    if (this.#named?.hasFound) this.#shadow?.recordGap()
    yield { ...chunk, isPassing: this.#shadow?.admit(chunk.pages) === 'bypassed' }
  }

  /** Yields the next pages, if there are any. Those that are owed come first. */
  async *next(reader: StreamReader, until: AbortSignal): AsyncGenerator<StateChunk> {
    const pipe = this.#referring?.pipe ?? this.#control.pipe
    yield* this.#follow(reader, false)
    // Until the target has replied `begun`, all pages are left out, and it may take no run of the pipe.
    if (pipe !== undefined && this.#named?.hasBegun !== false) yield await reader.run(pipe, { until, packsWell: this.#packsWell })
    else yield* reader.placed ? reader.gather(until) : reader.section()
  }

  /** Whether the move is meant to use references, over a link that carries a MiB in a few milliseconds. */
  get refersOnFastLink(): boolean {
    return this.#path.reuse === 'references' && this.#bytesPerSecond > FAST_BYTES_PER_SECOND
  }

  /** How many bytes the target has placed by itself. */
  get placedBytes(): number {
    return (this.#named?.placedPages ?? 0) * PAGE_BYTES
  }

  /** Adds the pages that have been left out to the counts of the report. */
  count(reused: Reused): void {
    this.#named?.count(reused)
    if (this.#referring) reused.memoryFromDisks = this.#referring.foundPages * PAGE_BYTES
  }

  /** The memory for a baseline, unless the encoder's shadow copy is one. */
  async left(): Promise<Omit<LeftMemory, typeof Symbol.asyncDispose> | undefined> {
    const reader = this.#reader
    const { baseline } = this.#path
    if (reader === undefined || baseline === 'none' || this.#shadow?.isWhole) return undefined
    if (this.#referring && this.refersOnFastLink) return undefined
    const main = await this.#findMain(reader)
    if (main === undefined) return undefined
    const { block, memory: source } = main
    const list = (): Uint32Array =>
      reader.pagesWithContent().filter((page) => page >= block.firstPage && page < block.firstPage + block.pages)
    if (baseline === 'codec') {
      const pages = list()
      return 2 * pages.length * PAGE_BYTES > freeMemoryBytes() ? undefined : { pages, source }
    }
    const keep = this.#baselines.plan(this.#record.id)
    return {
      get pages() {
        return list()
      },
      source,
      keep: (signal) => keep({ pages: list(), source }, signal),
    }
  }

  [Symbol.dispose](): void {
    this.#named?.[Symbol.dispose]()
    this.#referring?.[Symbol.dispose]()
  }

  get #bytesPerSecond(): number {
    return this.#control.target?.bytesPerSecond ?? Number.POSITIVE_INFINITY
  }

  /**
   * Whether the remaining pages are worth packing with zstd. Leaving pages out lets a link run dry, which a pipe would take for a sign that
   * packing does not pay.
   */
  get #packsWell(): boolean {
    return this.#bytesPerSecond <= (this.#referring || this.#named?.hasFound ? PACKED_BYTES_PER_SECOND : SLOW_BYTES_PER_SECOND)
  }

  async *#follow(reader: StreamReader, isDue: boolean): AsyncGenerator<StateChunk> {
    const { pipe } = this.#control
    const send = (memory: PageSource, pages: Uint32Array): Promise<PagesChunk> =>
      pipe ? pipe.send(0, memory, { pages, packsWell: this.#packsWell }) : reader.read(memory, { pages })
    if (this.#named) yield* this.#named.follow(send, isDue)
    if (this.#referring && isDue) yield* this.#referring.settle(send)
  }

  async #findMain({ head }: StreamReader) {
    const mapped = await findMainMemory(this.#qemu)
    const block = head.blocks.find(({ name }) => name === mapped?.name)
    return mapped && block && { mapped, block, memory: processSource(mapped.pid, mapped.address - block.firstPage * PAGE_BYTES) }
  }
}
