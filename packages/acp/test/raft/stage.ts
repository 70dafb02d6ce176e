import { type Configuration, configurationFrom, NO_MEMBERS, stateOf } from '../../src/raft/configuration.ts'
import type { Entry, SnapshotMark } from '../../src/raft/entry.ts'
import type { Recovered } from '../../src/raft/member-state.ts'
import type { Message } from '../../src/raft/message.ts'
import type { CoreOptions } from '../../src/raft/options.ts'
import { Raft } from '../../src/raft/raft.ts'
import type { Read, Write } from '../../src/raft/ready-builder.ts'

export const TIMEOUT_MS = 1000

export interface Beginning {
  readonly voters?: readonly string[]
  readonly learners?: readonly string[]
  readonly term?: number
  readonly vote?: string
  /** The index of a snapshot that replaces the first entries. Its term is 1. */
  readonly keptIndex?: number
  /** The terms of the entries in its log. */
  readonly log?: readonly number[]
  readonly options?: Partial<CoreOptions>
  /** The recovery number of a member with an empty disk. Without it, the member was admitted long ago. */
  readonly recoveryNumber?: number
}

interface Actor {
  raft: Raft
  disk: Recovered
  /** What the member begins with when its disk is empty. */
  readonly first: SnapshotMark
  nowMs: number
  readonly options: Partial<CoreOptions>
  readonly writes: Write[]
  readonly applied: Entry[]
  readonly reads: Read[]
}

export const group = (voters: readonly string[], learners: readonly string[] = []): Configuration =>
  configurationFrom({ ...stateOf(NO_MEMBERS), incoming: voters, learners })

/** Members whose messages, disks and clocks only move when a test says so. */
export class Stage {
  readonly #actors = new Map<string, Actor>()
  /** Messages that are not delivered yet, in order. */
  messages: Message[] = []
  /** Members whose writes do not finish. */
  readonly stalled: Set<string> = new Set()
  /** Members that are cut off from all others. */
  readonly cut: Set<string> = new Set()

  add(
    id: string,
    { keptIndex = 0, learners, log = [], recoveryNumber, options = {}, term = log.at(-1) ?? 0, voters = [], vote }: Beginning = {},
  ): Raft {
    const entries = log.map((at, index): Entry => ({ index: keptIndex + index + 1, term: at, payload: { kind: 'empty' } }))
    const snapshot = { index: keptIndex, term: Math.min(keptIndex, 1), configuration: group(voters, learners) }
    const disk: Recovered = { term, vote, recoveryNumber, snapshot, entries }
    const raft = new Raft(id, disk, this.#actors.size, options)
    this.#actors.set(id, { raft, disk, first: disk.snapshot, nowMs: 0, options, writes: [], applied: [], reads: [] })
    return raft
  }

  get ids(): readonly string[] {
    return [...this.#actors.keys()]
  }

  actor(id: string): Readonly<Actor> {
    return this.#of(id)
  }

  /** Restarts a member with what is on its disk, as after a power loss. */
  restart(id: string): void {
    const actor = this.#of(id)
    actor.raft = new Raft(id, actor.disk, 1, actor.options)
    actor.nowMs = 0
    for (const kept of [actor.writes, actor.applied, actor.reads]) kept.length = 0
  }

  /** Restarts a member with an empty disk. */
  replaceDisk(id: string, recoveryNumber: number): void {
    const actor = this.#of(id)
    actor.disk = { term: 0, vote: undefined, recoveryNumber, snapshot: actor.first, entries: [] }
    this.restart(id)
  }

  pass(id: string, ms: number): void {
    const actor = this.#of(id)
    actor.nowMs += ms
    actor.raft.tick(actor.nowMs)
    this.work(id)
  }

  /** Collects a member's messages, and makes its writes unless its disk is stalled. */
  work(id: string): void {
    const actor = this.#of(id)
    for (let isBusy = true; isBusy;) {
      const { committed, messages, reads, write } = actor.raft.ready()
      this.messages.push(...messages)
      actor.applied.push(...committed)
      actor.reads.push(...reads)
      if (write) actor.writes.push(write)
      isBusy = !this.stalled.has(id) && actor.writes.length > 0
      if (isBusy) this.#persist(actor)
    }
  }

  /** Delivers the first waiting message. @returns it, unless its sender or receiver is cut off. */
  deliver(): Message | undefined {
    const message = this.messages.shift()
    if (!message || this.cut.has(message.from) || this.cut.has(message.to) || !this.#actors.has(message.to)) return undefined
    this.#of(message.to).raft.step(message)
    this.work(message.to)
    return message
  }

  /** Delivers all messages and those that follow from them, up to `most`. */
  settle(heard: (message: Message) => void = (): void => undefined, most: number = Number.POSITIVE_INFINITY): void {
    for (let count = 0; this.messages.length > 0 && count < most; count += 1) {
      if (count === 10_000) throw new Error('they never stop talking')
      const message = this.deliver()
      if (message) heard(message)
    }
  }

  /** Delivers one message, and returns the receiver's answers. */
  tell(message: Message): readonly Message[] {
    const before = this.messages
    this.messages = []
    this.#of(message.to).raft.step(message)
    this.work(message.to)
    const said = this.messages
    this.messages = before
    return said
  }

  /** Makes a member the leader, and delivers all messages. */
  elect(id: string): Raft {
    this.pass(id, 2 * TIMEOUT_MS)
    this.settle()
    return this.#of(id).raft
  }

  compact(id: string, index: number): void {
    const actor = this.#of(id)
    const snapshot = actor.raft.markAt(index)
    if (!snapshot) throw new Error(`${id} has not applied ${index}`)
    actor.raft.compact(snapshot)
    actor.disk = { ...actor.disk, snapshot, entries: actor.disk.entries.filter((entry) => entry.index > index) }
  }

  #persist(actor: Actor): void {
    const write = actor.writes.shift()
    if (!write) return
    const { entries, bootstrapId, messages, recoveryNumber, term, vote } = write
    const snapshot = write.snapshot ?? actor.disk.snapshot
    const first = entries[0]?.index ?? Number.POSITIVE_INFINITY
    const kept = write.snapshot ? [] : actor.disk.entries.filter(({ index }) => index < first)
    actor.disk = { term, vote, recoveryNumber, bootstrapId, snapshot, entries: [...kept, ...entries] }
    actor.raft.persisted(write)
    this.messages.push(...messages)
  }

  #of(id: string): Actor {
    const actor = this.#actors.get(id)
    if (!actor) throw new Error(`there is no member ${id}`)
    return actor
  }
}
