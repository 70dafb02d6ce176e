import { setMaxListeners } from 'node:events'
import { disposable, LinkedAbort, sleepUntilAborted, unlessLate } from '@dwcp/base'
import type { Condition, TransactionStep } from '@dwcp/core/consensus'
import { POOL_LABEL } from '@dwcp/interface'
import type { AuditEntry } from '../store/audit-log.js'
import { LIVE, withRoom } from '../store/store.js'
import { Leader } from './leader.js'
import { hasLossNotes } from './lost-state.js'
import type { Parts } from './parts.js'

/** What a duty can use while this node leads. */
export interface DutyContext {
  /** The key of the store whose presence calls for the duty. */
  readonly key: string
  /** Aborts when this node no longer leads, when the loop is paused, and when the key is deleted. */
  readonly signal: AbortSignal
  /** Writes a record and `steps` in one transaction. It gives false if this node no longer leads, or a condition does not hold. */
  readonly commit: (entry: AuditEntry, steps?: readonly TransactionStep[], conditions?: readonly Condition[]) => Promise<boolean>
}

/** Work that one member of the group does at a time. */
export type Duty = (context: DutyContext) => Promise<void>

const ELECTION = 'dwcp/control'
/** A successor leads this long after the leader has been killed. */
const TTL_MS = 2000
const RETRY_MS = 1000
const RESIGN_MS = 500
/** All voters stand for election, and learners only up to this many members. Each candidate keeps renewing a lease in the log. */
const CANDIDATES_MAX = 5

export const dutyKey = (name: string): string => `${LIVE}duties/${name}`

/** Stands for election while there is anything to do, and leads when it has won. */
export class Election {
  readonly duties: Map<string, Duty> = new Map()
  readonly decisions: Map<string, number> = new Map()
  leader: Leader | undefined
  readonly #parts: Parts

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** A group that declares nothing has no election, whose lease would be written to its log for ever. */
  get hasWork(): boolean {
    return ['specs/', 'uploads/', 'memos/', 'duties/'].some((prefix) => this.#parts.store.has(prefix)) || hasLossNotes(this.#parts)
  }

  /** The member that leads, as this member's copy of the store says. */
  async leaderName(signal?: AbortSignal): Promise<string | undefined> {
    const line = { prefix: `election/${encodeURIComponent(ELECTION)}/` }
    const { entries } = await this.#parts.store.use(signal, (kv, options) => kv.range(line, { ...options, stale: true }))
    const [first] = entries.toSorted((one, other) => one.createRevision - other.createRevision)
    return first && new TextDecoder().decode(first.value)
  }

  run(): Promise<void> {
    const { node, store } = this.#parts
    // A rented machine would take the leader's work with it whenever it is given back.
    if (node.fleet.nodes().some(({ isSelf, labels }) => isSelf && POOL_LABEL in labels)) return Promise.resolve()
    let isCandidate = this.#isCandidate
    const followMembers = async (): Promise<void> => {
      for await (const _ of node.group.changes()) {
        if (store.closing.aborted) return
        if (isCandidate === this.#isCandidate) continue
        isCandidate = !isCandidate
        store.wake()
      }
    }
    // This ends with the group, so nothing waits for it.
    followMembers().catch(this.#parts.report)
    return this.#while(
      () => isCandidate && this.hasWork,
      store.closing,
      (signal) => this.#campaign(signal),
    )
  }

  get #isCandidate(): boolean {
    const { group, id } = this.#parts.node
    const { incoming, learners } = group.status().members
    const place = learners.includes(id) ? learners.indexOf(id) : learners.length
    return incoming.includes(id) || incoming.length + place < CANDIDATES_MAX
  }

  async #campaign(wanted: AbortSignal): Promise<void> {
    const { audit, contents, node, store } = this.#parts
    const kv = await store.kv
    const lock = await withRoom(kv, wanted, () => kv.elect(ELECTION, node.id, { ttlMs: TTL_MS, signal: wanted }))
    using term = new LinkedAbort(wanted, lock.signal)
    const { signal } = term
    setMaxListeners(0, signal)
    try {
      const { revision } = await kv.range(LIVE, { signal })
      const { createRevision, key = '' } = (await kv.leader(ELECTION, { signal })) ?? {}
      if (createRevision !== lock.token) return
      // A restore or a user may delete the key while its lease goes on.
      const resign = (): void => term.abort()
      const deletions = kv.watch(key, { from: revision + 1, signal })
      deletions[Symbol.asyncIterator]().next().then(resign, resign)
      const leads = { key, field: 'createRevision', is: '=', to: lock.token } as const
      const perform = (name: string): Promise<void> =>
        this.#while(
          () => !contents.isPaused && store.get(`duties/${name}`) !== undefined,
          signal,
          async (due) => {
            const commit: DutyContext['commit'] = async (entry, steps = [], conditions = []) =>
              (await audit.commit([entry], steps, { conditions: [leads, ...conditions], signal: due })) !== undefined
            await this.duties.get(name)?.({ key: dutyKey(name), signal: due, commit })
          },
        )
      const begun = new Set<string>()
      const performAll = async (): Promise<void> => {
        for await (const _ of store.changes(signal))
          for (const name of this.duties.keys()) if (begun.size < begun.add(name).size) void perform(name)
      }
      void performAll()
      this.leader = new Leader(this.#parts, leads, signal, (action) => this.decisions.set(action, (this.decisions.get(action) ?? 0) + 1))
      await this.leader.run()
    } finally {
      term.abort()
      this.leader = undefined
      // Without a majority the lease runs out by itself.
      await unlessLate(store.clock, RESIGN_MS, lock.release())
    }
  }

  /** Runs `work` while the mirror makes `isDue` true, and again after a pause whenever it ends. */
  async #while(isDue: () => boolean, outer: AbortSignal, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const { report, store } = this.#parts
    for await (const _ of store.changes(outer)) {
      while (isDue() && !outer.aborted) {
        using due = new LinkedAbort(outer)
        using _ended = disposable(() => due.abort())
        const watch = async (): Promise<void> => {
          for await (const _change of store.changes(due.signal)) if (!isDue()) due.abort()
        }
        void watch()
        await work(due.signal).catch((error: unknown) => due.signal.aborted || report(error))
        await sleepUntilAborted(store.clock, RETRY_MS, due.signal)
      }
    }
  }
}
