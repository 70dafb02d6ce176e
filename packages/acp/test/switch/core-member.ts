import { hash } from 'node:crypto'
import type { SeededRandom } from '@dwcp/sim'
import { withTimestamp } from '../../src/group/state/proposal.ts'
import { StateMachines } from '../../src/group/state/state-machines.ts'
import { type PbftConfiguration, votersOnly } from '../../src/pbft/data/configuration.ts'
import type { PbftMessage } from '../../src/pbft/data/message.ts'
import { type Ballot, FIRST_BALLOT, type PbftRecord, type PbftWrite } from '../../src/pbft/data/stored.ts'
import { Pbft } from '../../src/pbft/pbft.ts'
import { orderBytes, Signatures } from '../../src/pbft/signatures.ts'
import { configurationFrom } from '../../src/raft/configuration.ts'
import type { Entry, SnapshotMark } from '../../src/raft/entry.ts'
import type { Message } from '../../src/raft/message.ts'
import { Raft } from '../../src/raft/raft.ts'
import type { HardState, Write } from '../../src/raft/ready-builder.ts'
import type { Checker } from './checker.ts'
import { cryptography, memberKeyOf, randomInt, setImmediate, signerOf } from './substitutes.ts'
import type { Timeline } from './timeline.ts'

const OPTIONS = { electionTimeoutMs: 100, heartbeatMs: 30 }

/** What the disk has of an epoch. */
interface Stored {
  readonly number: number
  readonly signatures: Signatures | undefined
  readonly mark: SnapshotMark
  readonly state: Uint8Array
  readonly digest: string
  readonly entries: Entry[]
  readonly records: PbftRecord[]
  hardState: HardState
  ballot: Ballot
}

interface Running extends Stored {
  core: Raft | Pbft
  hasOffered: boolean
}

/**
 * The least driver for the cores and the state machines. It has no codecs, snapshots within an epoch or invitations: a member keeps each
 * epoch until all have left it.
 */
/** What a member needs of the run that it is part of. */
interface Life {
  readonly members: readonly string[]
  readonly timeline: Timeline
  readonly checker: Checker
  readonly random: SeededRandom
  send(epoch: number, message: Message | PbftMessage, signatures: Signatures | undefined): void
  applied(member: CoreMember, number: number, result: Uint8Array): void
}

export class CoreMember {
  readonly id: string
  readonly #life: Life
  readonly epochs: Map<number, Running> = new Map()
  readonly #dirty = new Set<Running>()
  #machines = new StateMachines()
  /** The epoch whose entries are applied. */
  current: Running | undefined
  /** The latest epoch on the disk. */
  latest = 0
  #process = 0
  #freeMs = 0
  isUp = true
  jumpedMs = 1000
  crashAt: { steps: number; readonly crash: () => void } | undefined

  constructor(id: string, life: Life) {
    this.id = id
    this.#life = life
  }

  get isLed(): boolean {
    const core = this.current?.core
    return (core instanceof Pbft ? core.primary : core?.leaderId) !== undefined
  }

  async start(): Promise<void> {
    const process = this.#process
    const machines = new StateMachines()
    const latest = this.epochs.get(this.latest)
    await machines.mount(
      'machine',
      this.#life.checker.machine(this.id, () => process === this.#process),
    )
    if (latest)
      await machines.restore({
        lengthBytes: 0,
        discard: async () => undefined,
        async *read() {
          yield latest.state
        },
      })
    this.#machines = machines
    this.isUp = true
    if (!latest) return this.#begin(1, 1, undefined)
    for (const stored of this.epochs.values()) this.#run(stored)
    this.current = this.epochs.get(this.latest)
  }

  crash(forMs: number): void {
    if (!this.isUp) return
    this.#process += 1
    this.isUp = false
    this.current = undefined
    this.crashAt = undefined
    this.#dirty.clear()
    this.#life.timeline.after(forMs, () => void this.start())
  }

  /** @returns whether the proposal may be in a log now. */
  propose(proposal: Uint8Array): boolean {
    const core = this.#touch(this.current)
    if (core instanceof Pbft) return core.serves('machine') && core.submit({ kind: 'command', proposal })
    return core !== undefined && !('refused' in core.propose(withTimestamp(0, proposal)))
  }

  /** @returns whether the end of the epoch may be in a log now. */
  seal(): boolean {
    const { members } = this.#life
    const core = this.#touch(this.current)
    const next = { members, pbft: undefined }
    if (core instanceof Pbft) {
      const signature = signerOf('operator')(orderBytes(this.current?.signatures?.epochId ?? '', next))
      return core.submit({ kind: 'order', next, reason: '', signature })
    }
    const pbft = { members, keys: members, operators: ['operator'], snapshotEntries: 1000 }
    return core !== undefined && !('refused' in core.seal(votersOnly(members), '', pbft))
  }

