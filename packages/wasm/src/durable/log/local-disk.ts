import { randomUUID } from 'node:crypto'
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { disposable, SerialQueue, syncDirectory } from '@dwcp/base'
import type { DiskContent, LogPosition, LogRecord } from '@dwcp/interface'
import { invalidState } from '../../errors.js'
import { type ModuleFiles, newModuleName, readModuleFile, SHARED_MODULE_BYTES } from '../../module/module-files.js'
import { programDigest } from '../../module/shared-modules.js'
import type { ImageFile } from '../../shard/paged-memory.js'
import {
  CheckpointBody,
  type CheckpointPart,
  type CheckpointState,
  decodeParts,
  encodeParts,
  type ImageLayout,
  lendPart,
} from './checkpoint-format.js'
import { type DiskHealth, damaged, isDamage, isDiskFull } from './disk-health.js'
import { Image, memoryStartOf } from './image.js'
import { endsOf } from './log-records.js'
import type { PipedPages, PipedPart } from './piped-pages.js'
import { namesOf, type PageWatcher, requireFiles, type Stored, type StoredFiles } from './stored-check.js'
import type { StoredSnapshot, WorkloadLog } from './write-ahead-log.js'

interface LocalDiskOptions {
  readonly directory: string
  readonly log: WorkloadLog
  readonly health: DiskHealth
  readonly modules: ModuleFiles
  onCheckpoint(): void
}

/** A whole checkpoint that is being written. Disposing of it deletes it or, if it was committed, the one that it has replaced. */
export interface NewImage extends AsyncDisposable {
  write(pages: Uint32Array, bytes: Uint8Array): Promise<void>
  writePiped(part: PipedPart): Promise<void>
  sync(): Promise<void>
  /** @param check - Called right before the commit, which it can prevent by throwing. */
  commit(state: CheckpointState, check: () => void): Promise<void>
}

/** The last position in the log of one life of a workload. */
export interface LogEnd extends LogPosition {
  readonly life: string
}

/**
 * One workload on this node's disk: an image, a snapshot with the pages that changed since, and the records behind that. Each change
 * takes effect by one write to the log, and no page is overwritten while it is the only copy.
 */
export class LocalDisk {
  readonly id: string
  readonly #options: LocalDiskOptions
  readonly #logWrites = new SerialQueue()
  readonly #fileWrites = new SerialQueue()
  readonly #watchers = new Set<PageWatcher>()
  #stored: Stored | undefined
  #records: LogRecord[] = []
  /** The index of the checkpoint in the write-ahead log. It never goes back, while a copy may be replaced by one with a lower index. */
  #walIndex = 0
  /** Why the copy cannot be used, until a whole checkpoint replaces it. */
  damage: Error | undefined

  constructor(id: string, options: LocalDiskOptions) {
    this.id = id
    this.#options = options
  }

  /** The last checkpoint. @throws `ERR_WORKLOAD_DAMAGED` */
  get state(): CheckpointState {
    return this.#require().state
  }

  /** The records behind the last checkpoint. */
  get records(): readonly LogRecord[] {
    return this.#records
  }

  get base(): string | undefined {
    return this.#stored?.base
  }

  /** The files of the last checkpoint in the directory, its image first. */
  get fileNames(): readonly string[] | undefined {
    return this.#stored && namesOf(this.#stored.image)
  }

