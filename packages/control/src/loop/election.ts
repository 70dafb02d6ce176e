import { setMaxListeners } from 'node:events'
import { disposable, LinkedAbort, sleep, sleepUntilAborted, unlessLate } from '@dwcp/base'
import type { Condition, TransactionStep } from '@dwcp/core/consensus'
import { POOL_LABEL } from '@dwcp/interface/internal'
import type { AuditEntry } from '../store/audit-log.js'
import { LIVE, withRoom } from '../store/store.js'
import { Leader } from './leader.js'
import { hasLossNotes } from './lost-state.js'
import { isUntrustedMember, type Parts } from './parts.js'
import { clearSeat, ELECTION, expectsSeat, isSeatHeld, LINE, type Place, takeSeat } from './seat.js'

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

/** The group's leader takes the seat. Each other candidate has a short lease. */
type Standing = 'seat' | 'lease'

/** A successor leads this long after the leader has been killed. */
const TTL_MS = 2000
const RETRY_MS = 1000
const RESIGN_MS = 500
/** Without a seat all voters stand for election, and learners only up to this many members. Each candidate keeps renewing a lease in the log. */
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
    const { entries } = await this.#parts.store.use(signal, (kv, options) => kv.range({ prefix: LINE }, { ...options, stale: true }))
    const [first] = entries.toSorted((one, other) => one.createRevision - other.createRevision)
    return first && new TextDecoder().decode(first.value)
  }

  run(): Promise<void> {
    const { node, store } = this.#parts
    // A rented machine would take the leader's work with it whenever it is given back.
    if (node.fleet.nodes(node.id).some(({ labels }) => POOL_LABEL in labels)) return Promise.resolve()
    return this.#while(
      () => this.#standing,
      store.closing,
      (signal, standing) => this.#campaign(signal, standing),
    )
  }

  /** The others stand only while the group's leader does not, as when it runs no control plane. */
  get #standing(): Standing | false {
    if (!this.hasWork || isUntrustedMember(this.#parts, this.#parts.node.id)) return false
    if (expectsSeat(this.#parts)) {
      if (this.#parts.node.group.status().role === 'leader') return 'seat'
      if (isSeatHeld(this.#parts)) return false
    }
    return this.#isCandidate && 'lease'
  }

  get #isCandidate(): boolean {
    const { group, id } = this.#parts.node
    const { incoming, learners } = group.status().members
    const place = learners.includes(id) ? learners.indexOf(id) : learners.length
    return incoming.includes(id) || incoming.length + place < CANDIDATES_MAX
  }

  /** Resolves when this member is the first in the line. */
  async #stand(signal: AbortSignal, standing: Standing): Promise<Place> {
    const { node, store } = this.#parts
    const kv = await store.kv
    if (standing === 'seat') return withRoom(kv, signal, () => takeSeat(kv, node.id, signal))
    if (expectsSeat(this.#parts)) await sleep(store.clock, TTL_MS, signal)
    await clearSeat(this.#parts, signal)
    return withRoom(kv, signal, () => kv.elect(ELECTION, node.id, { ttlMs: TTL_MS, signal }))
  }

  async #campaign(wanted: AbortSignal, standing: Standing): Promise<void> {
    const { audit, contents, rounds, store } = this.#parts
    const kv = await store.kv
    const lock = await this.#stand(wanted, standing)
    using term = new LinkedAbort(wanted, lock.signal)
    const { signal } = term
    setMaxListeners(0, signal)
    try {
      const { revision } = await kv.range(LIVE, { signal })
      const { revision: token, key = '' } = (await kv.leader(ELECTION, { signal })) ?? {}
      if (token !== lock.token) return
      // A restore or a user may delete the key while its lease goes on, and the group's next leader overwrites a seat.
      const resign = (): void => term.abort()
      const changes = kv.watch(key, { from: revision + 1, signal })
      changes[Symbol.asyncIterator]().next().then(resign, resign)
      const leads = { key, field: 'revision', is: '=', to: lock.token } as const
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
      rounds.wake()
      await this.leader.run()
    } finally {
      term.abort()
      this.leader = undefined
      // Without a majority the lease runs out by itself.
      await unlessLate(store.clock, RESIGN_MS, lock.release())
    }
  }

  /** Runs `work` while `whyDue` gives the same reason, and again after a pause whenever it ends. */
  async #while<Why>(whyDue: () => Why | false, outer: AbortSignal, work: (signal: AbortSignal, why: Why) => Promise<void>): Promise<void> {
    const { report, rounds, store } = this.#parts
    for await (const _ of rounds.changes(outer)) {
      while (!outer.aborted) {
        const why = whyDue()
        if (why === false) break
        using due = new LinkedAbort(outer)
        using _ended = disposable(() => due.abort())
        const watch = async (): Promise<void> => {
          for await (const _change of rounds.changes(due.signal)) if (whyDue() !== why) due.abort()
        }
        void watch()
        await work(due.signal, why).catch((error: unknown) => due.signal.aborted || report(error))
        await sleepUntilAborted(store.clock, RETRY_MS, due.signal)
      }
    }
  }
}
