// Checks each promise where it is made. Otherwise a broken one would show only if a fault came at the right moment, on enough hosts.

import { FeedRules } from '../rules/feed-rules.js'
import { type Group, GroupRules } from '../rules/group-rules.js'
import { isAllowed, type Order, type OwnershipRecord, tryBurials, tryOrders } from '../rules/order-rules.js'
import { type Member, type RaftMessage, RaftRules } from '../rules/raft-rules.js'
import { type Journal, ON_DISK, type Position, type StoredLog, type Wal, type Write } from '../rules/stored-logs.js'
import { HOME } from '../system/file-table.js'
import type { Host } from '../system/host.js'
import type { Simulation } from '../system/simulation.js'
import type { Ledger } from './ledger.js'
import type { EVENTS, FleetOptions, WorkloadOptions } from './schedule.js'

type Event = (typeof EVENTS)[number]
type Hooked<Result> = (...values: unknown[]) => Result

/** What the checks read of the fleet, and of a workload. */
interface Fleet {
  readonly simulation: Simulation
  readonly options: FleetOptions
  readonly nodes: readonly Member[]
  readonly members: readonly Member[]
  readonly givenUp: readonly { readonly node: Member }[]
  readonly isRecovering: boolean
}

interface Workload {
  readonly id: string
  readonly options: WorkloadOptions
  readonly ledger: Ledger
  readonly isDurable: boolean
}

export const UNDAMAGED = 'only faults damage files'
const FRESH = 'reads are fresh'
const NEEDS_RIGHT = 'an order needs its right'

/** How a node says that its own files, or those of another, are not as they were left. */
const DAMAGE = /a copy is bad|is an old copy|came back without|cannot be read|damaged/i
/** A copy is also bad after a sync has failed. */
const FAILED_DISK = /check the disk and restart the node/
/** The commands that write files themselves, and where. */
const WRITTEN_BY: Readonly<Record<string, string>> = { backup: 'backups', trust: 'identity' }

export class Promises {
  /** When another node has last taken each workload over. */
  readonly failedOverAtMs: Map<string, number> = new Map()
  /** Present if the fleet has feeders, and promises are checked. */
  readonly feeds: FeedRules | undefined
  readonly #fleet: Fleet
  readonly #isChecking: boolean
  readonly #raft = new Map<string, RaftRules>()
  readonly #group = new GroupRules()
  readonly #waiting = new Set<(event: Event, by: Member | undefined) => void>()
  readonly #tried = new Set<string>()
  /** The terms and indexes that the copies of each workload have ever had. */
  readonly #positions = new Set<string>()
  /** When each workload has last got a checkpoint to which no record leads. */
  readonly #leaptAtMs = new Map<string, number>()
  /** The highest index that a leader has called committed, in the last epoch of which a message was sent. */
  #announced = { epoch: 0, index: 0 }
  #heartbeatAtMs = 0

  constructor(fleet: Fleet, isChecking: boolean) {
    this.#fleet = fleet
    this.#isChecking = isChecking
    const { fanOut } = fleet.options
    this.feeds = isChecking && fanOut !== undefined ? new FeedRules(fanOut) : undefined
  }

  /** Whether it knows that no fault has changed a file, or taken a host for good. */
  get isUndamaged(): boolean {
    const { givenUp, nodes } = this.#fleet
    return this.#isChecking && givenUp.length === 0 && nodes.every(({ logs }) => logs.isTrusted('consensus') && logs.isTrusted('durable'))
  }