  /** The pages with which a whole checkpoint begins. Later checkpoints write only their own pages into it. */
  get imageFile(): ImageFile {
    const { name, moduleBytes, memoryBytes } = this.#require().image
    return { path: join(this.#options.directory, name), startBytes: memoryStartOf(moduleBytes), memoryBytes }
  }

  get content(): DiskContent | undefined {
    if (this.#stored === undefined || this.damage !== undefined) return undefined
    const { state } = this.#stored
    return {
      life: state.profile.life,
      checkpointIndex: state.index,
      checkpointDigest: state.memoryDigest,
      ends: endsOf(state, this.#records),
    }
  }

  get files(): StoredFiles {
    const { directory } = this.#options
    return { directory, current: () => this.#require(), inTurn: (task) => this.#fileWrites.run(task), watchers: this.#watchers }
  }

  endsAt({ life, index, term }: LogEnd): boolean {
    const { content } = this
    const last = content?.ends.at(-1)
    return content?.life === life && last?.index === index && last.term === term
  }

  /** Reads what an earlier process has left. The memory is verified only when the workload is loaded. */
  async open(): Promise<void> {
    const { snapshot, entries, unknownFrom } = await this.#options.log.recover()
    this.#walIndex = snapshot?.index ?? 0
    try {
      this.#stored = snapshot && (await this.#readSnapshot(snapshot.state))
      if (snapshot === undefined || unknownFrom !== undefined) this.damage = damaged(this.id, 'a part of its log is lost')
    } catch (error) {
      if (!isDamage(error)) throw error
      this.damage = damaged(this.id, error)
    }
    const { moduleName } = this.#stored?.image ?? {}
    if (this.#stored && moduleName !== undefined) this.#options.modules.note(moduleName, this.#stored.state.program)
    const shift = (this.#stored?.state.index ?? 0) - this.#walIndex
    this.#records = entries.map(({ index, term, data }) => ({ index: index + shift, term, data: new Uint8Array(data) }))
  }

  append(records: readonly LogRecord[]): Promise<void> {
    return this.#logWrites.run(() => {
      const from = this.state
      // A record that comes twice must not cut off the later ones, which may have been answered.
      const isNew = ({ index, term }: LogRecord): boolean =>
        index > from.index ? this.#records[index - from.index - 1]?.term !== term : term > from.term
      return this.#append(records.filter(isNew))
    })
  }

  /** Writes the records again if they keep old files of the shared log from being deleted, as those of an idle workload do. */
  async moveRecords(): Promise<void> {
    const { log } = this.#options
    if (log.isInTheWay && this.damage === undefined)
      await this.#logWrites.run(() => (log.isInTheWay ? this.#append([...this.#records]) : undefined))
  }

  /** Writes the records again, after the log has left a damaged file. */
  rewriteRecords(): Promise<void> {
    return this.#logWrites.run(() => (this.content === undefined ? undefined : this.#append([...this.#records])))
  }

  async write(parts: AsyncGenerator<CheckpointPart>, signal: AbortSignal): Promise<void> {
    const check = (): void => signal.throwIfAborted()
    try {
      const first = await parts.next()
      const part = first.done ? undefined : first.value
      if (part?.kind === 'base') return await this.#fileWrites.run(() => this.#writeChanges(part.digest, parts, check))
      if (part?.kind !== 'module') throw invalidState('a checkpoint begins with neither a module nor a base')
      await using image = await this.newImage(part.module)
      const body = new CheckpointBody(parts)
      for await (const next of body) {
        if (next.kind === 'pages') await image.write(next.pages, next.bytes)
        if (next.kind === 'piped') await image.writePiped(next)
      }
      await image.commit(body.state, check)
    } finally {
      await parts.return(undefined)
    }
  }

  /** Does all that can be done ahead, so that the commit is one sync of the image and one small record. */
  async newImage(module: Uint8Array): Promise<NewImage> {
    const { directory, health, log, modules } = this.#options
    const moduleName = module.length < SHARED_MODULE_BYTES ? undefined : newModuleName(module)
    const image = { name: `${randomUUID()}.image`, moduleBytes: moduleName === undefined ? module.length : 0, memoryBytes: 0, moduleName }
    const snapshot = await health.guard(() => log.store(encodeParts([{ kind: 'image', image }])))
    let opened: Image | undefined
    let replaced: Stored | undefined
    const dispose = async (): Promise<void> => {
      this.#collectLater(replaced)
      await opened?.[Symbol.asyncDispose]()
      await this.#collect({ image, snapshot })
    }
    try {
      const file = await health.guard(() => Image.open(directory, image, 'wx'))
      opened = file
      await health.guard(() => (moduleName === undefined ? file.writeModule(module) : modules.add(moduleName, module)))
      await health.guard(() => syncDirectory(directory))
      return {
        write: (pages, bytes) => health.guard(() => file.writePages(pages, bytes)),
        writePiped: (part) => health.guard(() => file.writePiped(part)),
        sync: () => health.guard(() => file.sync()),
        commit: async (state, check) => {
          await health.guard(() => file.writeState(state).then(() => file.sync()))
          replaced = await this.#commit({ state, image: { ...image, memoryBytes: state.memoryBytes }, snapshot, base: undefined }, check)
        },
        [Symbol.asyncDispose]: dispose,
      }
    } catch (error) {
      await dispose()
      throw error
    }
  }

  /** Reads the last checkpoint: whole, or only what it changes of its `base`. No checkpoint may be written meanwhile. */
  async *read(isWhole: boolean, pipedPages: PipedPages = () => 0): AsyncGenerator<CheckpointPart> {
    const { state, image, snapshot, base, hasModule } = this.#require()
    const name = isWhole || base === undefined || hasModule ? image.moduleName : undefined
    const module = name === undefined ? undefined : this.#checked(await readModuleFile(join(this.#options.directory, name)), state)
    if (isWhole || base === undefined) {
      await using file = await Image.open(this.#options.directory, image, 'r')
      yield* file.read(image.memoryBytes, module, pipedPages)
    } else {
      yield { kind: 'base', digest: base }
      if (module !== undefined) yield { kind: 'module', module }
    }
    for await (const part of decodeParts(snapshot.read({ lends: true }))) if (part.kind === 'pages') yield part
    yield { kind: 'state', state }
  }

  /** Reads the module of the last checkpoint, and holds up the thread meanwhile. */
  readModule(): Uint8Array {
    const { image, state } = this.#require()
    const file = openSync(join(this.#options.directory, image.moduleName ?? image.name), 'r')
    using _file = disposable(() => closeSync(file))
    const module = new Uint8Array(image.moduleName === undefined ? image.moduleBytes : fstatSync(file).size)
    readSync(file, module)
    return this.#checked(module, state)
  }

  async remove(): Promise<void> {
    const { directory, health, log } = this.#options
    await this.#logWrites.run(async () => {
      try {
        await health.guard(() => log.remove())
      } catch (error) {
        const [imageName] = this.fileNames ?? []
        if (!isDiskFull(error) || imageName === undefined) throw error
        // The image makes room for the record of the removal.
        this.damage = damaged(this.id, 'it is being deleted')
        await rm(join(directory, imageName), { force: true })
        await health.guard(() => log.remove())
      }
      this.#collectLater(this.#replace(undefined, 0, []))
    })
    await this.idle()
  }

  /** Resolves when the writes to the log that were begun have ended. */
  logged(): Promise<void> {
    return this.#logWrites.idle()
  }

  async idle(): Promise<void> {
    await this.#logWrites.idle()
    await this.#fileWrites.idle()
  }

  #checked(module: Uint8Array, { program }: CheckpointState): Uint8Array {
    if (programDigest(module) !== program) throw damaged(this.id, 'its module has changed')
    return module
  }

  async #readSnapshot(snapshot: StoredSnapshot): Promise<Stored> {
    let image: ImageLayout | undefined
    let base: string | undefined
    for await (const part of decodeParts(snapshot.read({ lends: true }))) {
      if (part.kind === 'image') image = part.image
      if (part.kind === 'base') base = part.digest
      if (part.kind === 'state' && image !== undefined) return { state: part.state, image, snapshot, base }
    }
    if (image === undefined) throw invalidState('the snapshot names no image')
    await using file = await Image.open(this.#options.directory, image, 'r')
    const state = await file.readState()
    return { state, image: { ...image, memoryBytes: state.memoryBytes }, snapshot, base }
  }

  async #append(fresh: readonly LogRecord[]): Promise<void> {
    const from = this.state.index
    const [first] = fresh
    if (first === undefined) return
    const kept = first.index - from - 1
    if (kept < 0 || kept > this.#records.length || fresh.some(({ index }, offset) => index !== first.index + offset)) {
      throw invalidState(`records from ${first.index} on do not follow the log from ${from} to ${from + this.#records.length}`)
    }
    const entries = fresh.map(({ index, term, data }) => ({ index: index - from + this.#walIndex, term, data }))
    await this.#options.health.guard(() => this.#options.log.write({ entries }))
    this.#records.length = kept
    for (const record of fresh) this.#records.push(record)
  }

  async #writeChanges(base: string, parts: AsyncGenerator<CheckpointPart>, check: () => void): Promise<void> {
    const { directory, health, log, modules } = this.#options
    const former = this.#require()
    if (former.state.memoryDigest !== base) throw invalidState('a checkpoint builds on one that is not here')
    await health.guard(() => this.#updateImage(former))
    const { value: second }: { value?: CheckpointPart } = await parts.next()
    const module = second?.kind === 'module' ? second.module : undefined
    const moduleName = module === undefined ? former.image.moduleName : newModuleName(module)
    const image = { ...former.image, memoryBytes: former.state.memoryBytes, moduleName }
    const rest = async function* (): AsyncGenerator<CheckpointPart> {
      if (second !== undefined && module === undefined) yield second
      yield* parts
    }
    const body = new CheckpointBody(rest())
    const stored = async function* (): AsyncGenerator<Uint8Array> {
      yield* lendPart({ kind: 'image', image })
      yield* lendPart({ kind: 'base', digest: base })
      for await (const part of body) {
        if (part.kind === 'piped') throw new TypeError('only a whole checkpoint may come through a pipe')
        yield* lendPart(part)
      }
    }
    const snapshot = await health.guard(() => log.store(stored()))
    try {
      const { state } = body
      if (module !== undefined) await health.guard(() => modules.add(String(moduleName), module).then(() => syncDirectory(directory)))
      else if (state.program !== former.state.program) throw invalidState('a checkpoint names a module that is not here')
      // As that of any upgrade, a checkpoint with a module has an index that no record has.
      const follows = (): boolean => (module === undefined ? this.#has(state) : this.#sameLife(state) !== undefined)
      const replaced = await this.#commit({ state, image, snapshot, base, hasModule: module !== undefined }, () => {
        check()
        if (this.#stored !== former || !follows()) throw invalidState(`the checkpoint at ${state.index} is not part of this log`)
      })
      this.#collectLater(replaced)
    } finally {
      await this.#collect({ image, snapshot })
    }
  }

  /** Puts the pages of the snapshot into the image. After a crash this is done again, however far it had come. */
  async #updateImage(stored: Stored): Promise<void> {
    const { state, image, snapshot, base } = stored
    // An image that was cut would be filled up with zeros, which only a check of all bytes finds.
    await requireFiles(this.#options.directory, stored)
    if (base === undefined) return
    await using file = await Image.open(this.#options.directory, image, 'r+')
    // Memory that has grown must read as zeros, and not as the state with which a new image ends.
    await file.resize(image.memoryBytes)
    if (state.memoryBytes > image.memoryBytes) await file.resize(state.memoryBytes)
    for await (const part of decodeParts(snapshot.read({ lends: true }))) {
      if (part.kind !== 'pages') continue
      for (const watcher of this.#watchers) watcher(part.pages, part.bytes)
      await file.writePages(part.pages, part.bytes)
    }
    await file.sync()
  }

  /** @returns the checkpoint that was replaced. */
  #commit(next: Stored, check: () => void): Promise<Stored | undefined> {
    return this.#logWrites.run(async () => {
      check()
      const { state } = next
      const former = this.#sameLife(state)
      // The checkpoint that a migration brings can overtake one that the owner has sent.
      if (former !== undefined && former.term > state.term) throw invalidState('this disk has a checkpoint of a later owner')
      if (former?.term === state.term && former.index > state.index) return undefined
      // A snapshot behind the end of the log replaces all of it.
      const covered = former !== undefined && this.#has(state) ? state.index - former.index : this.#records.length + 1
      const snapshot = { index: this.#walIndex + covered, term: state.term, state: next.snapshot }
      await this.#options.health.guard(() => this.#options.log.write({ snapshot, isRepaired: true }))
      const replaced = this.#replace(next, snapshot.index, this.#records.slice(covered))
      this.#options.onCheckpoint()
      return replaced
    })
  }

  #replace(next: Stored | undefined, walIndex: number, records: LogRecord[]): Stored | undefined {
    const former = this.#stored
    this.#stored = next
    this.#walIndex = walIndex
    this.#records = records
    this.damage = undefined
    return former
  }

  #collectLater(former: Stored | undefined): void {
    if (former !== undefined) void this.#fileWrites.run(() => this.#collect(former))
  }

  /**
   * Deletes those of these files that the last checkpoint does not use. After a failed sync nothing is deleted, since it is unknown which
   * checkpoint is the last. What stays is deleted at the next start.
   */
  async #collect({ image, snapshot }: Pick<Stored, 'image' | 'snapshot'>): Promise<void> {
    const deleted = this.#options.health.guard(async () => {
      if (snapshot !== this.#stored?.snapshot) await snapshot.discard()
      for (const name of namesOf(image)) if (!this.fileNames?.includes(name)) await this.#options.modules.remove(name)
    })
    await deleted.catch(() => undefined)
  }

  /** The last checkpoint, if it is intact and of the same workload as `other`. */
  #sameLife(other: CheckpointState): LogPosition | undefined {
    return this.damage === undefined && this.#stored?.state.profile.life === other.profile.life ? this.#stored.state : undefined
  }

  #has(state: CheckpointState): boolean {
    const from = this.#sameLife(state)
    return from !== undefined && (state.index === from.index ? from : this.#records[state.index - from.index - 1])?.term === state.term
  }

  #require(): Stored {
    if (this.#stored === undefined || this.damage !== undefined) throw this.damage ?? damaged(this.id, 'it is not there')
    return this.#stored
  }
}
