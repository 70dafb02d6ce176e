import type { KeyValueInput, KeyValueOutput, Program } from '@dwcp/sim'
import { keyValueModel } from '@dwcp/sim'
import { VersionTracker } from '../../src/group/state/version-tracker.ts'
import { type ConfigurationState, configurationFrom, NO_MEMBERS, stateOf } from '../../src/raft/configuration.ts'
import type { Entry, SnapshotMark } from '../../src/raft/entry.ts'
import type { Message } from '../../src/raft/message.ts'
import type { CoreOptions } from '../../src/raft/options.ts'
import { Raft } from '../../src/raft/raft.ts'
import type { Write } from '../../src/raft/ready-builder.ts'
import { UNKNOWN_BOOTSTRAP_ID } from '../../src/raft/voting-status.ts'
import type { Invariants } from './invariants.ts'
import type { Command, Kept, MemberNode, Values, Wire } from './member-types.ts'
import type { Software } from './software.ts'

interface Asker {
  readonly from: string
  readonly number: number
}

export interface MemberOptions {
  /** The voters of a group that begins with empty disks. */
  readonly first: readonly string[]
  readonly invariants: Invariants
  /** The number of entries between two snapshots. */
  readonly keepEvery: number
  readonly raft: Partial<CoreOptions>
  /** All requests that clients have sent. A repeated one is dropped, as connections deliver a request only once. */
  readonly asked: Set<string>
  /** Whether a member loses its power right after it has sent a promise. */
  readonly isStruck: () => boolean
  /** Undefined if no member's software ever changes. */
  readonly software: Software | undefined
  readonly strike: (id: string) => void
  /** Called when a member has applied everything up to the end of the epoch. */
  readonly sealed: (id: string, end: End) => void
}

/** What the members of the next epoch begin with. */
export interface End {
  readonly index: number
  readonly next: ConfigurationState
  readonly values: Values
  /** Whether the member lost its data, which may include its votes in the next epoch. */
  readonly isNewcomer: boolean
}

const SNAPSHOT_TIMEOUT_MS = 300
const CENSUS_MS = 200
const PIECES = 4
const BROKEN_LINK_MS = 3000

const encoder = new TextEncoder()
const decoder = new TextDecoder()

/** One member of a simulated group: Raft, its disk, and the key-value store that it applies entries to. */
export class Member implements Program<Wire> {
  readonly raft: Raft
  readonly #node: MemberNode
  readonly #options: MemberOptions
  #kept: Kept
  /**
   * The received pieces of snapshots, by index. Pieces of several attempts complete each other, and late ones may bring an outdated
   * snapshot.
   */
  readonly #pieces = new Map<number, Map<number, Values>>()
  /** Received snapshots, until one of them is written. */
  readonly #given = new Map<SnapshotMark, Kept>()
  #values: Map<string, string | number>
  #version: number
  /** The highest command version that this member's software supports. */
  readonly #able: number
  readonly #versionTracker = new VersionTracker(3 * CENSUS_MS)
  #appliedIndex: number
  #isKeeping = false
  readonly #askers = new Map<number, Asker & { readonly term: number }>()
  /** Waiting reads. `leastIndex` is the commit index when the read began. */
  readonly #reads = new Map<number, Asker & { readonly input: KeyValueInput; readonly leastIndex: number; index?: number }>()
  #readNumber = 0
  readonly #writes: Write[] = []
  #isWriting = false
  /** Where the readable part of a damaged log ends. It is set until the member's new recovery number is on disk. */
  #damagedEnd: number | undefined
  /** The time by this member's ticks. */
  #timeMs = 0

