import { constants } from 'node:fs'
import { posix } from 'node:path'
import type { SeededRandom } from '../seeded-random.js'
import { Inode } from './inode.js'
import type { Simulation } from './simulation.js'
import { fileError } from './system-error.js'

const { S_IFDIR, S_IFREG } = constants
/** How likely a power cut takes a name that is not synced, although it spares all data. */
const NAME_LOSS_RATIO = 0.25

/** Where a path leads. `inode` is undefined if its directory has no such name. */
export interface Place {
  readonly directory: Map<string, Inode>
  readonly name: string
  readonly inode: Inode | undefined
}

/** The file system of one host, which knows what a power cut may take from it. Its public fields are its faults. */
export class Disk {
  /** How long a sync takes on average. */
  syncMs = 2
  /** What does not return while this is set. With `writes`, each call that changes a file or a name hangs too. */
  hangs: 'syncs' | 'writes' | undefined
  /** A call in the pool that names such a path hangs too. */
  hungPaths: RegExp | undefined
  /** How many of the next syncs of files fail with `EIO`. */
  failingSyncs = 0
  /** Limits that to the files whose paths match. */
  failingFiles: RegExp | undefined
  /** Called just before a sync completes: the moment for a power cut that tears a write. */
  beforeSync: (() => void) | undefined
  /** 64 GiB. */
  capacityPages: number = 2 ** 24
  /** Whether a full disk refuses a new directory, as ext4 does and XFS may not. */
  needsRoomForDirectories = false
  /** Files and directories with such paths cannot be created. */
  noNewFiles: RegExp | undefined
  /** Who watches which directory. They hear of changes of its names, and of the files in it. */
  readonly watchers: Map<() => void, Inode> = new Map()
  #usedPages = 0
  /** Whether the sync of a directory also stores the earlier names of all others, as ext4 does. */
  syncsAllNames = false
  #inodes = 0
  #powerCuts = 0
  readonly #root: Inode
  /** The changes of names that no sync has stored yet, each with what its places had before. Those of one directory keep their order. */
  #journal: (readonly Place[])[] = []
  #hung: (() => void)[] = []
  readonly #simulation: Simulation
  readonly #host: { readonly name: string; readonly wallMs: number }
  readonly #random: SeededRandom

  constructor(simulation: Simulation, host: { readonly name: string; readonly wallMs: number }) {
    this.#simulation = simulation
    this.#host = host
    this.#random = simulation.random.stream(`disk of ${host.name}`)
    this.#root = this.newInode(S_IFDIR | 0o755)
    this.#root.links = 1
  }

