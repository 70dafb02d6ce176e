import { type FileHandle, open } from 'node:fs/promises'
import { join } from 'node:path'
import { readInto, writeAll } from '@dwcp/base'
import { BATCH_PAGES, frameHeader, PAGE_BYTES, pageRange } from '@dwcp/base/moves'
import { fileSink, fileSource } from '@dwcp/native-rdma/internal/pipe'
import { invalidState } from '../../errors.js'
import { batchBuffers, readSharedModule } from '../../module/buffers.js'
import { type CheckpointPart, type CheckpointState, decodePart, encodePart, type ImageLayout, LENGTH_BYTES } from './checkpoint-format.js'
import { checkpointRefusal, type PipedPages, type PipedPart, pipedParts } from './piped-pages.js'

/** An image is synced after so many bytes. Otherwise the log, which uses the same disk, could have to wait for a gigabyte. */
const SYNC_BYTES = 8 << 20
const BATCH_BYTES = BATCH_PAGES * PAGE_BYTES

export const memoryStartOf = (moduleBytes: number): number => Math.ceil(moduleBytes / PAGE_BYTES) * PAGE_BYTES

/** A file with a module and, from the next multiple of the page size on, a memory. A new one ends with the state of its checkpoint. */
export class Image implements AsyncDisposable {
  readonly #file: FileHandle
  readonly #moduleBytes: number
  readonly #startBytes: number
  #unsyncedBytes = 0
  #syncing: Promise<unknown> = Promise.resolve()

  private constructor(file: FileHandle, moduleBytes: number) {
    this.#file = file
    this.#moduleBytes = moduleBytes
    this.#startBytes = memoryStartOf(moduleBytes)
  }

  static async open(directory: string, { name, moduleBytes }: ImageLayout, flags: 'r' | 'r+' | 'wx'): Promise<Image> {
    return new Image(await open(join(directory, name), flags, 0o600), moduleBytes)
  }

  writeModule(module: Uint8Array): Promise<void> {
    return writeAll(this.#file, module, 0)
  }

  async writePages(pages: Uint32Array, bytes: Uint8Array): Promise<void> {
    const writes: Promise<void>[] = []
    for (let first = 0, end = 1; first < pages.length; first = end++) {
      const page = pages[first] ?? 0
      while (pages[end] === page + end - first) end++
      writes.push(writeAll(this.#file, bytes.subarray(first * PAGE_BYTES, end * PAGE_BYTES), this.#startBytes + page * PAGE_BYTES))
      if (writes.length === BATCH_PAGES) await Promise.all(writes.splice(0))
    }
    await Promise.all(writes)
    await this.#noteWritten(bytes.length)
  }

  async writePiped({ carry, lengthBytes }: PipedPart): Promise<void> {
    const sink = fileSink(this.#file.fd, { offsetBytes: this.#startBytes, lengthBytes }, checkpointRefusal)
    for await (const { pages } of carry(sink)) await this.#noteWritten(pages.length * PAGE_BYTES)
  }

  writeState(state: CheckpointState): Promise<void> {
    const frame = encodePart({ kind: 'state', state })
    return writeAll(this.#file, Buffer.concat([frame, frameHeader(frame)]), this.#startBytes + state.memoryBytes)
  }

  resize(memoryBytes: number): Promise<void> {
    return this.#file.truncate(this.#startBytes + memoryBytes)
  }

  async sync(): Promise<void> {
    this.#beginSync()
    await this.#syncing
  }

  async readState(): Promise<CheckpointState> {
    const endBytes = (await this.#file.stat()).size - LENGTH_BYTES
    const lengthBytes = new DataView((await this.#read(endBytes, LENGTH_BYTES)).buffer).getUint32(0)
    const part = decodePart(await this.#read(endBytes - lengthBytes, lengthBytes))
    if (part.kind !== 'state') throw invalidState('the image does not end with a state')
    return part.state
  }

  /** Reads the module and so much of the memory. The bytes of pages are valid until the next part is asked for. */
  async *read(memoryBytes: number, laterModule: Uint8Array | undefined, pipedPages: PipedPages): AsyncGenerator<CheckpointPart> {
    yield { kind: 'module', module: laterModule ?? (await readSharedModule(this.#file, this.#moduleBytes)) }
    if (pipedPages() > 0) {
      const source = fileSource(this.#file.fd, this.#startBytes, checkpointRefusal)
      return yield* pipedParts(source, pageRange(0, memoryBytes / PAGE_BYTES), pipedPages())
    }
    const buffer = batchBuffers.take()
    for (let at = 0; at < memoryBytes; at += BATCH_BYTES) {
      const bytes = await this.#read(this.#startBytes + at, Math.min(BATCH_BYTES, memoryBytes - at), buffer)
      yield { kind: 'pages', pages: pageRange(at / PAGE_BYTES, bytes.length / PAGE_BYTES), bytes }
    }
    // A reader that stops early may still be using the last part.
    batchBuffers.giveBack(buffer)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#file.close()
  }

  async #noteWritten(lengthBytes: number): Promise<void> {
    this.#unsyncedBytes += lengthBytes
    if (this.#unsyncedBytes < SYNC_BYTES) return
    await this.#syncing
    this.#beginSync()
  }

  /** Syncs in the background. {@link Image.sync} reports a failure. */
  #beginSync(): void {
    this.#unsyncedBytes = 0
    this.#syncing = Promise.all([this.#syncing, this.#file.datasync()])
    this.#syncing.catch(() => undefined)
  }

  async #read(atBytes: number, lengthBytes: number, into?: ArrayBuffer): Promise<Uint8Array> {
    if (atBytes < 0) throw invalidState('the image is too short')
    const bytes = new Uint8Array(into ?? new ArrayBuffer(lengthBytes), 0, lengthBytes)
    if ((await readInto(this.#file, atBytes, bytes)) < lengthBytes) throw invalidState('the image is too short')
    return bytes
  }
}
