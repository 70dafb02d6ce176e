import { setTimeout as sleep } from 'node:timers/promises'
import type { ExportControl, LeftMemory, StateChunk } from '@dwcp/interface'
import { pipeBackend, processSource } from '@dwcp/native-rdma/pipe'
import type { BaselineFiles } from '../lacking/baseline-files.js'
import { NamedMemory } from '../lacking/name-memory.js'
import { EXTENSION, type Reused, targetWith } from '../lacking/notes.js'
import type { MachineRecord } from '../machine-files.js'
import type { QemuProcess } from '../qemu-process.js'
import { PAGE_BYTES } from '../stream/stream-format.js'
import type { StreamReader } from '../stream/stream-reader.js'
import { BoundedImage } from './bounded-image.js'
import { findMainMemory, freeMemoryBytes } from './guest-memory.js'

/** The guest's answers wait until this node has caught up as a replica, and a baseline would compete with that. */
const REPLICA_FIRST_MS = 1_000

/** What one export does with a guest's memory beside reading it: it leaves out what the target has, and keeps what the way back needs. */
export class MemoryExport implements Disposable {
  readonly #qemu: QemuProcess
  readonly #record: MachineRecord
  readonly #control: ExportControl
  #reader: StreamReader | undefined
  #named: NamedMemory | undefined
  /** Absent with a pipe, and for a target of an earlier version, whose image has all pages. */
  #image: BoundedImage | undefined

  constructor(qemu: QemuProcess, record: MachineRecord, control: ExportControl) {
    this.#qemu = qemu
    this.#record = record
    this.#control = control
  }

  /** Yields what the target must get between the head of QEMU's stream and its first page. */
  async *begin(reader: StreamReader, signal: AbortSignal): AsyncGenerator<StateChunk> {
    const control = this.#control
    this.#reader = reader
    const target = control.prefetchAs === undefined && pipeBackend().kind === 'native' ? targetWith(control, EXTENSION.names) : undefined
    const main = target && (await this.#findMain(reader))
    let leftBytes = Math.min(this.#record.definition.memory, this.#qemu.residentBytes)
    if (target && main) {
      const named = new NamedMemory(main.block, main.mapped)
      this.#named = named
      reader.placed = named.placed
      yield* named.exchange(target, (pages) => control.pipe === undefined && reader.notePlaced(pages), signal)
      leftBytes -= named.placedPages * PAGE_BYTES
    }
    if (control.pipe !== undefined || targetWith(control, EXTENSION.notes) === undefined) return
    this.#image = new BoundedImage(reader.head.pages)
    this.#image.expect(leftBytes)
    if (this.#named?.placedPages) this.#image.noteGap()
  }

  /** Takes each chunk of the export on its way to the engine. The bytes of pages are valid for only two further chunks, so each gives one. */
  async pass(chunk: StateChunk): Promise<StateChunk> {
    if (chunk.kind === 'round') this.#image?.expect(chunk.remainingBytes)
    if (chunk.kind !== 'pages' || chunk.region > 0 || chunk.placed !== undefined) return chunk
    const pages = this.#named?.placedPages ? await this.#named.placed.keepLacking(chunk.pages, chunk.bytes) : chunk.pages
    return { ...chunk, pages, bytes: chunk.bytes.subarray(0, pages.length * PAGE_BYTES), isPassing: this.#image?.passes(pages) ?? false }
  }

  /** How many bytes the target has placed by itself. */
  get placedBytes(): number {
    return (this.#named?.placedPages ?? 0) * PAGE_BYTES
  }

  /** Adds what has been left out. */
  count(reused: Reused): void {
    this.#named?.count(reused)
  }

  /** The memory for a baseline, unless the encoder's image is one. Only a source of this version can use one that is a file. */
  async left(baselines: BaselineFiles): Promise<Omit<LeftMemory, typeof Symbol.asyncDispose> | undefined> {
    const reader = this.#reader
    const isFile = targetWith(this.#control, EXTENSION.notes) !== undefined && baselines.isWanted
    const isNeeded = this.#control.pipe !== undefined || (isFile && this.#image?.isWhole === false)
    if (reader === undefined || !isNeeded || pipeBackend().kind !== 'native') return undefined
    const main = await this.#findMain(reader)
    if (main === undefined) return undefined
    const { block, mapped } = main
    const pages = reader.pagesWithContent().filter((page) => page >= block.firstPage && page < block.firstPage + block.pages)
    const memory = { pages, source: processSource(mapped.pid, mapped.address - block.firstPage * PAGE_BYTES) }
    if (!isFile) return 2 * pages.length * PAGE_BYTES > freeMemoryBytes() ? undefined : memory
    const keep = async (signal: AbortSignal): Promise<void> => {
      if (this.#record.definition.durable) await sleep(REPLICA_FIRST_MS, undefined, { signal })
      await baselines.keep(this.#record.id, memory, signal)
    }
    return { ...memory, keep }
  }

  [Symbol.dispose](): void {
    this.#named?.[Symbol.dispose]()
  }

  async #findMain({ head }: StreamReader) {
    const mapped = await findMainMemory(this.#qemu)
    const block = head.blocks.find(({ name }) => name === mapped?.name)
    return mapped && block && { mapped, block }
  }
}