  get freePages(): number {
    return Math.max(0, this.capacityPages - this.#usedPages)
  }

  newInode(mode: number): Inode {
    return new Inode(++this.#inodes, mode, this.#host.wallMs, (mode & constants.S_IFMT) === S_IFDIR)
  }

  /** @param path - An absolute, normalised path. @throws `ENOENT` or `ENOTDIR` for the directories on the way. */
  place(path: string, syscall: string): Place {
    const names = path.split('/')
    const name = names.pop() ?? ''
    let directory = this.#root.entries
    for (let step = 1; step < names.length && directory; step++) {
      const next = directory.get(names[step] ?? '')
      if (next === undefined) throw fileError('ENOENT', syscall, path)
      directory = next.entries
    }
    if (directory === undefined) throw fileError('ENOTDIR', syscall, path)
    return { directory, name, inode: name === '' ? this.#root : directory.get(name) }
  }

  /** Gives names to inodes or takes them away, all in one step of the journal. */
  rename(...changes: readonly (readonly [Place, Inode | undefined])[]): void {
    for (const [place, inode] of changes) {
      this.#simulation.note(this.#host.name, inode ? 'names' : 'removes', place.name)
      if (inode) this.hold(inode, 'links', 1)
      if (place.inode) this.hold(place.inode, 'links', -1)
      setEntry(place, inode)
      for (const [notify, { entries }] of this.watchers) if (entries === place.directory) notify()
    }
    this.#journal.push(changes.map(([place]) => place))
  }

  /** Counts a name or a descriptor. An inode takes space for as long as it has either. */
  hold(inode: Inode, by: 'links' | 'descriptors', change: number): void {
    const wasHeld = inode.links + inode.descriptors > 0
    inode[by] += change
    if (wasHeld !== inode.links + inode.descriptors > 0) this.#usedPages += change * inode.pages
  }

  /** @returns fewer bytes than were given if the disk has become full. @throws `ENOSPC` if it has room for none. */
  write(inode: Inode, bytes: Uint8Array, position: number): number {
    this.#simulation.note(this.#host.name, 'writes', inode.number, bytes)
    const written = this.#changing(inode, () => inode.write(bytes, position, this.freePages))
    if (written === 0 && bytes.length > 0) throw fileError('ENOSPC', 'write')
    return written
  }

  truncate(inode: Inode, sizeBytes: number): void {
    this.#simulation.note(this.#host.name, 'truncates', inode.number)
    this.#changing(inode, () => inode.truncate(sizeBytes))
  }

  /** Stores what the inode has now, and calls `done` when that has happened. After a power cut it never does. */
  sync(inode: Inode, done: (error?: Error) => void): void {
    const powerCuts = this.#powerCuts
    const flush = inode.beginFlush()
    const names = inode.entries && (this.syncsAllNames ? new Set(this.#journal) : this.#changesIn(inode.entries))
    const complete = (): void => {
      if (powerCuts !== this.#powerCuts) return
      if (this.hangs) return this.whenResumed(complete)
      this.beforeSync?.()
      if (powerCuts !== this.#powerCuts) return
      const hasFailed = this.failingSyncs > 0 && this.#mayFail(inode)
      if (hasFailed) this.failingSyncs--
      this.#simulation.note(this.#host.name, hasFailed ? 'fails to sync' : 'syncs', inode.number)
      inode.endFlush(flush, hasFailed)
      if (names?.size) this.#journal = this.#journal.filter((change) => !names.has(change))
      done(hasFailed ? fileError('EIO', 'fsync') : undefined)
    }
    this.#simulation.after(this.syncMs * (0.5 + this.#random.unit()), complete)
  }

  /** Stores the changes of names, as a file system does by itself after some seconds. */
  commitJournal(): void {
    this.#journal = []
  }

  /** Says what a power cut could now take from this file or directory, if it exists. */
  whyNotStored(path: string): string | undefined {
    for (let step = path; step !== '/'; step = posix.dirname(step)) {
      const { directory, name } = this.place(step, 'stat')
      const isNew = this.#journal.some((change) => change.some((place) => place.directory === directory && place.name === name))
      if (isNew) return `the name of ${step} is not synced`
    }
    return this.place(path, 'stat').inode?.isStored === false ? `the content of ${path} is not synced` : undefined
  }

  whenResumed(retry: () => void): void {
    this.#hung.push(retry)
  }

  /** Ends a hang. */
  resume(): void {
    this.hangs = undefined
    for (const retry of this.#hung.splice(0)) this.#simulation.after(0, retry)
  }

  /** Loses the last changes of each directory, and none, some or all of the unsynced sectors. No process may be left. */
  cutPower(): void {
    const lossRatio = this.#random.pick([1, 1, 0.5, 0]) ?? 1
    const behind = new Set<Place['directory']>()
    const lost = this.#journal.filter((change) => {
      const isLost = change.some(({ directory }) => behind.has(directory)) || this.#random.chance(lossRatio || NAME_LOSS_RATIO)
      if (isLost) for (const { directory } of change) behind.add(directory)
      return isLost
    })
    for (const place of lost.flat().toReversed()) setEntry(place, place.inode)
    this.#journal = []
    this.#hung = []
    this.#powerCuts++
    this.#usedPages = 0
    const named = [...this.walk('/')].map(([, inode]) => inode)
    for (const inode of new Set(named)) {
      inode.cutPower(this.#random, lossRatio)
      inode.links = 0
      inode.descriptors = 0
    }
    for (const inode of named) this.hold(inode, 'links', 1)
  }

  /** Leaves so many pages free, as if another program had taken the rest. */
  fill(freePages: number): void {
    this.capacityPages = this.#usedPages + freePages
  }

  /** Flips one stored bit of a file whose path matches. @returns which, or undefined if no such file has data */
  rot(paths: RegExp): string | undefined {
    const files = [...this.walk('/')].filter(([path, inode]) => paths.test(path) && !inode.entries && inode.pages > 0)
    const [path, inode] = this.#random.pick(files) ?? []
    const at = inode?.rot(this.#random)
    return at === undefined ? undefined : `byte ${at} of ${path}`
  }

  /** Lists all that lies below a directory. */
  *walk(path: string): Generator<readonly [string, Inode]> {
    for (const [name, inode] of this.place(path, 'scandir').inode?.entries ?? []) {
      yield [posix.join(path, name), inode]
      if (inode.entries) yield* this.walk(posix.join(path, name))
    }
  }

  /** Puts a file, or without content a directory, on the disk as if it had been there for long. No fault keeps it from that. */
  install(path: string, content?: Uint8Array): void {
    if (path !== '/') this.install(posix.dirname(path))
    const place = this.place(path, 'open')
    if (place.inode?.entries) return
    const inode = this.newInode(content ? S_IFREG | 0o600 : S_IFDIR | 0o700)
    if (content) inode.write(content, 0, Number.POSITIVE_INFINITY)
    inode.endFlush(inode.beginFlush())
    this.rename([place, inode])
    this.#journal.pop()
  }

  /** Deletes all whose path matches, as if that had been long ago. */
  erase(paths: RegExp): void {
    for (const [path] of [...this.walk('/')].filter(([each]) => paths.test(each)).toReversed()) {
      this.rename([this.place(path, 'unlink'), undefined])
      this.#journal.pop()
    }
  }

  /** @returns the function that puts back all whose path matches, as it is now. No process may use those files then. */
  snapshot(paths: RegExp): (onto?: Disk) => void {
    const saved = [...this.walk('/')]
      .filter(([path]) => paths.test(path))
      .map(([path, inode]) => {
        const content = inode.entries ? undefined : Buffer.alloc(inode.sizeBytes)
        if (content) inode.read(content, 0)
        return { path, content }
      })
    return (onto = this) => {
      onto.erase(paths)
      for (const { content, path } of saved) onto.install(path, content)
    }
  }

  /** What a sync of this directory stores. A move to or from another one is atomic, and so needs the earlier changes there too. */
  #changesIn(directory: Place['directory']): ReadonlySet<readonly Place[]> {
    const directories = new Set([directory])
    const changes = this.#journal.toReversed().filter((change) => {
      const isNeeded = change.some((place) => directories.has(place.directory))
      if (isNeeded) for (const place of change) directories.add(place.directory)
      return isNeeded
    })
    return new Set(changes)
  }

  #mayFail(inode: Inode): boolean {
    const files = this.failingFiles
    return !inode.entries && (files === undefined || [...this.walk('/')].some(([path, one]) => one === inode && files.test(path)))
  }

  #changing<Result>(inode: Inode, change: () => Result): Result {
    const { pages } = inode
    const result = change()
    this.#usedPages += inode.pages - pages
    inode.changedMs = this.#host.wallMs
    for (const [notify, { entries }] of this.watchers) if (entries && [...entries.values()].includes(inode)) notify()
    return result
  }
}

function setEntry({ directory, name }: Place, inode: Inode | undefined): void {
  if (inode) directory.set(name, inode)
  else directory.delete(name)
}
