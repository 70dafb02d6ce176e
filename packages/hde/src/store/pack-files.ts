import { join } from 'node:path'
import { ignoring } from '@dwcp/base'
import type { Digest } from '@dwcp/interface'
import type { DigestKind } from '../chunks/modes.js'
import type { DigestOf } from '../chunks/object-digest.js'
import type { ChunkName, HeldChunk, NewChunk, ObjectHead } from './catalog.js'
import type { ChunkStorage, PackWriter } from './chunk-storage.js'
import { maxTableBytes, type PackTable, readTable, tableLength, tailBytes, writeTable } from './pack-table.js'
import type { StoreFile, StoreFiles } from './store-files.js'

/**
 * A file with chunks, or with the list of an object's chunks. It gets its name after all of it is written and synced, and never changes
 * afterwards. So a pack that has a name is complete.
 */
interface Pack {
  readonly path: string
  fileBytes: number
  /** The chunks of this pack that are in use. */
  readonly live: Set<HeldChunk<PackPlace>>
}

export interface PackPlace {
  readonly pack: Pack
  readonly offset: number
}

export interface FoundPack {
  readonly pack: Pack
  readonly table: PackTable
}

const PACK_NAME = /^(\d{12})\.pack$/
const UNFINISHED_SUFFIX = '.new'
/** A pack is rewritten without its unused chunks when they are more than one part in this many. */
const MAX_UNUSED_PARTS = 4
/** Unused bytes up to this number do not count, because the table of a pack is never in use. */
const SPARE_BYTES = 16 << 10
/** The size of the write buffer. No chunk is longer. */
const WRITE_BYTES = 1 << 20

/** Keeps chunks in the pack files of a directory, as docs/internals/wire/chunks.md describes. */
export class PackFiles implements ChunkStorage<PackPlace> {
  readonly #directory: string
  readonly #files: StoreFiles
  readonly #kind: DigestKind
  readonly #digestOf: DigestOf
  readonly #lock: AsyncDisposable
  readonly #lists = new Map<Digest, Pack>()
  #lastNumber = 0
  keptBytes = 0

  constructor(directory: string, files: StoreFiles, kind: DigestKind, digestOf: DigestOf, lock: AsyncDisposable) {
    this.#directory = directory
    this.#files = files
    this.#kind = kind
    this.#digestOf = digestOf
    this.#lock = lock
  }

