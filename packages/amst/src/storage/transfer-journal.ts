import { createHash } from 'node:crypto'
import { mkdir, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { disposeOnError } from '@dwcp/base'
import { type Clock, systemClock } from '@dwcp/interface'
import { type Hash, loadHash } from '@dwcp/native-rdma/hash'
import { lockDirectory } from '@dwcp/native-rdma/lock'
import { checkOptions } from '../check-options.js'
import { amstError } from '../errors.js'
import { decodeJournal, JournalEntry, type JournalHead, readIfThere } from './journal-file.js'

/** How long, and for how many objects, a {@link TransferJournal} keeps its entries. @public */
export interface TransferJournalOptions {
  /** How long entries are kept, of complete and incomplete objects. An incomplete file is deleted with its entry. @defaultValue 7 days */
  readonly retentionMs?: number
  /** How many entries are kept. The oldest ones are deleted first. @defaultValue 10,000 */
  readonly entries?: number
  readonly clock?: Clock
}

/**
 * Records on disk which blocks of which objects have arrived, so that transfers can continue after a restart. Pass it to `saveTo`. @public
 */
export interface TransferJournal extends AsyncDisposable {
  readonly directory: string
  /** @internal Opens the entry of an object. An earlier transfer under the same key is stopped first. */
  enter(head: JournalHead, stop: (reason: Error) => void): Promise<JournalEntry>
  /** @internal Closes an entry. */
  leave(entry: JournalEntry): Promise<void>
  /** @internal Deletes the entry of an object that was completed and moved to its place, or that its sender has replaced. */
  drop(peer: string, key: string): Promise<void>
}

const SUFFIX = '.journal'
const DAY_MS = 86_400_000
const RETENTION_DAYS = 7
const ENTRIES = 10_000

/**
 * Opens the journal in `directory`, for this process alone. The directory is created if it is missing. Outdated entries are deleted,
 * together with their incomplete files.
 *
 * @throws `ERR_AMST_LOCKED` if another process uses it, or the file system's error.
 * @public
 */
export async function openTransferJournal(directory: string, options: TransferJournalOptions = {}): Promise<TransferJournal> {
  checkOptions(options)
  await mkdir(directory, { recursive: true, mode: 0o700 })
  const lock = await lockDirectory(directory, 'ERR_AMST_LOCKED')
  return disposeOnError(lock, async () => {
    const journal = new DirectoryJournal(directory, options, lock, await loadHash())
    await journal.forget()
    return journal
  })
}

interface Held {
  readonly stop: (reason: Error) => void
  readonly left: PromiseWithResolvers<void>
}

class DirectoryJournal implements TransferJournal {
  readonly directory: string
  readonly #retentionMs: number
  readonly #entries: number
  readonly #clock: Clock
  readonly #lock: AsyncDisposable
  readonly #hash: Hash
  readonly #held = new Map<string, Held>()
  #entered = 0

  constructor(directory: string, options: TransferJournalOptions, lock: AsyncDisposable, hash: Hash) {
    this.directory = directory
    this.#retentionMs = options.retentionMs ?? RETENTION_DAYS * DAY_MS
    this.#entries = options.entries ?? ENTRIES
    this.#clock = options.clock ?? systemClock
    this.#lock = lock
    this.#hash = hash
  }

  async enter(head: JournalHead, stop: (reason: Error) => void): Promise<JournalEntry> {
    const file = fileOf(head)
    // This ends, because each round stops another transfer.
    for (let former = this.#held.get(file); former; former = this.#held.get(file)) {
      former.stop(startedAgain())
      await former.left.promise
    }
    this.#held.set(file, { stop, left: Promise.withResolvers<void>() })
    try {
      this.#entered += 1
      if (this.#entered % this.#entries === 0) await this.forget()
      return await JournalEntry.open(join(this.directory, file), head, this.#hash)
    } catch (error) {
      this.#release(file)
      throw error
    }
  }

  async leave(entry: JournalEntry): Promise<void> {
    try {
      await entry.close()
    } finally {
      this.#release(fileOf(entry.head))
    }
  }

  async drop(peer: string, key: string): Promise<void> {
    await this.#remove(join(this.directory, fileOf({ peer, key })))
  }

  async forget(): Promise<void> {
    const names = (await readdir(this.directory)).filter((name) => name.endsWith(SUFFIX) && !this.#held.has(name))
    const files = await Promise.all(
      names.map(async (name) => ({ path: join(this.directory, name), atMs: (await stat(join(this.directory, name))).mtimeMs })),
    )
    const newest = files.toSorted((a, b) => b.atMs - a.atMs)
    const oldestMs = this.#clock.nowMs() - this.#retentionMs
    for (const [place, { path, atMs }] of newest.entries()) {
      if (place < this.#entries && atMs >= oldestMs) continue
      await this.#remove(path)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { stop } of this.#held.values()) stop(amstError('ERR_AMST_CLOSED', 'the journal is closed'))
    await Promise.all([...this.#held.values()].map(({ left }) => left.promise))
    await this.#lock[Symbol.asyncDispose]()
  }

  async #remove(path: string): Promise<void> {
    const found = decodeJournal(await readIfThere(path), this.#hash)
    if (found) await rm(found.head.draft, { force: true })
    await rm(path, { force: true })
  }

  #release(file: string): void {
    this.#held.get(file)?.left.resolve()
    this.#held.delete(file)
  }
}

export const startedAgain = (): Error =>
  amstError('ERR_AMST_CANCELLED', 'the sender has started the same object again', { retryable: true })

/** Names the files of a transfer. Each key of each peer has its own, so that no peer can continue what another has begun. */
export const stagedName = (peer: string, key: string): string => createHash('sha256').update(`${peer}\0${key}`).digest('hex').slice(0, 40)

const fileOf = ({ peer, key }: Pick<JournalHead, 'peer' | 'key'>): string => `${stagedName(peer, key)}${SUFFIX}`