  receive(epoch: number, message: Message | PbftMessage): void {
    const core = this.#touch(this.epochs.get(epoch))
    if (core instanceof Raft) core.step(message as Message)
    else if (core?.accepts(message as PbftMessage)) core.step(message as PbftMessage)
  }

  tick(): void {
    if (this.isUp) for (const epoch of this.epochs.values()) if (epoch.core.tick(this.#nowMs)) this.#touch(epoch)
  }

  get #nowMs(): number {
    return this.#life.timeline.nowMs + this.jumpedMs
  }

  /** Gives the epoch a turn after this input. */
  #touch(epoch: Running | undefined): Raft | Pbft | undefined {
    if (!epoch || !this.isUp) return undefined
    if (this.#dirty.size === 0) setImmediate(this.#turn)
    if (!this.#dirty.has(epoch)) epoch.core.tick(this.#nowMs)
    this.#dirty.add(epoch)
    return epoch.core
  }

  readonly #turn = (): void => {
    for (const epoch of this.#dirty) {
      this.#dirty.delete(epoch)
      const { core, number, signatures } = epoch
      if (epoch === this.current && core instanceof Pbft)
        epoch.hasOffered ||= core.submit({ kind: 'offer', machine: 'machine', version: 1 })
      const { committed, messages, write } = core.ready()
      for (const message of messages) this.#life.send(number, message, signatures)
      if (write)
        this.#write(
          () => store(epoch, write),
          () => this.#written(epoch, write),
        )
      for (const entry of committed) if (epoch === this.current) this.#apply(number, entry)
    }
  }

  #written(epoch: Running, write: Write | PbftWrite): void {
    this.#touch(epoch)?.persisted(write as Write & PbftWrite)
    if ('messages' in write) for (const message of write.messages) this.#life.send(epoch.number, message, undefined)
  }

  #apply(epoch: number, entry: Entry): void {
    if (entry.payload.kind === 'seal') return void this.#begin(epoch + 1, entry.index, entry.payload.pbft)
    const outcome = this.#machines.apply(entry, epoch)
    if (typeof outcome === 'object' && outcome.result) this.#life.applied(this, Number(outcome.id), outcome.result)
  }

  async #begin(number: number, index: number, pbft: PbftConfiguration | undefined): Promise<void> {
    this.current = undefined
    const process = this.#process
    const mark = { index, term: 0, configuration: configurationFrom(votersOnly(this.#life.members)) }
    const pieces: Uint8Array[] = []
    for await (const piece of this.#machines.snapshot(mark)) pieces.push(piece)
    if (process !== this.#process) return
    const state = Buffer.concat(pieces)
    const digest = hash('sha256', state)
    const bootstrapId = 1 + Number.parseInt(digest.slice(0, 12), 16)
    const hardState = { term: 0, vote: undefined, recoveryNumber: bootstrapId, bootstrapId }
    const signatures = pbft && new Signatures({ cluster: 'dwcp', group: 'main', epoch: number }, pbft, cryptography)
    const stored = { number, signatures, mark, state, digest, entries: [], records: [], hardState, ballot: FIRST_BALLOT }
    const keep = (): void => {
      this.#run(stored)
      this.latest = number
    }
    this.#write(keep, () => (this.current = this.epochs.get(number)))
  }

  #run(stored: Stored): void {
    const { ballot, digest, entries, hardState, mark, number, records, signatures } = stored
    const identity = signatures && { id: this.id, signatures, key: memberKeyOf(Buffer.from(this.id)) }
    const core = identity
      ? new Pbft(identity, { ballot, records: [...records], snapshot: { mark, digest } }, 0, OPTIONS)
      : new Raft(this.id, { ...hardState, snapshot: mark, entries: [...entries] }, randomInt(2 ** 32), OPTIONS)
    if (core instanceof Raft && number > 1 && entries.length === 0) core.epochBegan()
    const running = Object.assign(stored, { core, hasOffered: false })
    this.epochs.set(number, running)
    this.#touch(running)
  }

  /** The process may end before the write, or after it and before the core knows. */
  #write(write: () => void, written: () => void): void {
    const { random, timeline } = this.#life
    const process = this.#process
    const goesOn = (): boolean => {
      if (process === this.#process && this.crashAt && this.crashAt.steps-- === 0) this.crashAt.crash()
      return process === this.#process
    }
    this.#freeMs = Math.max(this.#freeMs, timeline.nowMs + random.below(2))
    timeline.after(this.#freeMs - timeline.nowMs, () => {
      if (goesOn()) write()
      if (goesOn()) written()
    })
  }
}

function store(stored: Stored, write: Write | PbftWrite): void {
  if ('records' in write) {
    stored.ballot = write.ballot ?? stored.ballot
    return void stored.records.push(...write.records)
  }
  const { bootstrapId, entries, recoveryNumber, term, vote } = write
  stored.hardState = { term, vote, recoveryNumber, bootstrapId }
  if (entries[0]) stored.entries.splice(entries[0].index - stored.mark.index - 1, Number.POSITIVE_INFINITY, ...entries)
}