  /** Returns all complete packs, oldest first. It deletes unfinished and damaged ones. */
  async packs(): Promise<readonly FoundPack[]> {
    const found: FoundPack[] = []
    for (const name of [...(await this.#files.list(this.#directory))].sort()) {
      const path = join(this.#directory, name)
      if (name.endsWith(UNFINISHED_SUFFIX)) await this.#files.unlink(path)
      const number = Number(PACK_NAME.exec(name)?.[1] ?? Number.NaN)
      if (Number.isNaN(number)) continue
      this.#lastNumber = number
      const read = await this.#reading(path, (file) => this.#readPack(path, file))
      if (read === undefined) await this.#files.unlink(path)
      else found.push(read)
    }
    return found
  }

  async begin(): Promise<PackWriter<PackPlace>> {
    const pack = this.#newPack()
    const names: ChunkName[] = []
    const buffer = Buffer.allocUnsafeSlow(WRITE_BYTES)
    let buffered = 0
    let lengthBytes = 0
    let file: StoreFile | undefined
    let isDone = false
    const opened = async (): Promise<StoreFile> => {
      file ??= await this.#files.open(pack.path + UNFINISHED_SUFFIX, 'wx')
      return file
    }
    const flush = async (): Promise<void> => {
      await (await opened()).write(buffer.subarray(0, buffered))
      buffered = 0
    }
    return {
      get lengthBytes() {
        return lengthBytes
      },
      costBytes: (chunks) => lengthBytes + maxTableBytes(this.#kind, chunks) + maxTableBytes(this.#kind, names.length),
      add: async (key, bytes) => {
        if (bytes.length > buffer.length - buffered) await flush()
        buffer.set(bytes, buffered)
        buffered += bytes.length
        const place = { pack, offset: lengthBytes }
        names.push({ key, lengthBytes: bytes.length })
        lengthBytes += bytes.length
        return place
      },
      commit: async (object: ObjectHead, chunks: readonly NewChunk<PackPlace>[]) => {
        const list = this.#newPack()
        const listFile = await this.#files.open(list.path + UNFINISHED_SUFFIX, 'wx')
        try {
          await this.#finish(list, listFile, { chunks: [], object: { head: object, chunks } }, 0)
          if (file !== undefined || buffered > 0) {
            await flush()
            await this.#finish(pack, await opened(), { chunks: names }, lengthBytes)
          }
          await this.#files.syncDirectory(this.#directory)
        } catch (error) {
          await this.#abandon(list, listFile)
          if (file !== undefined) await this.#abandon(pack, file)
          throw error
        }
        isDone = true
        this.#lists.set(object.digest, list)
        this.keptBytes += list.fileBytes + pack.fileBytes
      },
      settle: async (fresh) => {
        for (const chunk of fresh) pack.live.add(chunk)
        await this.#compact(pack)
      },
      discard: async () => {
        if (file === undefined || isDone) return
        await file.close()
        await this.#unlink(pack.path + UNFINISHED_SUFFIX)
      },
    }
  }

  async read(chunks: readonly HeldChunk<PackPlace>[]): Promise<readonly (Uint8Array | undefined)[]> {
    const read = new Map<HeldChunk<PackPlace>, Uint8Array | undefined>()
    // All empty pages of a memory are one chunk, and the other pages lie in several packs. In the given order each would cost a read.
    for (const together of groupAdjacent([...new Set(chunks)].sort(byPlace))) {
      const pack = together[0]?.place.pack
      const bytes = await this.#readTogether(together)
      let at = 0
      for (const chunk of together) {
        const found = bytes?.subarray(at, at + chunk.lengthBytes)
        const isRight = found !== undefined && Buffer.from(this.#digestOf(found)).toString('latin1') === chunk.key
        // The chunk may have moved to another pack before the file was opened.
        const again = isRight || chunk.place.pack === pack ? [] : await this.read([chunk])
        read.set(chunk, isRight ? found : again[0])
        at += chunk.lengthBytes
      }
    }
    return chunks.map((chunk) => read.get(chunk))
  }

  async reclaim(chunks: readonly HeldChunk<PackPlace>[], object?: Digest): Promise<void> {
    const list = object === undefined ? undefined : this.#lists.get(object)
    if (object !== undefined) this.#lists.delete(object)
    // The list is deleted first. After a crash in between, its chunks are found to be unused and are deleted.
    if (list !== undefined) await this.#drop(list)
    for (const chunk of chunks) chunk.place.pack.live.delete(chunk)
    for (const pack of new Set(chunks.map(({ place }) => place.pack))) await this.#compact(pack)
  }

  async close(): Promise<void> {
    await this.#lock[Symbol.asyncDispose]()
  }

  /** Counts a pack that was found on opening, with those of its chunks that are in use. */
  async adoptPack(pack: Pack, live: readonly HeldChunk<PackPlace>[]): Promise<void> {
    this.keptBytes += pack.fileBytes
    for (const chunk of live) pack.live.add(chunk)
    await this.#compact(pack)
  }

  adoptList(pack: Pack, object: Digest): void {
    this.keptBytes += pack.fileBytes
    this.#lists.set(object, pack)
  }

  /** Deletes a pack that was found on opening and is of no use. */
  deleteUnused(pack: Pack): Promise<void> {
    return this.#unlink(pack.path)
  }

  async #compact(pack: Pack): Promise<void> {
    let liveBytes = 0
    for (const { lengthBytes } of pack.live) liveBytes += lengthBytes
    if (pack.fileBytes === 0) return
    if (pack.live.size === 0) await this.#drop(pack)
    else if (pack.fileBytes - liveBytes > SPARE_BYTES + pack.fileBytes / MAX_UNUSED_PARTS) await this.#rewrite(pack)
  }

  #newPack(): Pack {
    this.#lastNumber += 1
    const name = `${String(this.#lastNumber).padStart(12, '0')}.pack`
    return { path: join(this.#directory, name), fileBytes: 0, live: new Set() }
  }

  async #finish(pack: Pack, file: StoreFile, table: PackTable, dataBytes: number): Promise<void> {
    const bytes = writeTable(this.#kind, this.#digestOf, table)
    try {
      await file.write(bytes)
      await file.sync()
    } finally {
      await file.close()
    }
    await this.#files.rename(pack.path + UNFINISHED_SUFFIX, pack.path)
    pack.fileBytes = dataBytes + bytes.length
  }

  /** Moves the chunks that are in use to a new pack, and deletes the old one. */
  async #rewrite(pack: Pack): Promise<void> {
    const fresh = this.#newPack()
    const file = await this.#files.open(fresh.path + UNFINISHED_SUFFIX, 'wx')
    const moved: { readonly chunk: HeldChunk<PackPlace>; readonly place: PackPlace }[] = []
    try {
      let offset = 0
      for (const chunk of pack.live) {
        const bytes = await this.#readTogether([chunk])
        // The chunk is moved unverified, because every read verifies it. One that is missing is left out.
        if (bytes === undefined) continue
        await file.write(bytes)
        moved.push({ chunk, place: { pack: fresh, offset } })
        offset += bytes.length
      }
      await this.#finish(fresh, file, { chunks: moved.map(({ chunk }) => chunk) }, offset)
      await this.#files.syncDirectory(this.#directory)
    } catch (error) {
      await this.#abandon(fresh, file)
      throw error
    }
    for (const { chunk, place } of moved) {
      chunk.place = place
      fresh.live.add(chunk)
    }
    this.keptBytes += fresh.fileBytes
    await this.#drop(pack)
  }

  async #drop(pack: Pack): Promise<void> {
    this.keptBytes -= pack.fileBytes
    pack.fileBytes = 0
    await this.#unlink(pack.path)
  }

  /** Deletes a pack that could not be written, under its temporary and its final name. */
  async #abandon(pack: Pack, file: StoreFile): Promise<void> {
    await file.close()
    await this.#unlink(pack.path + UNFINISHED_SUFFIX)
    await this.#unlink(pack.path)
  }

  async #unlink(path: string): Promise<void> {
    await this.#files.unlink(path).catch(ignoring('ENOENT'))
  }

  /** Reads chunks that are next to each other. @returns undefined if their file, or a part of it, is gone. */
  async #readTogether(chunks: readonly HeldChunk<PackPlace>[]): Promise<Uint8Array | undefined> {
    const [first] = chunks
    if (first === undefined) return undefined
    const { pack, offset } = first.place
    const lengthBytes = chunks.reduce((sum, chunk) => sum + chunk.lengthBytes, 0)
    const bytes = await this.#reading(pack.path, (file) => file.read(offset, lengthBytes)).catch(ignoring('ENOENT'))
    return bytes?.length === lengthBytes ? bytes : undefined
  }