  /** Waits for the next such event, or for `limitMs`. @returns its host, if it has one */
  next(awaited: Event, limitMs: number): Promise<Member | undefined> {
    const { simulation } = this.#fleet
    return new Promise((resolve) => {
      const hear = (event: Event, by: Member | undefined): void => {
        if (event === awaited && this.#waiting.delete(hear)) simulation.later(0, () => resolve(by))
      }
      this.#waiting.add(hear)
      simulation.later(limitMs, () => hear(awaited, undefined))
    })
  }

  /** Call this when all hosts begin a new cluster. */
  forgetRecords(): void {
    this.#group.records.clear()
    this.#positions.clear()
    this.#announced = { epoch: 0, index: 0 }
  }

  /** Those of the newest record that any member has, the owner first. */
  keepersOf(id: string): readonly Member[] {
    const { ended, keepers = [], owner } = this.#group.records.get(id) ?? {}
    const names = ended === undefined ? keepers.toSorted((one, other) => Number(other === owner) - Number(one === owner)) : []
    return names.flatMap((name) => this.#fleet.nodes.find((node) => node.name === name) ?? [])
  }

  /** The calls of the product that go through the simulator, for one process of a node. */
  hooksOf(on: Member, segmentBytes: number): object {
    let hasGroup = false
    return {
      openWal: async (open: Hooked<Promise<Wal>>, directory: string, given?: object) => {
        const wal = await open(directory, { ...given, segmentBytes })
        return this.#isChecking ? on.logs.follow(directory, wal, (id, write) => this.#writes(on, id, write)) : wal
      },
      openJournal: async (open: Hooked<Promise<Journal>>, directory: string) =>
        this.#isChecking ? on.logs.followJournal(directory, await open(directory)) : open(directory),
      joinGroup: async (join: Hooked<Promise<Group>>, options: { readonly cluster?: string }) => {
        const group = await join(options)
        // The founder leaves out the name that the others are told.
        const { cluster = 'dwcp' } = options
        const whyEarly = ({ epoch, index }: { readonly epoch: number; readonly index: number }): string | undefined => {
          const isEarly =
            epoch === this.#announced.epoch && index > this.#announced.index && group.status().members.learners.includes(on.name)
          return isEarly ? `applies entry ${index}, which no leader has called committed` : undefined
        }
        // A restore tries its backup in a group of its own.
        if (!hasGroup && this.#isChecking)
          this.#group.follow(group, cluster, whyEarly, (broken) => this.#failInGroup(on, 'all members apply the same', broken))
        hasGroup = true
        return group
      },
      encodeMessage: (
        encode: Hooked<unknown>,
        envelope: { readonly cluster: Uint8Array; readonly epoch: number },
        message: RaftMessage,
      ) => {
        if (this.#isChecking) this.#sends(on, envelope.cluster, envelope.epoch, message)
        return encode(envelope, message)
      },
      applyCommand: (apply: Hooked<Order['answer']>, command: Order['command'], record: Order['record'], nextEpoch: number) => {
        const answer = apply(command, record, nextEpoch)
        if (this.#isChecking && answer.record !== record) this.#applies(on, { command, record, answer })
        const isFirst = this.#isChecking && answer.record && answer.record !== record && this.#isUntried(answer.record)
        const wrong = isFirst && tryOrders(answer.record, this.#names, (other, from) => apply(other, from, from.epoch + 1))
        if (wrong) this.#fail(NEEDS_RIGHT, `${on.name} would carry out ${JSON.stringify(wrong)}`)
        return answer
      },
      recordAfterNodeDeath: (bury: Hooked<OwnershipRecord | undefined>, record: OwnershipRecord, ...rest: unknown[]) => {
        const wrong = this.#isChecking && tryBurials(record, this.#names, (dead) => bury(record, dead, '', ''))
        if (wrong) this.#fail(NEEDS_RIGHT, `${on.name} would give up more than the copy of ${wrong}: ${JSON.stringify(record)}`)
        return bury(record, ...rest)
      },
    }
  }

  /** Each keeper must have the call in its log, behind the same records, or in a checkpoint that is younger. */
  answers(workload: Workload, call: string, sinceMs: number): void {
    const { givenUp, nodes } = this.#fleet
    const { id, ledger, options } = workload
    this.#tell('answer')
    if (!this.#isChecking || options.kind === 'machine' || !workload.isDurable || ledger.mayLose) return
    const placeIn = ({ entries }: StoredLog): number => entries.findIndex(({ data }) => data.includes(call))
    const has = ({ logs }: Member): boolean =>
      !logs.isTrusted('durable') || logs.ofWorkload(id).snapshot.atMs >= sinceMs || placeIn(logs.ofWorkload(id)) >= 0
    const keepers = this.keepersOf(id)
    const lacking = keepers.find((keeper) => !has(keeper))
    const count = [...nodes, ...givenUp.map(({ node }) => node)].filter(has).length
    if (lacking) this.#fail(ON_DISK, `${id} has answered ${call}, and its keeper ${lacking.name} has not stored that`)
    if (count < 1 + (options.durable?.whenFewer === 'wait' ? (options.replicas ?? 1) : 0))
      this.#fail(ON_DISK, `${id} has answered ${call}, which ${count} disks have`)
    const logs = keepers.flatMap((keeper) => (keeper.logs.isTrusted('durable') ? keeper.logs.ofWorkload(id) : []))
    const [first = [], ...others] = logs.map((log) => log.entries.slice(0, placeIn(log) + 1).toReversed())
    const differs = (other: StoredLog['entries']): number =>
      other.findIndex(({ data, term }, at) => first[at] && (first[at].term !== term || !first[at].data.equals(data)))
    // Later requests repeat the name of a call, so logs that begin at different checkpoints may have it first in different records.
    if (others.some((other) => differs(other) > 0))
      this.#fail(ON_DISK, `${id} has answered ${call}, and its keepers have different records before that`)
  }

  /** Call this when an upgrade or a restore has succeeded. */
  replacesState({ id }: Workload, sinceMs: number): void {
    const lacking = this.keepersOf(id).find(({ logs }) => logs.isTrusted('durable') && logs.ofWorkload(id).snapshot.atMs < sinceMs)
    if (lacking) this.#fail(ON_DISK, `${id} has a new state, and its keeper ${lacking.name} has not stored that`)
    if (this.#isChecking && (this.#leaptAtMs.get(id) ?? -1) < sinceMs)
      this.#fail(ON_DISK, `${id} has a new state at the position of an old one, so a copy without it would pass for current`)
  }

  /** Call this when an owner names these keepers to its group. */
  proposes(id: string, keepers: readonly string[]): void {
    const listed = this.keepersOf(id)
    const newcomer = this.#fleet.nodes.find((node) => keepers.includes(node.name) && !listed.includes(node))
    if (newcomer) this.#tell('new keeper', newcomer)
  }

  /**
   * Call this when a read of the store begins. Only later heartbeats show that the leader still leads, and the read must see all that is
   * committed now.
   *
   * @returns what to call with the member's state when the read is answered
   */
  reads(on: Member): (state: { readonly epoch: number; readonly appliedIndex: number }) => void {
    const sinceMs = this.#fleet.simulation.nowMs
    const committed = this.#announced
    return ({ appliedIndex, epoch }) => {
      if (this.#isChecking && this.#heartbeatAtMs < sinceMs && this.#fleet.members.length > 1)
        this.#failInGroup(on, FRESH, 'answers a read that no round of heartbeats has confirmed')
      if (epoch === committed.epoch && appliedIndex < committed.index)
        this.#failInGroup(on, FRESH, `answers a read at entry ${appliedIndex}, and entry ${committed.index} was committed before it began`)
    }
  }

  succeeds(on: Member & { readonly host: Host; readonly process: unknown }, line: string): void {
    const { disk } = on.host
    const folder = WRITTEN_BY[line.split(' ')[0] ?? '']
    this.#tell('command', on)
    // A running node may be writing to its identity.
    if (!this.#isChecking || folder === undefined || (folder === 'identity' && on.process)) return
    const files = [...disk.walk(`${HOME}/${folder}`)].filter(([path]) => !/\/\.|lock|\.(new|part)/.test(path))
    const why = files.map(([path]) => disk.whyNotStored(path)).find(Boolean)
    if (why) this.#fail(ON_DISK, `"dwcp ${line.split(' ', 2).join(' ')}" has succeeded on ${on.name}, and ${why}`)
  }

  /** Replicas would mend what a node has damaged itself, and so hide it. */
  logs(on: Member, text: string): void {
    if (DAMAGE.test(text) && !FAILED_DISK.test(text) && this.isUndamaged)
      this.#fail(UNDAMAGED, `no fault has changed a file, and ${on.name} says: ${text.trim()}`)
  }

  get #names(): readonly string[] {
    return this.#fleet.nodes.map(({ name }) => name)
  }

  #isUntried(record: OwnershipRecord): boolean {
    const key = JSON.stringify(record)
    return !this.#tried.has(key) && Boolean(this.#tried.add(key))
  }

  #writes(on: Member, id: string, { entries = [], snapshot }: Write): void {
    const keyOf = ({ index, term }: Position): string => `${id} ${term} ${index}`
    if (snapshot && !this.#positions.has(keyOf(snapshot))) this.#leaptAtMs.set(id, this.#fleet.simulation.nowMs)
    for (const position of snapshot ? [snapshot, ...entries] : entries) this.#positions.add(keyOf(position))
    if (snapshot) this.#tell('checkpoint', on)
  }

  #sends(from: Member, cluster: Uint8Array, epoch: number, message: RaftMessage): void {
    const key = `${cluster.join()} ${epoch}`
    const rules = this.#raft.get(key) ?? new RaftRules(epoch)
    const broken = rules.judge(from, message)
    this.#raft.set(key, rules)
    if (broken) this.#failInGroup(from, "the group keeps Raft's rules", broken)
    const crowded = this.feeds?.judge(from.name, message, this.#fleet.simulation.nowMs)
    if (crowded) this.#failInGroup(from, 'no member feeds more than the fan-out', crowded)
    if (epoch >= this.#announced.epoch) this.#announced = { epoch, index: rules.announcedIndex }
    if (message.round && message.kind.startsWith('heartbeat')) this.#heartbeatAtMs = this.#fleet.simulation.nowMs
    if (message.kind === 'append-reply') this.#tell('append', from)
    if (message.isGranted && !message.isPreVote) this.#tell('vote', from)
  }

  #applies(on: Member, order: Order): void {
    const { from, subject, what } = order.command
    // Other members apply it later, and each one again after a restart.
    const isNews = this.#group.records.get(subject)?.epoch === order.record?.epoch
    if (!isAllowed(order)) this.#fail(NEEDS_RIGHT, `${on.name} lets ${from} ${what} ${subject}: ${JSON.stringify(order)}`)
    if (isNews && what === 'succeed' && order.record?.owner !== from) this.failedOverAtMs.set(subject, this.#fleet.simulation.nowMs)
    if (isNews && what !== 'keep')
      this.#tell(
        'order',
        this.#fleet.nodes.find(({ name }) => name === from),
      )
  }

  #tell(event: Event, by?: Member): void {
    for (const hear of this.#waiting) hear(event, by)
  }

  /** In a recovery a survivor leads without an election, and its log counts whatever the lost members had. */
  #failInGroup(on: Member, check: string, broken: string): void {
    if (!this.#fleet.isRecovering) this.#fail(check, `${on.name} ${broken}`)
  }

  #fail(check: string, message: string): void {
    this.#fleet.simulation.fail(check, message)
  }
}
