// Follows what the write-ahead logs of a host acknowledge. It demands that this is on the disk at that moment, and is found after a restart.
import { posix } from 'node:path'
import { resolvePath } from '../system/file-table.js'
import type { Host } from '../system/host.js'

export interface Position {
  readonly index: number
  readonly term: number
}

export interface Write {
  readonly ballot?: Uint8Array | undefined
  readonly snapshot?: (Position & { readonly state: unknown }) | undefined
  readonly entries?: readonly (Position & { readonly data: Uint8Array })[]
}

interface Log {
  recover(): Promise<Write>
  write(write: Write): Promise<void>
  remove(): Promise<void>
}

/** What the simulator uses of a `FileWal`. */
export interface Wal {
  log(id: { readonly cluster: string; readonly group: string; readonly epoch: number }): Log
  readonly snapshots: { fileOf(state: unknown): number }
}

export interface Journal {
  write: (record: unknown) => Promise<void>
}

/** The content of one log. */
export interface StoredLog {
  readonly ballot: Buffer | undefined
  /** `atMs` is when it was stored. */
  readonly snapshot: Position & { readonly atMs: number }
  readonly entries: readonly (Position & { readonly data: Buffer })[]
}

type Change = (log: StoredLog) => StoredLog
type Kind = 'consensus' | 'durable'

interface Followed {
  readonly kind: Kind
  readonly name: string
  readonly directory: string
  readonly wal: Wal
  readonly onWrite: (write: Write) => void
}

export const ON_DISK = 'what is acknowledged is on the disk'

const EMPTY: StoredLog = { ballot: undefined, snapshot: { index: 0, term: 0, atMs: -1 }, entries: [] }
const DIRECTORY = /\/(consensus|durable)(\/wal)?$/
/** The snapshot of a workload begins with the names of its other files. */
const NAMED_FILES = /[\da-f-]{36}\.(image|\d+\.module)/g
const HEAD_BYTES = 256

export const endOf = ({ entries, snapshot }: StoredLog): Position => entries.at(-1) ?? snapshot

/** Undefined before the snapshot and behind the end. */
export const termAt = ({ entries, snapshot }: StoredLog, index: number): number | undefined =>
  (index === snapshot.index ? snapshot : entries[index - snapshot.index - 1])?.term

export class StoredLogs {
  readonly #host: Host
  /** With each log go the changes that were begun, and may or may not have reached the disk. */
  readonly #logs = new Map<string, { stored: StoredLog; readonly begun: Change[] }>()
  readonly #distrusted = new Set<Kind>()
  #dataDirectory: string | undefined

  constructor(host: Host) {
    this.#host = host
  }

  /** Whether no fault has ever changed those files. */
  isTrusted(kind: Kind): boolean {
    return !this.#distrusted.has(kind)
  }

  /** Call this when a fault has changed the files of one kind, or of both. */
  distrust(kind?: Kind): void {
    for (const one of kind ? [kind] : (['consensus', 'durable'] as const)) this.#distrusted.add(one)
  }

