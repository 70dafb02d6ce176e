import { hash, randomBytes } from 'node:crypto'
import type { Kv } from '@dwcp/acp'
import { LinkedAbort } from '@dwcp/base'
import { type DiskContent, DwcpError, type Grant, isDwcpError, type PrimaryReplica, type WorkloadId } from '@dwcp/interface'
import { asAdministrator, membersOf } from '../certificates/group-members.js'
import type { DurableParts } from './durable-parts.js'
import { type WorkloadNotes, workloadNotes } from './workload-notes.js'

/** One time that a workload is loaded on this node. */
interface Run {
  readonly name: string
  readonly epoch: number
  /** Where the log ended on the disk. It is infinite if no mark can tell anything about this run. */
  readonly foundIndex: number
  /** No mark before this place is stored, since the group has to remember a loss until all keepers have the new seeds. */
  readonly firstIndex: number
  stored?: { readonly index: number; readonly atMs: number }
}

interface Mark {
  readonly epoch: number
  readonly index: number
}

const KEY_PREFIX = 'dwcp/durable/'
/** Stands for the mark until all keepers have new seeds for the answers that were given up. Nodes of 3.3.0 ignore its last word. */
const LOSS = '- 0 0 lost'
const LOOK_MS = 1_000
/** Each mark is a revision of the group's store, and pushes an older one out of its history. */
const STORE_MS = 10_000
/** How long a node that closes waits for its group. */
const LAST_STORE_MS = 1_000

/**
 * Finds out that all copies of a workload have come back from snapshots. A mark is a place in its log that all keepers had reached. The
 * group's store has a recent one, and each client has that of its last answer. A copy that ends before a mark lacks answers.
 */
export class WorkloadMarks {
  readonly #parts: DurableParts
  readonly #notes: WorkloadNotes
  /** A copy needs new seeds if its log ends in this epoch or before. So the note of a replica lapses when the owner has sent it those. */
  readonly #losses: WorkloadNotes
  readonly #runs = new WeakMap<PrimaryReplica, Run>()
  /** The highest marks that clients have shown for workloads that were not loaded. */
  readonly #shown = new Map<WorkloadId, Mark & { readonly life: string }>()
  /** The operator has accepted the loss. Clients may still show marks from before. */
  readonly #accepted = new Set<WorkloadId>()
  /** The places in the logs at which workloads have just got new seeds. */
  readonly #reseededAt = new Map<WorkloadId, number>()

  constructor(parts: DurableParts) {
    this.#parts = parts
    this.#notes = workloadNotes(parts.dataDirectory, 'old', 1024)
    this.#losses = workloadNotes(parts.dataDirectory, 'lost', 1024)
  }

