import { DwcpError, type ReplicaStore, type StateDisk, type StoredWorkload, type WorkloadId } from '@dwcp/interface'
import { kindInWords } from '../kinds/kind-names.js'
import { splitHead, withHead } from '../stream-head.js'
import type { ReportedProblem } from '../workloads/health-types.js'
import type { DurableParts } from './durable-parts.js'

/** How often a keeper looks whether it could still boot its copies. */
const INSPECT_MS = 2_000

/** The copies on this node, in the stores of all its drivers. A name has a copy in at most one of them. */
export class ReplicaStores implements AsyncDisposable {
  /** The copies that this node keeps for others, and could not boot as they run now. They stay, and are written as before. */
  problems: readonly ReportedProblem[] = []
  readonly #parts: DurableParts
  readonly #stores = new Map<string, ReplicaStore>()

  constructor(parts: DurableParts) {
    this.#parts = parts
  }

  add(kind: string, store: ReplicaStore): void {
    this.#stores.set(kind, store)
  }

  /** @throws `ERR_CORE_UNSUPPORTED`, `ERR_CORE_NO_GROUP` */
  of(kind: string): ReplicaStore {
    const { kinds, self } = this.#parts
    const store = this.#stores.get(kind)
    if (store !== undefined) return store
    kinds.require(kind)
    kinds.requireCapability(kind, 'durable')
    throw new DwcpError('ERR_CORE_NO_GROUP', `a durable ${kindInWords(kind)} needs a group, and node ${self} is a member of none`)
  }

  /** Undefined if this node has no copy. */
  kindOf(id: WorkloadId): string | undefined {
    for (const [kind, store] of this.#stores) if (store.list(id).some((each) => each.id === id)) return kind
    return undefined
  }

  list(only?: WorkloadId): readonly StoredWorkload[] {
    return [...this.#stores.values()].flatMap((store) => store.list(only))
  }

  get(id: WorkloadId): StoredWorkload | undefined {
    return this.list(id).find((each) => each.id === id)
  }

  async find(id: WorkloadId): Promise<StoredWorkload | undefined> {
    for (const store of this.#stores.values()) {
      const stored = await store.find(id)
      if (stored !== undefined) return stored
    }
    return undefined
  }

  disk(id: WorkloadId): StateDisk {
    // The store of programs comes first. It is not asked, since listing a copy there takes longer than an append.
    const [programs, ...others] = this.#stores.values()
    const store = others.find((each) => each.list(id).some((copy) => copy.id === id)) ?? programs
    return {
      append: async (records) => {
        this.#parts.peers.requireOwner(this.#parts.ownership.known(id)?.owner ?? '')
        return await (store?.disk(id).append(records) ?? Promise.reject(new TypeError('no store is open')))
      },
      checkpoint: (...written) => this.#checkpoint(id, ...written),
    }
  }

  /** Gives up the copy of a name, in each store but that of the kind `except`. */
  async remove(id: WorkloadId, except?: string): Promise<void> {
    const { ownership, self } = this.#parts
    for (const [kind, store] of this.#stores) if (kind !== except) await store.retire(id, ownership.known(id)?.owner === self)
  }

  /** Keeps `problems` up to date, until the signal aborts. */
  async inspect(signal: AbortSignal): Promise<void> {
    const { activity, ownership, self } = this.#parts
    const stores = [...this.#stores.values()].filter((store) => store.whyUnfit !== undefined)
    const pause = activity.pauses(INSPECT_MS, signal)
    while (stores.length > 0 && !signal.aborted) {
      const problems: ReportedProblem[] = []
      for (const store of stores)
        for (const { id } of store.list()) {
          const { ended, keepers, owner } = ownership.known(id) ?? {}
          const why = ended === undefined && owner !== self && keepers?.includes(self) ? await store.whyUnfit?.(id) : undefined
          if (why !== undefined)
            problems.push({ kind: 'copy', workload: id, message: `this replica may not be able to boot ${id}: ${why}` })
        }
      this.problems = problems
      await pause(stores.some((store) => store.list().length > 0))
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const store of [...this.#stores.values()].toReversed()) await store[Symbol.asyncDispose]()
  }

  /** No message between keepers names a kind, so the first byte of a checkpoint says which store it is for. */
  async #checkpoint(id: WorkloadId, ...[bytes, ...others]: Parameters<StateDisk['checkpoint']>): Promise<void> {
    const { kinds, ownership, peers, self } = this.#parts
    const { head, rest } = await splitHead(bytes, 1)
    const [kind] = [...this.#stores].find(([, store]) => store.takes(head[0])) ?? []
    if (kind === undefined)
      throw new DwcpError(
        'ERR_CORE_UNSUPPORTED',
        `no store of ${self} "takes" the checkpoint of ${id}, which begins with the byte ${head[0]}`,
      )
    const owner = ownership.known(id)?.owner ?? ''
    if (kinds.require(kind).capabilities.trustedOnly && peers.isUntrusted(owner))
      throw new DwcpError('ERR_CORE_DENIED', `the owner of ${id} is not in the trusted domain`)
    peers.requireOwner(owner)
    await peers.requireNoSecrets(id, owner)
    await this.remove(id, kind)
    const disk: StateDisk = this.of(kind).disk(id)
    return disk.checkpoint(withHead(head, rest), ...others)
  }
}
