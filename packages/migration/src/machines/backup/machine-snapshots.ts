// Each snapshot is the archive of a machine in a file `STATE.NAME.snapshot`, with only what differs from the one that its `since` names.
// Deleting it renames it to `STATE.deleted`, which stays while others need it. So each step is one rename, and there is no index.
import { randomUUID } from 'node:crypto'
import { mkdir, open, readdir, rename, rm, rmdir, stat, utimes } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { ignoring, isSystemError, KeyedSerialQueue, messageOf, syncDirectory, writeAll } from '@dwcp/base'
import { type ArchiveSink, isDwcpError, type Snapshot, type SnapshotOrder, type SnapshotStore, type WorkloadId } from '@dwcp/interface'
import { DiskRoom, mib } from '../disks/disk-room.js'
import { machineError } from '../errors.js'
import { machineDirectory } from '../machine-files.js'
import { type ArchivedDisk, type ArchiveHead, ArchiveReader, type Batch, writeArchive } from './archive-format.js'
import { invalid } from './archive-input.js'
import { changesOver } from './snapshot-changes.js'
import { bytesOfFile, type Extent, SnapshotContent } from './snapshot-content.js'

/** A file in the folder of a machine's snapshots. */
interface Link {
  readonly path: string
  readonly state: string
  /** Undefined if the snapshot is deleted. */
  readonly name: string | undefined
  /** Undefined if it cannot be read. */
  readonly head: ArchiveHead | undefined
  readonly sizeBytes: number
  readonly usedMs: number
}

const STATE = /^[0-9a-f-]{36}$/
const NAME = /^\w[\w.-]{0,63}$/
const FILE = /^([0-9a-f-]{36})\.(?:(.+)\.snapshot|deleted)$/
/** A file is synced in such steps, since the log of a workload may be on the same disk. */
const STEP_BYTES = 8 << 20
/** A snapshot leaves so much free, since a file system that runs full pauses each guest that writes. */
const SPARE_BYTES = 64 << 20

/** Keeps snapshots in `.snapshots` of the folder of machines. They are apart from the disks, so no move, replica or backup sees them. */
export class MachineSnapshots implements SnapshotStore {
  readonly #directory: string
  readonly #folder: string
  readonly #turns = new KeyedSerialQueue<WorkloadId>()
  /** What was wrong with a file when it was last read, by its state. */
  readonly #damage = new Map<string, string>()

  constructor(directory: string) {
    this.#directory = directory
    this.#folder = join(directory, '.snapshots')
  }

