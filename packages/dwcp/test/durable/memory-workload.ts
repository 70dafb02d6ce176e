// A store and a workload without threads or files, so that keepers can run in simulated time. The state of the workload is its log.

import { Deferred, Notifier } from '@dwcp/base'
import type { AddDiskOptions, DurableSettings, LogRecord, StateDisk, StoredWorkload } from '@dwcp/migration/durable'
import { Gate } from '@dwcp/migration/durable'

export interface Copy {
  readonly settings: DurableSettings
  /** The term of each record. Index and term together name a record. */
  readonly terms: readonly number[]
}

export class MemoryStore {
  copy: Copy | undefined
  isFull = false
  outlivesNode = false
  isAsleep = false
  /** Whether a guest runs on this copy, with or without its node. */
  isRunning = false
  /** While this is set, appends hang, and they fail afterwards. */
  isSlow = false
  /** Waits as long as a sync takes. */
  sync: () => Promise<void> = () => Promise.resolve()

  list(): StoredWorkload[] {
    if (!this.copy) return []
    const ends = this.copy.terms.flatMap((term, at, terms) => (terms[at + 1] === term ? [] : [{ index: at + 1, term }]))
    const content = { life: '', checkpointIndex: 0, checkpointDigest: '', ends }
    return [{ id: 'w', settings: this.copy.settings, program: '', content, outlivesNode: this.outlivesNode, isRunning: this.isRunning }]
  }

  async find(): Promise<StoredWorkload | undefined> {
    return this.list()[0]
  }

  async remove(): Promise<void> {
    this.isRunning = false
    this.copy = undefined
  }

  disk(): StateDisk {
    const { sync } = this
    return {
      append: async (records) => {
        const isLost = this.isSlow
        do await sync()
        while (this.isSlow)
        const kept = (records[0]?.index ?? 0) - 1
        if (isLost || this.isFull || this.isRunning || !this.copy || kept > this.copy.terms.length)
          throw new Error('the records cannot be written')
        this.copy = { ...this.copy, terms: [...this.copy.terms.slice(0, kept), ...records.map(({ term }) => term)] }
      },
      checkpoint: async (bytes, signal) => {
        const pieces: Uint8Array[] = []
        for await (const piece of bytes) pieces.push(piece)
        signal?.throwIfAborted()
        await sync()
        if (this.isFull || this.isRunning) throw new Error('the disk is full or in use')
        this.copy = JSON.parse(Buffer.concat(pieces).toString())
      },
    }
  }
}

const SMALL = new Uint8Array(8)
const LARGE = new Uint8Array(70_000)

export class MemoryWorkload {
  readonly settings: DurableSettings
  readonly end: Deferred<{ readonly kind: 'closed' | 'failed' | 'moved' }> = new Deferred()
  readonly finished: Promise<unknown> = this.end.promise
  readonly #store: MemoryStore
  readonly #epoch: number
  readonly #terms: number[]
  readonly #disks = new Map<string, StateDisk>()
  /** An index is a number of records. */
  readonly gate: Gate = new Gate()
  readonly #written = new Notifier()

  constructor(store: MemoryStore, epoch: number) {
    if (!store.copy) throw new Error('there is no copy')
    this.settings = store.copy.settings
    this.#terms = [...store.copy.terms]
    this.#store = store
    this.#epoch = epoch
  }

  /** The records whose answers may go out. */
  get safe(): readonly number[] {
    return this.#terms.slice(0, Math.max(0, this.gate.safeIndex))
  }

  request(): void {
    if (this.#store.isFull) return
    this.#terms.push(this.#epoch)
    this.#store.copy = { settings: this.settings, terms: [...this.#terms] }
    void this.gate.pass(this.#terms.length)
    this.#written.notify()
  }

  durableStats(): { readonly state: string; readonly isAsleep: boolean } {
    return { state: this.#store.isFull ? 'disk full' : 'running', isAsleep: this.#store.isAsleep }
  }

  holdAnswers(isHeld: boolean): void {
    this.gate.hold(isHeld)
  }

  requireDisk(name: string): void {
    this.gate.require(name)
  }

  removeDisk(name: string): void {
    this.#disks.delete(name)
    this.gate.forget(name)
  }

  async addDisk(name: string, disk: StateDisk, { content, onError }: AddDiskOptions): Promise<void> {
    this.#disks.set(name, disk)
    const last = content?.ends.at(-1)
    const matches = last !== undefined && this.#terms[last.index - 1] === last.term
    let sent = matches ? last.index : this.#terms.length
    const checkIsAdded = (): void => {
      if (this.#disks.get(name) !== disk) throw new Error('the disk was removed')
    }
    const sendRest = async (): Promise<void> => {
      const recordOf = (term: number, at: number): LogRecord => ({ index: sent + at + 1, term, data: (sent + at) % 50 ? SMALL : LARGE })
      const records = this.#terms.slice(sent).map(recordOf)
      if (records.length > 0) await disk.append(records)
      checkIsAdded()
      sent += records.length
      this.gate.synced(name, sent)
    }
    const follow = async (): Promise<void> => {
      // This ends when the disk fails or is removed.
      for (;;) await (sent < this.#terms.length ? sendRest() : this.#written.wait())
    }
    if (!matches) await disk.checkpoint(bytesOf({ settings: this.settings, terms: [...this.#terms] }))
    checkIsAdded()
    this.requireDisk(name)
    await sendRest()
    this.gate.checkCaughtUp(name)
    follow().catch((error: unknown) => onError?.(error))
  }
}

async function* bytesOf(copy: Copy): AsyncGenerator<Uint8Array> {
  yield Buffer.from(JSON.stringify(copy))
}
