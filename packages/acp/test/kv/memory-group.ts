// A replicated log in one process, with several members and faults on demand. It has the contract of a group without its consensus
// protocol.

import { DwcpError, type LogPartition, type LogStatus, type ReplicatedLog, type StateMachine } from '@dwcp/interface'
import { type ManualClock } from '@dwcp/sim'

/** The outcome of a proposal. The proposer cannot tell `lost` from `unanswered`, but only the second one was applied. */
export type Fate = 'done' | 'refused' | 'lost' | 'unanswered' | 'forgotten'

interface Entry {
  readonly name: string
  readonly timeMs: number
  readonly version: number
  readonly command: Uint8Array
}

export class MemoryGroup {
  readonly #clock: Pick<ManualClock, 'nowMs'>
  readonly #fate: () => Fate
  readonly #members: MemoryMember[] = []
  /** The answers by partition and id, so that each id is applied only once. */
  readonly #answers = new Map<string, { readonly index: number; readonly epoch: number; readonly result: Uint8Array }>()
  readonly entries: Entry[] = []

  constructor(clock: Pick<ManualClock, 'nowMs'>, fate: () => Fate = () => 'done') {
    this.#clock = clock
    this.#fate = fate
  }

  join(): MemoryMember {
    const member = new MemoryMember(this)
    this.#members.push(member)
    return member
  }

  async propose(proposer: MemoryMember, entry: Omit<Entry, 'timeMs'>, id: string): Promise<Awaited<ReturnType<LogPartition['propose']>>> {
    await Promise.resolve()
    const fate = this.#fate()
    if (fate === 'refused') throw new DwcpError('ERR_LOG_REFUSED', 'no leader', { retryable: true })
    if (fate === 'lost') throw new DwcpError('ERR_LOG_OUTCOME_UNKNOWN', 'the leader went away', { retryable: true })
    if (fate === 'forgotten') throw new DwcpError('ERR_LOG_OUTCOME_UNKNOWN', 'it came too late', { retryable: false })
    const known = this.#answers.get(`${entry.name}/${id}`)
    const answer = known ?? this.#append(proposer, entry)
    this.#answers.set(`${entry.name}/${id}`, answer)
    if (fate === 'unanswered') throw new DwcpError('ERR_LOG_OUTCOME_UNKNOWN', 'the leader went away', { retryable: true })
    return answer
  }

  #append(proposer: MemoryMember, entry: Omit<Entry, 'timeMs'>): { index: number; epoch: number; result: Uint8Array } {
    this.entries.push({ ...entry, timeMs: this.#clock.nowMs() })
    for (const member of this.#members) if (!member.isPaused || member === proposer) member.catchUp()
    return { index: this.entries.length, epoch: 1, result: proposer.lastResult }
  }
}

export class MemoryMember implements ReplicatedLog {
  /** Whether this member applies entries only when it reads or proposes itself. */
  isPaused = false
  lastResult: Uint8Array = new Uint8Array(0)
  readonly #group: MemoryGroup
  readonly #machines = new Map<string, StateMachine>()
  #applied = 0

  constructor(group: MemoryGroup) {
    this.#group = group
  }

  mount(name: string, machine: StateMachine): LogPartition {
    this.#machines.set(name, machine)
    return {
      version: 1,
      propose: (command, { id, version, signal }) => {
        signal?.throwIfAborted()
        return this.#group.propose(this, { name, command, version }, id)
      },
      read: async (query, options) => {
        await Promise.resolve()
        options?.signal?.throwIfAborted()
        if (options?.stale !== true) this.catchUp()
        return { index: this.#applied, result: machine.query(query) }
      },
    }
  }

  catchUp(): void {
    for (; this.#applied < this.#group.entries.length;) {
      const entry = this.#group.entries[this.#applied++]
      const machine = this.#machines.get(entry?.name ?? '')
      if (entry !== undefined && machine !== undefined) this.lastResult = machine.apply({ ...entry, index: this.#applied, epoch: 1 })
    }
  }

  status(): LogStatus {
    const lagEntries = this.#group.entries.length - this.#applied
    return { epoch: 1, protocol: 'memory', faultModel: 'crash', appliedIndex: this.#applied, lagEntries }
  }

  async *changes(): AsyncGenerator<LogStatus, void, undefined> {
    await Promise.resolve()
    yield this.status()
  }
}