  async list(id?: WorkloadId): Promise<readonly Snapshot[]> {
    const folders = id === undefined ? (await namesIn(this.#folder)).map((name) => join(this.#folder, name)) : [this.#folderOf(id)]
    const all: Snapshot[] = []
    for (const folder of folders) all.push(...describe(await linksIn(folder), id, this.#damage))
    return all.sort((one, other) => one.takenMs - other.takenMs)
  }

  take(id: WorkloadId, { description, identity, name, parent: wanted, read, signal }: SnapshotOrder): Promise<readonly string[]> {
    if (!NAME.test(name)) return Promise.reject(new RangeError(`${JSON.stringify(name)} is not the name of a snapshot`))
    return this.#inTurn(id, signal, async (links) => {
      if (links.some((link) => link.name === name)) throw machineError('ERR_MACHINE_SNAPSHOT', `${id} has a snapshot ${name} already`)
      const notes: string[] = []
      const candidate = links.find((link) => wanted !== undefined && link.name === wanted)
      await using content = new SnapshotContent()
      const parent = await this.#load(content, candidate, links, signal).then(
        () => candidate,
        (error: unknown) => {
          if (!isDwcpError(error, 'ERR_MACHINE_SNAPSHOT')) throw error
          notes.push(`${error.message}. So ${name} does not build on it`)
          return undefined
        },
      )
      return await read(parent?.state, async (bytes) => {
        await using archive = await ArchiveReader.open(bytes)
        const { disks, leftOut, since, state: given = '' } = archive.head
        // What a disk had beyond its present end must not show again when it grows.
        const fits = parent?.head?.disks.every((old) => disks.some((disk) => disk.name === old.name && disk.sizeBytes >= old.sizeBytes))
        if (since !== undefined && !(fits && since === parent?.state)) throw invalid('it does not build on the last snapshot')
        const state = STATE.test(given) && !links.some((link) => link.state === given) ? given : randomUUID()
        const snapshot = { workload: id, description, takenMs: Date.now(), identity }
        const head = { ...archive.head, state, since: fits ? parent?.state : undefined, snapshot }
        const changes = changesOver(fits ? content : new SnapshotContent(), archive)
        await this.#write(id, join(this.#folderOf(id), `${state}.${name}.snapshot`), { head, batches: changes, signal })
        return [...notes, ...leftOut.map((what) => `left out: ${what}`)]
      })
    })
  }

  read(id: WorkloadId, name: string, sink: ArchiveSink, { isRestore, signal }: Parameters<SnapshotStore['read']>[3]): Promise<void> {
    return this.#inTurn(id, signal, async (links) => {
      const link = named(links, id, name)
      await using content = new SnapshotContent()
      await this.#load(content, link, links, signal)
      if (link.head === undefined) throw invalid('its head cannot be read')
      const { disks } = link.head
      const isNeeded = ({ file, isUnwritten }: Extent, { base }: ArchivedDisk): boolean =>
        file !== undefined || (!isUnwritten && base !== undefined)
      let contentBytes = 0
      for (const { extents } of content.extents(disks, ({ file }) => file !== undefined))
        for (const { lengthBytes } of extents) contentBytes += lengthBytes
      const head = { ...link.head, state: undefined, since: undefined, snapshot: undefined, contentBytes }
      await sink(streamOf(head, content.batches(disks, isNeeded, signal)), signal)
      if (isRestore) await setUsed(link.path, Date.now())
    })
  }

  delete(id: WorkloadId, name: string | undefined, signal: AbortSignal): Promise<string | undefined> {
    return this.#inTurn(id, signal, async (links) => {
      for (const { path, state } of name === undefined ? links : [named(links, id, name)])
        await rename(path, join(dirname(path), `${state}.deleted`))
      if (links.length > 0) await syncDirectory(this.#folderOf(id))
      return this.#tidy(id, signal).then(
        () => undefined,
        (error: unknown) => `its room is freed by a later deletion, since the next snapshot needs part of it: ${messageOf(error)}`,
      )
    })
  }

  /** Removes the deleted snapshots on which none builds, and merges those on which one builds into that. */
  async #tidy(id: WorkloadId, signal: AbortSignal): Promise<void> {
    const folder = this.#folderOf(id)
    // Each round removes one file.
    for (let links = await linksIn(folder); links.length > 0; links = await linksIn(folder)) {
      const unread = links.find(({ head, name }) => head === undefined && name !== undefined)
      const childrenOf = ({ state }: Link): readonly Link[] => links.filter(({ head }) => head?.since === state)
      const deleted = links.filter(({ name }) => name === undefined)
      const link = deleted.find((one) => childrenOf(one).length === 0) ?? deleted.find((one) => childrenOf(one).length === 1)
      if (link === undefined) return
      // It may build on any of them, and be readable again.
      if (unread !== undefined) throw invalid(`${unread.path} cannot be read`)
      for (const child of childrenOf(link)) await this.#merge(id, link, child, signal)
      await rm(link.path)
    }
    await rmdir(folder).catch(ignoring('ENOENT', 'ENOTEMPTY'))
  }

  async #merge(id: WorkloadId, parent: Link, child: Link, signal: AbortSignal): Promise<void> {
    await using content = new SnapshotContent()
    for (const { path } of [parent, child]) await content.add(path, signal)
    if (parent.head === undefined || child.head === undefined) throw invalid('its head cannot be read')
    const head = { ...child.head, since: parent.head.since }
    const batches = content.batches(head.disks, ({ isUnwritten }) => !isUnwritten || head.since !== undefined, signal)
    await this.#write(id, child.path, { head, batches, signal })
    await setUsed(child.path, child.usedMs)
  }

  /**
   * Verifies a snapshot and those on which it builds, and adds them to `content`. No earlier verdict counts, since a medium rots without
   * a trace in a file's times.
   * @throws `ERR_MACHINE_SNAPSHOT` if one is damaged
   */
  async #load(content: SnapshotContent, link: Link | undefined, links: readonly Link[], signal: AbortSignal): Promise<void> {
    if (link === undefined) return
    const damaged = (why: string): Error => machineError('ERR_MACHINE_SNAPSHOT', `the snapshot ${link.name} is damaged: ${why}`)
    const chain = chainOf(link, links)
    const problem = problemOf(chain)
    if (problem !== undefined) throw damaged(problem)
    for (const { path, state } of chain) {
      await content.add(path, signal).catch((error: unknown) => {
        if (!isDwcpError(error, 'ERR_MIGRATION_STATE_INVALID') && !isSystemError(error, 'EIO')) throw error
        const why = `${path}: ${messageOf(error)}`
        this.#damage.set(state, why)
        throw damaged(why)
      })
      this.#damage.delete(state)
    }
  }

  /** The file gets its name when it is whole. What a crash leaves of it is in a directory that the driver deletes at its start. */
  async #write(
    id: WorkloadId,
    path: string,
    { batches, head, signal }: { readonly head: ArchiveHead; readonly batches: AsyncIterable<Batch>; readonly signal: AbortSignal },
  ): Promise<void> {
    const scratch = `${machineDirectory(this.#directory, id)}.snapshot`
    const part = join(scratch, basename(path))
    using room = new DiskRoom(`a snapshot of ${id}`, scratch)
    await using _scratch = { [Symbol.asyncDispose]: () => rm(scratch, { recursive: true, force: true }) }
    const reserve = (writtenBytes: number): Promise<void> =>
      room.reserve(STEP_BYTES + SPARE_BYTES, `That is after its first ${mib(writtenBytes)}, and keeps ${mib(SPARE_BYTES)} for the guests`)
    await reserve(0)
    await mkdir(scratch, { recursive: true, mode: 0o700 })
    await using file = await open(part, 'w', 0o600)
    let writtenBytes = 0
    let syncedBytes = 0
    for await (const bytes of streamOf(head, batches)) {
      signal.throwIfAborted()
      await writeAll(file, bytes)
      writtenBytes += bytes.length
      if (writtenBytes - syncedBytes < STEP_BYTES) continue
      syncedBytes = writtenBytes
      await file.datasync()
      await reserve(writtenBytes)
    }
    await file.sync()
    await mkdir(dirname(path), { recursive: true, mode: 0o700 })
    await rename(part, path)
    for (const directory of [dirname(path), this.#folder, this.#directory]) await syncDirectory(directory)
  }

  #folderOf(id: WorkloadId): string {
    return machineDirectory(this.#folder, id)
  }

  #inTurn<T>(id: WorkloadId, signal: AbortSignal, work: (links: readonly Link[]) => Promise<T>): Promise<T> {
    return this.#turns.run(id, async () => {
      signal.throwIfAborted()
      return work(await linksIn(this.#folderOf(id)))
    })
  }
}

