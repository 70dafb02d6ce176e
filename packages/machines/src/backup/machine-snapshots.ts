import { randomUUID } from 'node:crypto'
import { mkdir, rename, rm, rmdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { ignoring, KeyedSerialQueue, LinkedAbort, messageOf, syncDirectory } from '@dwcp/base'
import {
  type ArchiveSink,
  isDwcpError,
  type Snapshot,
  type SnapshotCare,
  type SnapshotFile,
  type SnapshotOrder,
  type SnapshotStore,
  type StoredBytes,
  type WorkloadId,
} from '@dwcp/interface'
import { DiskRoom } from '../disks/disk-room.js'
import { machineError, snapshotError } from '../errors.js'
import { machineDirectory } from '../qemu/machine-files.js'
import { type ArchivedDisk, type ArchiveHead, ArchiveReader, type Batch, writeArchive } from './archive-format.js'
import { invalid } from './archive-input.js'
import { changesOver } from './snapshot-changes.js'
import { bytesOfFile, type Extent, SnapshotContent } from './snapshot-content.js'
import {
  chainOf,
  describe,
  fileNameOf,
  isDamage,
  type Link,
  linksIn,
  NAME,
  namesIn,
  problemOf,
  STATE,
  STEP_BYTES,
  setUsed,
  verifyFile,
  writeInSteps,
} from './snapshot-files.js'
import { addNotes, lostOf, notesIn, removeNotes } from './snapshot-notes.js'

/** A file, or the note of one. */
type Known = Pick<Link, 'name' | 'state'> & { readonly takenMs: number }

/** Work on the snapshots of a machine that takes too long to hold their turn. A deletion ends it instead. */
interface Background {
  readonly id: WorkloadId
  readonly isHandOver: boolean
  readonly ending: AbortController
}

/** Keeps snapshots in `.snapshots` of the folder of machines. They are apart from the disks, so no move, replica or backup waits for them. */
export class MachineSnapshots implements SnapshotStore, SnapshotCare {
  readonly care: SnapshotCare = this
  readonly #directory: string
  readonly #folder: string
  readonly #notes: string
  readonly #turns = new KeyedSerialQueue<WorkloadId>()
  readonly #arrivals = new KeyedSerialQueue<WorkloadId>()
  readonly #background = new Set<Background>()
  /** What was wrong with a file when it was last read, by its state. */
  readonly #damage = new Map<string, string>()

  constructor(directory: string) {
    this.#directory = directory
    this.#folder = join(directory, '.snapshots')
    this.#notes = join(directory, '.snapshot-notes')
  }

  async list(id?: WorkloadId): Promise<readonly Snapshot[]> {
    const names = id === undefined ? [...(await namesIn(this.#folder)), ...(await namesIn(this.#notes))] : [basename(this.#folderOf(id))]
    const all: Snapshot[] = []
    for (const name of new Set(names)) {
      // A listing waits for no order, so only a note counts that is there both before and after the files are read.
      const before = await notesIn(join(this.#notes, name))
      const links = await linksIn(join(this.#folder, name))
      const notes = (await notesIn(join(this.#notes, name))).filter(({ state }) => before.some((note) => note.state === state))
      all.push(...describe(links, id ?? notes[0]?.workload, this.#damage), ...lostOf(notes, links, join(this.#folder, name)))
    }
    return all.sort((one, other) => one.takenMs - other.takenMs)
  }

  take(id: WorkloadId, { description, identity, most, name, parent: wanted, read, signal }: SnapshotOrder): Promise<readonly string[]> {
    if (!NAME.test(name)) return Promise.reject(new RangeError(`${JSON.stringify(name)} is not the name of a snapshot`))
    return this.#inTurn(id, signal, async (links) => {
      if (links.some((link) => link.name === name)) throw snapshotError('name-taken', `${id} has a snapshot ${name} already`)
      if (most !== undefined && links.filter((link) => link.name !== undefined).length >= most)
        throw snapshotError('too-many', `${id} has as many snapshots as are allowed: delete one first`)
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
        await this.#write(id, fileNameOf(state, name), { head, batches: changes, signal })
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

  delete(id: WorkloadId, name: string | undefined, signal: AbortSignal, takenMs?: number): Promise<string | undefined> {
    this.#interrupt((work) => work.id === id)
    return this.#delete(id, signal, (all) => {
      if (name === undefined) return all
      return takenMs === undefined ? [named(all, id, name)] : all.filter((one) => one.name === name && one.takenMs === takenMs)
    })
  }

  async verify(id: WorkloadId, pace: (bytes: number) => Promise<void>, signal: AbortSignal): Promise<void> {
    using work = this.#begin(id, signal)
    async function* paced(path: string): AsyncGenerator<Uint8Array> {
      for await (const piece of bytesOfFile(path)) {
        await pace(piece.length)
        yield piece
      }
    }
    for (const link of await this.#links(id, work.signal)) await this.#isSound(link, work.signal, paced(link.path))
  }

  async handOver(
    id: WorkloadId,
    names: readonly string[],
    give: Parameters<SnapshotCare['handOver']>[2],
    signal: AbortSignal,
  ): Promise<void> {
    using work = this.#begin(id, signal, true)
    const links = await this.#links(id, work.signal)
    const offered = links.filter(({ name }) => name !== undefined && names.includes(name))
    const files = [...new Set(offered.flatMap((link) => chainOf(link, links)))].map((link): SnapshotFile => {
      const { head, name, sizeBytes, state, usedMs } = link
      return { state, sizeBytes, usedMs, ...(head?.since && { since: head.since }), ...(name && offered.includes(link) && { name }) }
    })
    const kept = await give(files, work.signal)
    this.#interrupt((other) => other.id === id && other.ending.signal !== work.signal)
    await this.#delete(id, work.signal, (all) =>
      all.filter(({ state }) => kept.includes(state) && offered.some((link) => link.state === state)),
    )
  }

  async send(id: WorkloadId, state: string, sink: ArchiveSink, signal: AbortSignal): Promise<void> {
    using work = this.#begin(id, signal)
    const link = (await this.#links(id, work.signal)).find((one) => one.state === state)
    // The receiver would notice damage too, but only here does it become known.
    if (link === undefined || !(await this.#isSound(link, work.signal)))
      throw snapshotError('damaged', `the file of a snapshot of ${id} is gone or damaged`)
    await sink(bytesOfFile(link.path), work.signal)
  }

  async accept(
    id: WorkloadId,
    files: readonly SnapshotFile[],
    fetch: Parameters<SnapshotCare['accept']>[2],
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    if (!files.every(({ name, state }) => STATE.test(state) && (name === undefined || NAME.test(name))))
      throw new RangeError('that is not the name of a snapshot')
    // Otherwise two nodes could each delete their copy because the other has one.
    this.#interrupt((other) => other.id === id && other.isHandOver)
    using work = this.#begin(id, signal)
    return await this.#arrivals.run(id, async () => {
      const { kept, missing } = await this.#compare(id, files, work.signal)
      // A snapshot may be taken meanwhile, which uses the directory that is named after the machine.
      await using scratch = this.#scratch(randomUUID())
      using room = new DiskRoom(`the snapshots of ${id}`, scratch.path, this.#folderOf(id))
      let leftBytes = missing.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
      const reserve = (writtenBytes: number): Promise<void> => room.reserveBesideGuests(leftBytes - writtenBytes)
      for (const file of missing) {
        await reserve(0)
        await mkdir(scratch.path, { recursive: true, mode: 0o700 })
        const part = join(scratch.path, file.state)
        await fetch(file.state, (bytes) => writeInSteps(part, bytes, { reserve, signal: work.signal }), work.signal)
        const { since, snapshot, state } = await verifyFile(bytesOfFile(part), work.signal)
        if (state !== file.state || since !== file.since || snapshot?.workload !== id) throw invalid('it is not the one that was offered')
        await setUsed(part, file.usedMs)
        await this.#inTurn(id, work.signal, (links) => this.#join(id, part, file, links))
        leftBytes -= file.sizeBytes
      }
      // An earlier process may have died before it had synced the name of a file.
      if (kept.length > 0) await this.#syncFolder(id)
      work.signal.throwIfAborted()
      return kept
    })
  }

  /** Says which of the offered snapshots can be kept here, and which files they lack, each after the one on which it builds. */
  async #compare(
    id: WorkloadId,
    files: readonly SnapshotFile[],
    signal: AbortSignal,
  ): Promise<{ readonly kept: readonly string[]; readonly missing: readonly SnapshotFile[] }> {
    const links = await this.#links(id, signal)
    const chains = links.filter((link) => files.some(({ state }) => state === link.state)).map((link) => chainOf(link, links))
    const sound = new Set<Link>()
    for (const link of new Set(chains.flat())) if (await this.#isSound(link, signal)) sound.add(link)
    const whole = chains
      .filter((chain) => problemOf(chain) === undefined && chain.every((link) => sound.has(link)))
      .map((chain) => chain.at(-1))
    const wanted = files.filter(
      ({ name, state }) => name !== undefined && !links.some((link) => link.name === name && link.state !== state),
    )
    const missing = new Set<SnapshotFile>()
    // A state names what the disks held, so a file serves even if one node has merged it with a deleted one.
    for (const snapshot of wanted) {
      const isHere = whole.some((link) => link?.state === snapshot.state && link.name === snapshot.name)
      const lacking = isHere ? [] : [snapshot]
      for (let since = lacking[0]?.since; since !== undefined && !whole.some((link) => link?.state === since); since = lacking[0]?.since) {
        const parent = files.find(({ state }) => state === since)
        if (parent === undefined || lacking.includes(parent)) throw invalid('the one on which it builds was not offered')
        lacking.unshift(parent)
      }
      for (const file of lacking) missing.add(file)
    }
    return {
      kept: wanted.map(({ state }) => state),
      missing: [...missing].map((file) => (wanted.includes(file) ? file : { ...file, name: undefined })),
    }
  }

  /** Puts a file that has arrived among the others. It first replaces the one of its state, so that there are never two. */
  async #join(id: WorkloadId, part: string, { name, state }: SnapshotFile, links: readonly Link[]): Promise<void> {
    if (name !== undefined && links.some((link) => link.name === name && link.state !== state))
      throw snapshotError('name-taken', `${id} has a snapshot ${name} already`)
    const former = links.find((link) => link.state === state)
    if (former !== undefined) await rename(part, former.path)
    await this.#place(id, former?.path ?? part, fileNameOf(state, name ?? former?.name))
    this.#damage.delete(state)
  }

  #delete(id: WorkloadId, signal: AbortSignal, choose: (all: readonly Known[]) => readonly Known[]): Promise<string | undefined> {
    return this.#inTurn(id, signal, async (links) => {
      const files = links.map((link) => ({ ...link, takenMs: link.head?.snapshot?.takenMs ?? link.usedMs }))
      const chosen = choose([...files, ...(await notesIn(this.#notesOf(id)))])
      const isChosen = ({ state }: Known): boolean => chosen.some((one) => one.state === state)
      await removeNotes(this.#notesOf(id), isChosen)
      for (const { path, state } of files.filter(isChosen)) await rename(path, join(dirname(path), fileNameOf(state)))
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
    await this.#write(id, basename(child.path), { head, batches, signal })
    await setUsed(child.path, child.usedMs)
  }

  /**
   * Verifies a snapshot and those on which it builds, and adds them to `content`. No earlier verdict counts, since a medium rots without
   * a trace in a file's times.
   * @throws `ERR_MACHINE_SNAPSHOT` if one is damaged
   */
  async #load(content: SnapshotContent, link: Link | undefined, links: readonly Link[], signal: AbortSignal): Promise<void> {
    if (link === undefined) return
    const damaged = (why: string): Error => snapshotError('damaged', `the snapshot ${link.name} is damaged: ${why}`)
    const chain = chainOf(link, links)
    const problem = problemOf(chain)
    if (problem !== undefined) throw damaged(problem)
    for (const one of chain) {
      const damage = await this.#judge(one, content.add(one.path, signal))
      if (damage !== undefined) throw damaged(damage)
    }
  }

  async #isSound(link: Link, signal: AbortSignal, bytes: StoredBytes = bytesOfFile(link.path)): Promise<boolean> {
    return (await this.#judge(link, verifyFile(bytes, signal))) === undefined
  }

  /** Notes what the reading of a file has found. @returns its damage */
  async #judge({ path, state }: Link, reading: Promise<unknown>): Promise<string | undefined> {
    try {
      await reading
      this.#damage.delete(state)
    } catch (error) {
      if (!isDamage(error)) throw error
      this.#damage.set(state, `${path}: ${messageOf(error)}`)
    }
    return this.#damage.get(state)
  }

  /** The file gets its name when it is whole. */
  async #write(
    id: WorkloadId,
    name: string,
    { batches, head, signal }: { readonly head: ArchiveHead; readonly batches: AsyncIterable<Batch>; readonly signal: AbortSignal },
  ): Promise<void> {
    await using scratch = this.#scratch(id)
    using room = new DiskRoom(`a snapshot of ${id}`, scratch.path)
    const reserve = (writtenBytes: number): Promise<void> => room.reserveBesideGuests(STEP_BYTES, writtenBytes)
    await reserve(0)
    await mkdir(scratch.path, { recursive: true, mode: 0o700 })
    await writeInSteps(join(scratch.path, name), streamOf(head, batches), { reserve, signal })
    await this.#place(id, join(scratch.path, name), name)
  }

  /** Names a directory for files that are not yet whole. The driver deletes at its start what a crash has left of it. */
  #scratch(key: string): AsyncDisposable & { readonly path: string } {
    const path = `${machineDirectory(this.#directory, key)}.snapshot`
    return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) }
  }

  async #place(id: WorkloadId, part: string, name: string): Promise<void> {
    await mkdir(this.#folderOf(id), { recursive: true, mode: 0o700 })
    await rename(part, join(this.#folderOf(id), name))
    await this.#syncFolder(id)
    await this.#note(id, await linksIn(this.#folderOf(id)))
  }

  /** Best effort: a snapshot is whole without its note, and the next verification tries again. */
  #note(id: WorkloadId, links: readonly Link[]): Promise<void> {
    return addNotes(this.#notesOf(id), links).catch(() => undefined)
  }

  async #syncFolder(id: WorkloadId): Promise<void> {
    for (const directory of [this.#folderOf(id), this.#folder, this.#directory]) await syncDirectory(directory)
  }

  #begin(id: WorkloadId, signal: AbortSignal, isHandOver = false): Disposable & { readonly signal: AbortSignal } {
    const work = { id, isHandOver, ending: new LinkedAbort(signal) }
    this.#background.add(work)
    const end = (): void => {
      this.#background.delete(work)
      work.ending[Symbol.dispose]()
    }
    return { signal: work.ending.signal, [Symbol.dispose]: end }
  }

  #interrupt(isMeant: (work: Background) => boolean): void {
    for (const work of this.#background)
      if (isMeant(work)) work.ending.abort(machineError('ERR_MACHINE_STATE', `the snapshots of ${work.id} have changed meanwhile`))
  }

  #links(id: WorkloadId, signal: AbortSignal): Promise<readonly Link[]> {
    return this.#inTurn(id, signal, (links) => this.#note(id, links).then(() => links))
  }

  #notesOf(id: WorkloadId): string {
    return machineDirectory(this.#notes, id)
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

/** A snapshot has no files, and its pieces pass through JavaScript, so no pipe is offered. */
function streamOf(head: ArchiveHead, batches: AsyncIterable<Batch>): AsyncIterable<Uint8Array> {
  const archive = writeArchive({ ...head, files: [] }, async function* () {}, batches)
  return { [Symbol.asyncIterator]: () => archive[Symbol.asyncIterator]() }
}

function named<One extends Pick<Link, 'name'>>(links: readonly One[], id: WorkloadId, name: string): One {
  const link = links.find((one) => one.name === name)
  if (link === undefined) throw snapshotError('missing', `${id} has no snapshot ${name} on this node`)
  return link
}