  /**
   * Call this before a copy is loaded.
   *
   * @returns whether it goes on in the place of a later state, which an operator has given up
   * @throws `ERR_CORE_STORED_WORKLOAD` if it is an old one
   */
  async check(id: WorkloadId, content: DiskContent | undefined, signal: AbortSignal): Promise<boolean> {
    const end = content?.ends.at(-1)
    if (content === undefined || end === undefined) return false
    const isAccepted = this.#accepted.has(id)
    if (!isAccepted && (await this.#notes.says(id, content.life))) throw oldCopy(id, 'a client')
    const entry = await (await groupStore(this.#parts, signal))?.get(KEY_PREFIX + id, { signal })
    const mark = Buffer.from(entry?.value ?? []).toString()
    const [life, epoch, index] = mark.split(' ')
    const isBehind = Number(index) > end.index
    // Epochs also grow from one workload to the next with the same name. Without a life, the index begins anew in each.
    const isOfEarlierEpoch = Number(epoch) > end.term || (life === content.life && Number(epoch) === end.term && isBehind)
    if (!isAccepted && (life === content.life && life !== '' ? isBehind : isOfEarlierEpoch)) throw oldCopy(id, 'the group')
    const lacksAnswers = mark === LOSS || (await this.hasLoss(id, content))
    // The load writes under the present epoch before it is complete.
    if (lacksAnswers) await this.noteLoss(id, content)
    return lacksAnswers
  }

  /**
   * Call this right before a workload gets requests.
   *
   * @param found - What the disk had, if the workload was loaded from it.
   * @returns the error if a client has shown meanwhile that it is an old copy
   */
  async begin(workload: PrimaryReplica, { epoch }: Grant, found: DiskContent | undefined): Promise<DwcpError | undefined> {
    const { id } = workload
    const foundIndex = (this.#accepted.has(id) ? undefined : found?.ends.at(-1)?.index) ?? Number.POSITIVE_INFINITY
    const isAhead = this.#hasWitnesses && (this.#shown.get(id)?.epoch ?? 0) > epoch
    // Such a client comes from a successor, or else the group has gone back together with the copy.
    const hasSuccessor = isAhead && (await this.#parts.ownership.current(id))?.epoch !== epoch
    const shown = hasSuccessor ? undefined : this.#shown.get(id)
    this.#shown.delete(id)
    this.#runs.set(workload, { name: randomBytes(6).toString('base64url'), epoch, foundIndex, firstIndex: this.#reseededAt.get(id) ?? 0 })
    this.#reseededAt.delete(id)
    return shown !== undefined && shown.life === found?.life && this.#lacks(workload, shown) ? oldCopy(id, 'a client') : undefined
  }

  /** The mark that goes out with answers. It is signed with the workload's life, which no client knows, so none can make one up. */
  markOf(workload: PrimaryReplica): string | undefined {
    const run = this.#runs.get(workload)
    const position = workload.position
    if (run === undefined || position === undefined || position.life === '' || position.index < 0) return undefined
    const text = `${run.name} ${run.epoch} ${position.index}`
    return `${text} ${signatureOf(position.life, text)}`
  }

  /**
   * Takes the mark of a client for a loaded workload.
   *
   * @returns the error if that is an old copy, or `'in doubt'` if it may have a successor instead. Its next load then asks the group.
   */
  show(workload: PrimaryReplica, text: string): DwcpError | 'in doubt' | undefined {
    const run = this.#runs.get(workload)
    const mark = run === undefined || text.startsWith(run.name) ? undefined : readMark(workload.position?.life, text)
    if (run === undefined || mark === undefined || !this.#lacks(workload, mark)) return undefined
    if (mark.epoch <= run.epoch || !this.#hasWitnesses) return oldCopy(workload.id, 'a client')
    this.remember(workload.id, workload.position?.life, text)
    return 'in doubt'
  }

  /** Keeps the mark of a client until the workload is loaded. */
  remember(id: WorkloadId, life: string | undefined, text: string): void {
    const mark = readMark(life, text)
    const known = this.#shown.get(id)
    if (life !== undefined && mark !== undefined && (known?.life !== life || mark.index > known.index))
      this.#shown.set(id, { ...mark, life })
  }

  /** Notes on the disk what a client has shown, since that client may be gone after the next start. */
  async keepFailed({ id, position }: PrimaryReplica): Promise<void> {
    await this.#notes.write(id, position?.life ?? '')
  }

  /** Lets an old copy go on. */
  async accept(id: WorkloadId, content: DiskContent | undefined, signal: AbortSignal): Promise<void> {
    await this.noteLoss(id, content)
    // In a full store the mark stays, and keeps refusing the other old copies.
    await isStored((await groupStore(this.#parts, signal))?.put(KEY_PREFIX + id, LOSS, { signal }))
    await this.#notes.remove(id)
    this.#accepted.add(id)
  }

  /** Call this before a workload goes on from this node's copy, if that may lack answers. */
  async noteLoss(id: WorkloadId, content: DiskContent | undefined): Promise<void> {
    await this.#losses.write(id, String(Math.max(this.#parts.ownership.known(id)?.epoch ?? 0, lastEpochOf(content))))
  }

  /** Whether this node's copy has not got new seeds since a loss was noted. */
  async hasLoss(id: WorkloadId, content: DiskContent | undefined): Promise<boolean> {
    const epoch = await this.#losses.read(id)
    return epoch !== undefined && !(lastEpochOf(content) > Number(epoch))
  }

  /** Call this when this node's copy has the new seeds. The group remembers the loss until its next mark, when all keepers have them. */
  async endLoss(id: WorkloadId, content: DiskContent | undefined, signal: AbortSignal): Promise<void> {
    if (this.#hasWitnesses) this.#reseededAt.set(id, content?.ends.at(-1)?.index ?? 0)
    else await (await groupStore(this.#parts, signal))?.delete(KEY_PREFIX + id, { signal })
    await this.#losses.remove(id)
  }

  /** Call this when a workload has ended. A mark that stays in the store says nothing about the next workload of this name. */
  async forget(id: WorkloadId, signal: AbortSignal): Promise<void> {
    this.#accepted.delete(id)
    this.#shown.delete(id)
    if (this.#hasWitnesses)
      groupStore(this.#parts, signal)
        .then((kv) => kv?.delete(KEY_PREFIX + id, { signal }))
        .catch(() => undefined)
    await this.#notes.remove(id)
    await this.#losses.remove(id)
  }

  /** Stores the marks of the loaded workloads in the group from time to time, until `signal` aborts. */
  async follow(loaded: () => readonly PrimaryReplica[], signal: AbortSignal): Promise<void> {
    const pause = this.#parts.activity.pauses(LOOK_MS, signal)
    while (!signal.aborted) {
      await this.#storeMarks(loaded(), STORE_MS, signal)
      await pause(false)
    }
  }

  /** Stores the last marks of workloads that were closed. */
  async storeLast(workloads: readonly PrimaryReplica[]): Promise<void> {
    if (this.#parts.group?.group.status().leader === undefined) return
    using limit = new LinkedAbort().abortAfter(this.#parts.clock, LAST_STORE_MS, () => undefined)
    await this.#storeMarks(workloads, 0, limit.signal)
  }

  /** The store of a group of one goes back together with the copy. */
  get #hasWitnesses(): boolean {
    return this.#parts.group !== undefined && membersOf(this.#parts.group.group).length > 1
  }

  #lacks(workload: PrimaryReplica, { epoch, index }: Mark): boolean {
    const run = this.#runs.get(workload)
    // The client may come from the target of a move, of which this node has not heard yet.
    return run !== undefined && index > run.foundIndex && !(epoch > run.epoch && workload.durableStats().isStoppedForMove)
  }

  async #storeMarks(workloads: readonly PrimaryReplica[], pauseMs: number, signal: AbortSignal): Promise<void> {
    const atMs = this.#parts.clock.monotonicMs()
    const due = workloads.flatMap((workload) => {
      const run = this.#runs.get(workload)
      const { index = -1, life = '' } = workload.position ?? {}
      const isDue = index > (run?.stored?.index ?? -1) && atMs >= (run?.stored?.atMs ?? Number.NEGATIVE_INFINITY) + pauseMs
      return run !== undefined && isDue && index >= run.firstIndex ? [{ id: workload.id, run, life, index }] : []
    })
    if (due.length === 0 || !this.#hasWitnesses) return
    for (const { run } of due) run.stored = { index: run.stored?.index ?? -1, atMs }
    try {
      const kv = await groupStore(this.#parts, signal)
      const store = async ({ id, index, life, run }: (typeof due)[number]): Promise<void> => {
        const put = kv?.put(KEY_PREFIX + id, `${life} ${run.epoch} ${index}`, { signal })
        if (run.firstIndex === 0) await put
        // All keepers have the new seeds by now, so what is stored about the loss must go.
        else if (!(await isStored(put))) await kv?.delete(KEY_PREFIX + id, { signal })
      }
      await Promise.all(due.map(store))
      for (const { run, index } of due) run.stored = { index, atMs }
    } catch (error) {
      if (!signal.aborted) this.#parts.logger.warn({ error }, 'the group could not note how far the durable workloads have come')
    }
  }
}

/** The group's store, with the roles of its administrators. */
export async function groupStore({ group }: DurableParts, signal: AbortSignal): Promise<Kv | undefined> {
  return group && asAdministrator(group.kv, signal)
}

/** @returns false if the store is full */
async function isStored(put: Promise<unknown> | undefined): Promise<boolean> {
  try {
    await put
    return true
  } catch (error) {
    if (isDwcpError(error, 'ERR_KV_FULL')) return false
    throw error
  }
}

const lastEpochOf = (content: DiskContent | undefined): number => content?.ends.at(-1)?.term ?? 0

/** Whether an error says that the copy of a workload is an old one. */
export const isOldCopy = (error: unknown): boolean => error instanceof DwcpError && error.details['isOldCopy'] === true

const signatureOf = (life: string, text: string): string => hash('sha256', `${life} ${text}`, 'base64url').slice(0, 16)

/** Undefined unless the mark was made for this life of the workload. */
function readMark(life: string | undefined, text: string): Mark | undefined {
  const [run, epoch, index, signature] = text.split(' ')
  const isSigned = life !== undefined && life !== '' && signature === signatureOf(life, `${run} ${epoch} ${index}`)
  return isSigned ? { epoch: Number(epoch), index: Number(index) } : undefined
}

function oldCopy(workload: WorkloadId, witness: string): DwcpError {
  const message = `the copy of ${workload} on this disk is an old one, since ${witness} has seen a later state; put the newer disk back, or revive ${workload} to resume without its last answers`
  return new DwcpError('ERR_CORE_STORED_WORKLOAD', message, { details: { workload, isOldCopy: true } })
}
