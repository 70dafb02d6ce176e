import type { LentMemory, LogPosition, LogRecord } from '@dwcp/interface'
import { memorySource } from '@dwcp/native-rdma/internal/pipe'
import { invalidState } from '../../errors.js'
import { WASM_PAGE_BYTES } from '../../module/module-check.js'
import { decodeHostState } from '../../worker/host-state.js'
import type { WasmLimits } from '../../worker/worker-limits.js'
import type { CheckpointState } from './checkpoint-format.js'
import type { LocalDisk, NewImage } from './local-disk.js'
import type { LogEndState } from './log-parts.js'
import type { MemoryDigest } from './memory-digest.js'
import { pipedParts } from './piped-pages.js'

interface ArrivingCopyOptions extends Pick<CheckpointState, 'maxMemoryBytes' | 'profile' | 'program'> {
  readonly disk: LocalDisk
  readonly image: NewImage
  readonly digest: MemoryDigest
  readonly limits: WasmLimits
  /** Throws if the owner of this term may no longer write to the disk. */
  readonly check: (term: number) => void
}

/**
 * What a migration writes to the target's disk: pages up to a checkpoint, and from then on records. Each write goes on while the next
 * chunk is taken. A copy that this node had stays valid until the checkpoint is committed.
 */
export class ArrivingCopy implements AsyncDisposable {
  readonly #options: ArrivingCopyOptions
  #checkpoint: LogPosition | undefined
  #writing: Promise<void> | undefined

  constructor(options: ArrivingCopyOptions) {
    this.#options = options
  }

  get hasCheckpoint(): boolean {
    return this.#checkpoint !== undefined
  }

  /** False if this node has become a keeper meanwhile, and was sent a later checkpoint. */
  get isBase(): boolean {
    const { index, term } = this.#options.disk.state
    return index === this.#checkpoint?.index && term === this.#checkpoint.term
  }

  /** @param isInPause - Then the next chunk does not wait for the disk, so the bytes are copied. */
  async takePages(pages: Uint32Array, bytes: Uint8Array, isInPause: boolean): Promise<void> {
    const { digest, image } = this.#options
    digest.update(pages, bytes)
    await this.#begin(() => (isInPause ? image.write(pages.slice(), new Uint8Array(bytes)) : image.write(pages, bytes)))
    if (!isInPause) await this.#writing
  }

  /** Copies pages that a pipe has placed in the memory. Nothing may write to them until this resolves. */
  async takePlaced(pages: Uint32Array, memory: LentMemory): Promise<void> {
    const { digest, image } = this.#options
    await this.#writing
    for (const part of pipedParts(memorySource(memory), pages)) await image.writePiped(digest.watch(part))
  }

  /**
   * Commits the pages so far as the memory at this place of the log.
   *
   * @param expected - Their digest at the source, unless that of the whole state was compared.
   */
  async takeCheckpoint(end: LogEndState, host: Uint8Array, expected?: string): Promise<void> {
    const { check, digest, image, limits, maxMemoryBytes, profile, program } = this.#options
    const memoryBytes = decodeHostState(host, limits).memoryPages * WASM_PAGE_BYTES
    const state = { ...end, program, memoryDigest: digest.of(memoryBytes), profile, host, memoryBytes, maxMemoryBytes }
    if (expected !== undefined && expected !== state.memoryDigest)
      throw invalidState('the memory does not have the digest that its checkpoint names')
    this.#checkpoint = end
    await this.#begin(() => image.commit(state, () => check(end.term)))
  }

  takeRecords(records: readonly LogRecord[]): Promise<void> {
    return this.#begin(async () => {
      this.#options.check(records[0]?.term ?? 0)
      await this.#options.disk.append(records)
    })
  }

  /** Resolves when all that was taken is on the disk. */
  async sync(): Promise<void> {
    await this.#writing
    if (!this.hasCheckpoint) await this.#options.image.sync()
  }

  /** Deletes the image or, if it was committed, the copy that it has replaced. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#writing?.catch(() => undefined)
    await this.#options.image[Symbol.asyncDispose]()
  }

  async #begin(write: () => Promise<void>): Promise<void> {
    await this.#writing
    this.#writing = write()
    this.#writing.catch(() => undefined)
  }
}