  constructor(node: MemberNode, options: MemberOptions) {
    this.#node = node
    this.#options = options
    const { disk } = node
    const configuration = options.first.includes(node.id)
      ? configurationFrom({ ...stateOf(NO_MEMBERS), incoming: options.first })
      : NO_MEMBERS
    this.#kept = disk.value('kept') ?? { mark: { index: 0, term: 0, configuration }, values: new Map(), version: 1 }
    this.#values = new Map(this.#kept.values)
    this.#version = this.#kept.version
    this.#able = options.software?.of(node.id) ?? 1
    this.#appliedIndex = this.#kept.mark.index
    const entries = this.#recover()
    const stored = disk.value('hardState')
    const hardState = stored ?? { term: 0, vote: undefined }
    const term = Math.max(hardState.term, entries.at(-1)?.term ?? this.#kept.mark.term)
    const vote = term === hardState.term ? hardState.vote : undefined
    const isDamaged = this.#damagedEnd !== undefined
    const recoveryNumber = !stored || isDamaged ? 1 + node.random.uint32() : stored.recoveryNumber
    const bootstrapId = isDamaged ? UNKNOWN_BOOTSTRAP_ID : hardState.bootstrapId
    const recovered = { term, vote, recoveryNumber, bootstrapId, snapshot: this.#kept.mark, entries }
    this.raft = new Raft(node.id, recovered, node.random.uint32(), options.raft)
    options.invariants.joined(node, this.raft)
  }

  receive(from: string, wire: Wire): void {
    this.#tellTime()
    if (wire.kind === 'ask') {
      const { asked } = this.#options
      const question = `${from} ${wire.number}`
      if (!asked.has(question)) this.#ask({ from, number: wire.number }, wire.input)
      asked.add(question)
    }
    if (wire.kind === 'able') this.#versionTracker.report(from, new Map([['store', [1, wire.version]]]), this.#timeMs)
    if (wire.kind === 'raft') this.raft.step(wire.message)
    if (wire.kind === 'piece') this.#collect(wire)
    this.work()
  }

  tick(): void {
    this.#timeMs += 10
    if (!this.#hasLeases) this.raft.tick(this.#timeMs)
    // With leases, every member that believes it leads serves reads all the time.
    else if (this.raft.role === 'leader') this.#ask({ from: this.#node.id, number: 0 }, { kind: 'get', key: 'a' })
    if (this.#options.software && this.#timeMs % CENSUS_MS === 0) this.#compareVersions(this.#options.software)
    // Each member's link to the leader breaks now and then, whether or not the leader still runs.
    const { leaderId } = this.raft
    const phaseMs = 10 * (this.#node.id.codePointAt(0) ?? 0)
    if (leaderId !== undefined && (this.#timeMs + phaseMs) % BROKEN_LINK_MS === 0) this.raft.linkDown(leaderId)
    this.work()
  }

  /** Does everything that Raft asks for. */
  work(): void {
    this.#tellTime()
    const { committed, messages, reads, write } = this.raft.ready()
    const { invariants } = this.#options
    invariants.acted(this.raft, write)
    for (const message of messages) this.#send(message)
    if (write) this.#writes.push(write)
    this.#write()
    for (const entry of committed) this.#apply(entry)
    for (const { id, index } of reads) {
      const read = this.#reads.get(id)
      if (!read) continue
      if (index === undefined) this.#refuse(read)
      else if (index < read.leastIndex) throw new Error(`a read of ${index} that began when ${read.leastIndex} was committed`)
      else read.index = index
      if (index === undefined) this.#reads.delete(id)
    }
    this.#answerReads()
    this.#keep()
  }

  get #hasLeases(): boolean {
    return this.#options.raft.leaseDriftRatio !== undefined
  }

  /** Tells Raft the time, because a member that was paused may not know how much has passed. */
  #tellTime(): void {
    // Half the time matches the 10 ms that members without leases count for each tick.
    if (this.#hasLeases) this.raft.tick(this.#node.clock.monotonicMs() / 2)
  }

  /** Returns the entries behind the snapshot, and removes all others from the disk. */
  #recover(): Entry[] {
    const { disk } = this.#node
    const { index, term } = this.#kept.mark
    const { start } = disk
    const stored: Entry[] = []
    let isDamaged = false
    for (const record of disk.records()) {
      isDamaged = record.state === 'corrupt'
      if (record.state !== 'intact') break
      stored.push(record.entry)
    }
    const at = stored[index - start - 1]
    // If the snapshot replaced the log, the entries behind it may not be the leader's.
    const entries = index === start || at?.term === term ? stored.slice(index - start) : []
    if (isDamaged) this.#damagedEnd = index + entries.length
    else this.#cut(index + entries.length)
    return entries
  }

  /** Removes entries behind `end`, and those that the snapshot covers. */
  #cut(end: number): void {
    const { disk } = this.#node
    disk.truncate(Math.max(disk.start, Math.min(disk.end, end)))
    disk.trim(this.#kept.mark.index)
  }

  #ask(asker: Asker, input: KeyValueInput): void {
    if (input.kind === 'get') {
      this.#readNumber += 1
      if (!this.raft.read(this.#readNumber)) return this.#refuse(asker)
      this.#reads.set(this.#readNumber, { ...asker, input, leastIndex: this.#options.invariants.committedIndex })
      return
    }
    const proposed = this.raft.propose(this.#encode({ ...input, version: this.#version }))
    if ('refused' in proposed) return this.#refuse(asker)
    this.#askers.set(proposed.index, { ...asker, term: proposed.term })
  }

  #compareVersions(software: Software): void {
    const { configuration, id, leaderId } = this.raft
    if (leaderId === undefined || this.#able <= this.#version) return
    if (leaderId !== id) return this.#node.send(leaderId, { kind: 'able', version: this.#able })
    this.#versionTracker.report(id, new Map([['store', [1, this.#able]]]), this.#timeMs)
    const version = this.#versionTracker.commonVersion('store', configuration, this.#timeMs) ?? 0
    if (version <= this.#version) return
    const proposed = this.raft.propose(this.#encode({ kind: 'agree', version }))
    if (!('refused' in proposed)) software.proposed = Math.max(software.proposed, version)
  }

  #encode(command: Command): Uint8Array {
    return encoder.encode(JSON.stringify(command))
  }

  #refuse({ from, number }: Asker): void {
    this.#node.send(from, { kind: 'answer', number, isRefused: true, leader: this.raft.leaderId })
  }

  #answer({ from, number }: Asker, output: KeyValueOutput): void {
    this.#node.send(from, { kind: 'answer', number, output, isRefused: false })
  }

  #send(message: Message): void {
    this.#options.invariants.sent(message)
    if (!('snapshot' in message)) {
      this.#node.send(message.to, { kind: 'raft', message })
      if (message.kind === 'vote-reply' && !message.isPreVote && this.#options.isStruck())
        this.#node.after(0, () => this.#options.strike(this.#node.id))
      return
    }
    // Nothing reports a lost snapshot, so the member assumes that after some time.
    this.#node.after(SNAPSHOT_TIMEOUT_MS, () => this.raft.snapshotFailed(message.to))
    const { mark, values, version } = this.#kept
    if (message.snapshot.index !== mark.index) return
    // The order is the same for all senders, because pieces of two senders may be combined.
    const sorted = [...values].sort(([one], [other]) => (one < other ? -1 : 1))
    for (let at = 0; at < PIECES; at += 1) {
      const part = new Map(sorted.filter((_, place) => place % PIECES === at))
      this.#node.send(message.to, { kind: 'piece', message, mark, version, at, part })
    }
  }

  #collect({ at, mark, message, part, version }: Wire & { readonly kind: 'piece' }): void {
    const pieces = this.#pieces.get(mark.index) ?? new Map<number, Values>()
    this.#pieces.set(mark.index, pieces.set(at, part))
    if (pieces.size < PIECES || !('snapshot' in message)) return
    const given = { mark, version, values: new Map([...pieces.values()].flatMap((one) => [...one])) }
    this.#options.invariants.kept(this.#node.id, given)
    this.#given.set(message.snapshot, given)
    this.raft.step(message)
  }

  #write(): void {
    const [write] = this.#writes
    if (!write || this.#isWriting) return
    this.#isWriting = true
    const { disk } = this.#node
    const { bootstrapId, recoveryNumber, snapshot, term, vote } = write
    disk.set('hardState', { term, vote, recoveryNumber, bootstrapId })
    const end = this.#damagedEnd
    if (end !== undefined)
      return disk.sync((isSynced) => {
        if (!isSynced) return this.#node.crash(500)
        this.#damagedEnd = undefined
        this.#isWriting = false
        this.#cut(end)
        this.#write()
      })
    const given = snapshot && this.#given.get(snapshot)
    if (!snapshot) return this.#writeEntries(write)
    if (!given) throw new Error('a snapshot without its state')
    disk.set('kept', given)
    disk.sync((isSynced) => {
      // The power may also fail in the middle of a snapshot.
      if (!isSynced || this.#options.isStruck()) return this.#node.crash(500)
      for (const mark of this.#given.keys()) if (mark.index <= snapshot.index) this.#given.delete(mark)
      disk.truncate(Math.max(disk.start, Math.min(disk.end, snapshot.index)))
      disk.trim(snapshot.index)
      this.#kept = given
      this.#values = new Map(given.values)
      this.#version = given.version
      this.#appliedIndex = given.mark.index
      this.#writeEntries(write)
    })
  }

  #writeEntries(write: Write): void {
    const { disk } = this.#node
    const [first] = write.entries
    if (first && first.index - 1 < disk.end) disk.truncate(first.index - 1)
    for (const entry of write.entries) if (disk.append(entry) !== entry.index - 1) throw new Error(`a gap before entry ${entry.index}`)
    disk.sync((isSynced) => {
      // After a failed sync, it is unknown what is on the disk.
      if (!isSynced) return this.#node.crash(500)
      this.#options.invariants.written(this.#node, write)
      this.#writes.shift()
      this.#isWriting = false
      this.raft.persisted(write)
      for (const message of write.messages) this.#send(message)
      this.work()
    })
  }

  #apply(entry: Entry): void {
    if (entry.index !== this.#appliedIndex + 1) throw new Error(`entry ${entry.index} is to be applied after ${this.#appliedIndex}`)
    this.#appliedIndex = entry.index
    this.#options.invariants.applied(this.#node.id, entry)
    const asker = this.#askers.get(entry.index)
    this.#askers.delete(entry.index)
    let output: KeyValueOutput
    if (entry.payload.kind === 'command') {
      const command: Command = JSON.parse(decoder.decode(entry.payload.command))
      if (command.kind === 'agree') this.#version = Math.max(this.#version, command.version)
      else {
        const [value, result] = keyValueModel.apply(this.#values.get(command.key), command)
        if (value !== undefined) this.#values.set(command.key, value)
        output = result
      }
    }
    if (asker?.term === entry.term) this.#answer(asker, output)
    else if (asker) this.#refuse(asker)
    if (entry.payload.kind !== 'seal') return
    const { index, payload } = entry
    this.#options.sealed(this.#node.id, { index, next: payload.next, values: new Map(this.#values), isNewcomer: this.raft.isNewcomer })
  }

  #answerReads(): void {
    for (const [id, read] of this.#reads) {
      if (read.index === undefined || read.index > this.#appliedIndex) continue
      this.#reads.delete(id)
      this.#answer(read, this.#values.get(read.input.key))
    }
  }

  #keep(): void {
    // A snapshot waits for the current write, because the write-ahead log keeps their order.
    if (this.#isKeeping || this.#isWriting || this.#appliedIndex < this.#kept.mark.index + this.#options.keepEvery) return
    const mark = this.raft.markAt(this.#appliedIndex)
    if (!mark) return
    const kept = { mark, values: new Map(this.#values), version: this.#version }
    this.#options.invariants.kept(this.#node.id, kept)
    this.#isKeeping = true
    const { disk } = this.#node
    disk.set('kept', kept)
    disk.sync((isSynced) => {
      if (!isSynced) return this.#node.crash(500)
      this.#isKeeping = false
      if (mark.index <= this.#kept.mark.index) return
      this.#kept = kept
      this.raft.compact(mark)
      disk.trim(mark.index)
    })
  }
}