const namesIn = async (folder: string): Promise<readonly string[]> => (await readdir(folder).catch(ignoring('ENOENT'))) ?? []
const setUsed = (path: string, usedMs: number): Promise<void> => utimes(path, new Date(usedMs), new Date(usedMs))

/** A snapshot has no files, and its pieces pass through JavaScript, so no pipe is offered. */
function streamOf(head: ArchiveHead, batches: AsyncIterable<Batch>): AsyncIterable<Uint8Array> {
  const archive = writeArchive({ ...head, files: [] }, async function* () {}, batches)
  return { [Symbol.asyncIterator]: () => archive[Symbol.asyncIterator]() }
}

async function linksIn(folder: string): Promise<readonly Link[]> {
  const links: Link[] = []
  for (const file of await namesIn(folder)) {
    const [, state, name] = FILE.exec(file) ?? []
    const path = join(folder, file)
    // A listing waits for no deletion.
    const status = await stat(path).catch(ignoring('ENOENT'))
    if (state === undefined || status === undefined) continue
    const head = await readHead(path).catch((error: unknown) => {
      if (isDwcpError(error, 'ERR_MIGRATION_STATE_INVALID') || isSystemError(error, 'EIO', 'ENOENT')) return undefined
      throw error
    })
    links.push({ path, state, name, head, sizeBytes: status.size, usedMs: Math.round(status.mtimeMs) })
  }
  return links
}

async function readHead(path: string): Promise<ArchiveHead> {
  await using archive = await ArchiveReader.open(bytesOfFile(path))
  return archive.head
}

function named(links: readonly Link[], id: WorkloadId, name: string): Link {
  const link = links.find((one) => one.name === name)
  if (link === undefined) throw machineError('ERR_MACHINE_SNAPSHOT', `${id} has no snapshot ${name} on this node`)
  return link
}

/** A snapshot after those on which it builds, as far as they are there. */
function chainOf(link: Link, links: readonly Link[]): readonly Link[] {
  const chain: Link[] = []
  for (let next: Link | undefined = link; next && !chain.includes(next); next = links.find(({ state }) => state === chain[0]?.head?.since))
    chain.unshift(next)
  return chain
}

function problemOf([first]: readonly Link[]): string | undefined {
  if (first?.head === undefined) return `${first?.path} cannot be read`
  return first.head.since === undefined ? undefined : `the file on which ${first.path} builds is missing`
}

/** The room of a deleted snapshot counts for the oldest one that still needs it. */
function describe(links: readonly Link[], id: WorkloadId | undefined, damage: ReadonlyMap<string, string>): readonly Snapshot[] {
  const workload = id ?? links.find(({ head }) => head?.snapshot)?.head?.snapshot?.workload
  const takenMsOf = ({ head, usedMs }: Link): number => head?.snapshot?.takenMs ?? usedMs
  const counted = new Set<Link>()
  return links
    .toSorted((one, other) => takenMsOf(one) - takenMsOf(other))
    .flatMap((link) => {
      const { head, name, usedMs } = link
      if (name === undefined || workload === undefined) return []
      const chain = chainOf(link, links)
      const own = chain.filter((one) => one === link || (one.name === undefined && !counted.has(one)))
      for (const one of own) counted.add(one)
      const storedBytes = own.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
      const { description, identity = '' } = head?.snapshot ?? {}
      const problem = problemOf(chain) ?? chain.flatMap(({ state }) => damage.get(state) ?? [])[0]
      return { workload, name, description, takenMs: takenMsOf(link), usedMs, identity, storedBytes, problem }
    })
}