  async #reading<Result>(path: string, read: (file: StoreFile) => Promise<Result>): Promise<Result> {
    const file = await this.#files.open(path, 'r')
    try {
      return await read(file)
    } finally {
      await file.close()
    }
  }

  async #readPack(path: string, file: StoreFile): Promise<FoundPack | undefined> {
    const fileBytes = await file.size()
    const tailLength = tailBytes(this.#kind)
    if (fileBytes < tailLength) return undefined
    const tail = await file.read(fileBytes - tailLength, tailLength)
    const tableBytes = tableLength(this.#kind, tail, fileBytes)
    if (tableBytes === undefined) return undefined
    const table = readTable(this.#kind, this.#digestOf, await file.read(fileBytes - tailLength - tableBytes, tableBytes), tail)
    if (table === undefined) return undefined
    const dataBytes = table.chunks.reduce((sum, { lengthBytes }) => sum + lengthBytes, 0)
    if (dataBytes + tableBytes + tailLength !== fileBytes) return undefined
    return { table, pack: { path, fileBytes, live: new Set() } }
  }
}

function byPlace({ place: one }: HeldChunk<PackPlace>, { place: other }: HeldChunk<PackPlace>): number {
  return one.pack === other.pack ? one.offset - other.offset : one.pack.path < other.pack.path ? -1 : 1
}

/** Groups chunks that are next to each other in one pack, so that one read gets them all. */
function* groupAdjacent(chunks: readonly HeldChunk<PackPlace>[]): Generator<readonly HeldChunk<PackPlace>[], void, undefined> {
  let together: HeldChunk<PackPlace>[] = []
  let end: PackPlace | undefined
  for (const chunk of chunks) {
    if (end !== undefined && (chunk.place.pack !== end.pack || chunk.place.offset !== end.offset)) {
      yield together
      together = []
    }
    together.push(chunk)
    end = { pack: chunk.place.pack, offset: chunk.place.offset + chunk.lengthBytes }
  }
  if (together.length > 0) yield together
}