  /** Call this with each journal of ownership that a process of this host has opened. */
  followJournal(directory: string, journal: Journal): Journal {
    const { write } = journal
    const path = `${resolvePath(directory)}/ownership.journal`
    journal.write = (record) => write(record).then(() => this.#requireStored([path], 'a record of ownership is acknowledged'))
    return journal
  }

  ofGroup(epoch: number): StoredLog {
    return this.#logs.get(`consensus main ${epoch}`)?.stored ?? EMPTY
  }

  ofWorkload(id: string): StoredLog {
    return this.#logs.get(`durable ${id} 0`)?.stored ?? EMPTY
  }

  /** Call this with each log that a process of this host has opened. `onCopyWrite` hears what is written to the copy of a workload. */
  follow(given: string, wal: Wal, onCopyWrite: (workload: string, write: Write) => void): Wal {
    const directory = resolvePath(given)
    const parent = directory.replace(DIRECTORY, '')
    // A restore tries its backup in a directory of its own.
    if (parent !== (this.#dataDirectory ??= parent)) return wal
    const kind = directory.endsWith('consensus') ? 'consensus' : 'durable'
    const logOf = wal.log.bind(wal)
    const followed = new Set<Log>()
    if (this.isTrusted(kind)) this.#requireStored(this.#segmentsIn(directory), 'a log is opened')
    wal.log = (id) => {
      const log = logOf(id)
      const onWrite = (write: Write): void => void (kind === 'durable' && onCopyWrite(id.group, write))
      if (!followed.has(log)) this.#followLog(log, { kind, name: `${kind} ${id.group} ${id.epoch}`, directory, wal, onWrite })
      followed.add(log)
      return log
    }
    return wal
  }

  #followLog(log: Log, { directory, kind, name, onWrite, wal }: Followed): void {
    const { simulation } = this.#host
    const known = this.#logs.get(name) ?? { stored: EMPTY, begun: [] }
    const itself = { recover: log.recover.bind(log), remove: log.remove.bind(log), write: log.write.bind(log) }
    let isFirst = true
    this.#logs.set(name, known)
    const follow = async (change: Change, done: Promise<void>): Promise<void> => {
      isFirst = false
      known.begun.push(change)
      await done.catch((error: unknown) => {
        if (Object(error).code !== 'ERR_ACP_WAL_STOPPED') known.begun.splice(known.begun.indexOf(change), 1)
        throw error
      })
      known.begun.splice(known.begun.indexOf(change), 1)
      known.stored = change(known.stored)
      this.#requireStored(this.#segmentsIn(directory).slice(-1), `a write to the log ${name} is acknowledged`)
    }
    log.remove = () => follow(() => EMPTY, itself.remove())
    log.write = (write) => {
      if (write.snapshot && this.isTrusted(kind))
        this.#requireStored(this.#filesOf(directory, wal.snapshots.fileOf(write.snapshot.state)), `the log ${name} takes a snapshot`)
      onWrite(write)
      return follow(changeOf(write, simulation), itself.write(write))
    }
    log.recover = async () => {
      const recovered = await itself.recover()
      if (!isFirst) return recovered
      isFirst = false
      const found = changeOf(recovered, simulation)(EMPTY)
      const allowed = [known.stored]
      for (const change of known.begun.splice(0)) allowed.push(change(allowed.at(-1) ?? EMPTY))
      const same = allowed.find((one) => outlineOf(one) === outlineOf(found))
      if (same === undefined && this.isTrusted(kind))
        simulation.fail(ON_DISK, `the log ${name} of ${this.#host.name} had ${outlineOf(known.stored)}, and now has ${outlineOf(found)}`)
      known.stored = same ?? found
      return recovered
    }
  }

  #segmentsIn(directory: string): readonly string[] {
    const names = [...(this.#host.disk.place(directory, 'scandir').inode?.entries?.keys() ?? [])]
    return names.flatMap((name) => (name.endsWith('.wal') ? `${directory}/${name}` : [])).toSorted()
  }

  /** The file of a snapshot, and those that it names. */
  #filesOf(directory: string, number: number): readonly string[] {
    const path = `${directory}/${String(number).padStart(12, '0')}.snapshot`
    const head = Buffer.alloc(HEAD_BYTES)
    this.#host.disk.place(path, 'open').inode?.read(head, 0)
    return [path, ...(head.toString('latin1').match(NAMED_FILES) ?? []).map((name) => posix.join(directory, '..', name))]
  }

  #requireStored(paths: readonly string[], when: string): void {
    const { disk, name, simulation } = this.#host
    const why = paths.map((path) => disk.whyNotStored(path)).find(Boolean)
    if (why) simulation.fail(ON_DISK, `${when} on ${name}, and ${why}`)
  }
}

function changeOf({ ballot, entries = [], snapshot }: Write, clock: { readonly nowMs: number }): Change {
  const fresh = entries.map(({ data, index, term }) => ({ index, term, data: Buffer.from(data) }))
  const newBallot = ballot && Buffer.from(ballot)
  return (log) => {
    const isKept = ({ index }: Position): boolean => index > (snapshot?.index ?? 0) && index < (fresh[0]?.index ?? Number.POSITIVE_INFINITY)
    const kept = snapshot && termAt(log, snapshot.index) !== snapshot.term ? [] : log.entries.filter(isKept)
    const next = snapshot && { index: snapshot.index, term: snapshot.term, atMs: clock.nowMs }
    return { ballot: newBallot ?? log.ballot, snapshot: next ?? log.snapshot, entries: [...kept, ...fresh] }
  }
}

function outlineOf(log: StoredLog): string {
  const { index, term } = endOf(log)
  return `the entries behind ${log.snapshot.index} up to ${index} of term ${term}, and the ballot ${log.ballot?.toString('hex') ?? 'none'}`
}
