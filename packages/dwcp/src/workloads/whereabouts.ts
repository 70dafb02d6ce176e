import { isDeepStrictEqual } from 'node:util'
import { withoutUndefined } from '@dwcp/base'
import { type Address, decodeEnding, type Grant, type NodeId, type Ownership, type WorkloadId } from '@dwcp/interface/internal'
import { setBounded } from '../links/bounded-map.js'
import type { Caller } from './caller.js'
import { type Fate, MAX_STANDBYS, type NodePlace } from './request-messages.js'
import { LOST_IN_WORDS } from './workload-status.js'

export interface WorkloadLocation {
  readonly owner: NodeId
  readonly epoch: number
  readonly address?: Address
}

export interface WhereaboutsParts {
  readonly find: (workload: WorkloadId) => object | undefined
  readonly location: (workload: WorkloadId) => WorkloadLocation | undefined
  /** Asks the fleet for a workload of which this node has no record. The epoch is 0 while it is arriving. Never rejects. */
  readonly search: (workload: WorkloadId) => Promise<WorkloadLocation | undefined>
  /** Settles when an incoming workload runs here, or will not. Undefined if none is on its way. */
  readonly incoming: (workload: WorkloadId) => Promise<void> | undefined
  /** The node to which a workload is migrating. */
  readonly migratingTo: (workload: WorkloadId) => NodeId | undefined
  readonly address: (node: NodeId) => Address | undefined
  readonly homes: (node: NodeId) => readonly NodePlace[]
  /** The nodes that may take a workload over or know who has, best first. Undefined unless it is a durable workload of this node. */
  readonly standbys: (workload: WorkloadId) => readonly NodeId[] | undefined
  /** Some other nodes that are alive, and through which a client could reach the workloads. */
  readonly contacts: () => readonly NodePlace[]
  readonly ownership: Pick<Ownership, 'current'> & { known(workload: WorkloadId): Grant | undefined }
  /** Why a name is no workload's, if it is that of a spec. */
  readonly whyNotOne: (name: string) => string | undefined
  /** Whether a durable workload has lost its state, and waits for a decision. */
  readonly isLost: (workload: WorkloadId) => boolean
  /** Whether a group decides about ownership. */
  readonly isAgreed: boolean
}

/** The most messages that wait for a workload to arrive, and the most clients that are told of a move. Others ask again. */
const MAX_WAITING = 4096

/** Tells clients where a workload is, or what has become of it. */
export class Whereabouts {
  readonly #self: NodeId
  readonly #parts: WhereaboutsParts
  readonly #waiting = new Map<WorkloadId, Set<Caller>>()
  /** The latest clients of durable workloads. They hear of a move even if they are idle, since this node may be gone when they ask. */
  readonly #followers = new Map<Caller, Set<WorkloadId>>()
  /** The contacts that each client was last told. */
  readonly #told = new Map<Caller, readonly NodePlace[]>()
  #held = 0

  constructor(self: NodeId, parts: WhereaboutsParts) {
    this.#self = self
    this.#parts = parts
  }

  /** Settles when a workload that is on its way runs here, or will not. Undefined if none is, or too much waits for one already. */
  arrival(workload: WorkloadId, maxWaiting: number = MAX_WAITING): Promise<void> | undefined {
    const arriving = this.#parts.incoming(workload)
    if (arriving === undefined || this.#held >= maxWaiting) return undefined
    this.#held++
    return arriving.finally(() => this.#held--)
  }

  /** Replies to a question whether this node runs the workload. */
  async locate(caller: Caller, workload: WorkloadId, sequence: number): Promise<void> {
    const { find, ownership } = this.#parts
    if (find(workload) === undefined) await this.arrival(workload)
    if (find(workload) === undefined) return this.sendOn(caller, workload, sequence)
    caller.reply({ kind: 'here', workload, epoch: ownership.known(workload)?.epoch ?? 0 })
  }

  /** Replies for a workload that is not here. */
  async sendOn(caller: Caller, workload: WorkloadId, sequence: number): Promise<void> {
    const there = this.#parts.location(workload)
    if (there === undefined) caller.reply({ kind: 'unknown', workload, sequence })
    else this.#tellMoved(caller, workload, there)
    // After `unknown` a client accepts any epoch. It may remember a higher one from an earlier workload of this name.
    const found = there === undefined ? await this.#parts.search(workload) : undefined
    // A node to which the workload is only on its way may never get it, and would then say that there is none.
    if (found !== undefined && found.epoch > 0) this.#tellMoved(caller, workload, found)
  }

  /** Replies for a workload that has stopped. */
  letWait(caller: Caller, workload: WorkloadId, sequence: number): void {
    const callers = this.#waiting.get(workload) ?? new Set()
    this.#waiting.set(workload, callers)
    if (callers.size < MAX_WAITING) callers.add(caller)
    const toward = this.#parts.migratingTo(workload)
    const address = toward === undefined ? undefined : this.#parts.address(toward)
    if (toward !== undefined) this.#tellHomes(caller, toward)
    caller.reply({ kind: 'wait', workload, sequence, ...withoutUndefined({ toward, address }) })
  }

  /** What is known of a workload that nobody runs. Undefined while it may still run somewhere, or run again. */
  async fateOf(workload: WorkloadId): Promise<Fate | undefined> {
    const { find, incoming, isAgreed, ownership, search } = this.#parts
    const isOver = (grant: Grant | undefined): boolean => grant === undefined || grant.ended !== undefined
    if ((await search(workload)) !== undefined) return undefined
    if (find(workload) !== undefined || incoming(workload) !== undefined || !isOver(ownership.known(workload))) return undefined
    // A member may not yet know all that its group has agreed on.
    const grant = await ownership.current(workload)
    const reason = isOver(grant) ? this.#parts.whyNotOne(workload) : undefined
    if (reason !== undefined) return { state: 'unknown', reason, isAgreed }
    if (isOver(grant) && this.#parts.isLost(workload)) return { state: 'lost', reason: LOST_IN_WORDS, isAgreed }
    if (grant === undefined) return { state: 'unknown', isAgreed }
    if (grant.ended === undefined) return undefined
    return { state: decodeEnding(grant.ended).cause === 'lost' ? 'lost' : 'ended', reason: grant.ended.slice(0, 4096), isAgreed }
  }

  /** Tells a client the standbys of a durable workload, and later where it has moved. */
  async follow(caller: Caller, workload: WorkloadId): Promise<void> {
    // Requests keep most of the room.
    const arriving = this.#parts.standbys(workload) === undefined ? this.arrival(workload, MAX_WAITING / 4) : undefined
    if (arriving !== undefined) await arriving
    const names = this.#parts.standbys(workload)
    if (names === undefined) return
    this.#tellStandbys(caller, workload, names)
    setBounded(this.#followers, caller, (this.#followers.get(caller) ?? new Set<WorkloadId>()).add(workload))
  }

  /** Tells a client where other nodes listen, now and in {@link Whereabouts.notifyContacts}. */
  followContacts(caller: Caller): void {
    setBounded(this.#told, caller, [])
    this.#tellContacts([caller])
  }

  notifyContacts(): void {
    if (this.#told.size > 0) this.#tellContacts(this.#told.keys())
  }

  /** Forgets a client that has gone. */
  forget(caller: Caller): void {
    this.#followers.delete(caller)
    this.#told.delete(caller)
  }

  /** Tells the clients that wait for `workload` where it is now. */
  notifyMoved(workload: WorkloadId): void {
    const there = this.#parts.location(workload)
    const callers = this.#waiting.get(workload) ?? []
    this.#waiting.delete(workload)
    if (there === undefined) return
    for (const caller of callers) this.#tellMoved(caller, workload, there)
    for (const [caller, followed] of this.#followers) if (followed.delete(workload)) this.#tellStandbys(caller, workload, [there.owner])
  }

  #tellContacts(callers: Iterable<Caller>): void {
    const nodes = this.#parts.contacts()
    for (const caller of callers) {
      if (isDeepStrictEqual(this.#told.get(caller), nodes)) continue
      this.#told.set(caller, nodes)
      caller.reply({ kind: 'contacts', nodes })
    }
  }

  #tellMoved(caller: Caller, workload: WorkloadId, there: WorkloadLocation): void {
    this.#tellHomes(caller, there.owner)
    caller.reply({ kind: 'moved', workload, ...there })
  }

  #tellHomes(caller: Caller, node: NodeId): void {
    const homes = this.#parts.homes(node)
    if (homes.length > 0) caller.reply({ kind: 'homes', node, homes })
  }

  #tellStandbys(caller: Caller, workload: WorkloadId, names: readonly NodeId[]): void {
    const nodes = [...new Set(names)].flatMap((name) => {
      const known = this.#parts.address(name)
      return known === undefined || name === this.#self ? [] : [{ name, address: { host: known.host, port: known.port } }]
    })
    const told = nodes.slice(0, MAX_STANDBYS)
    for (const { name } of told) this.#tellHomes(caller, name)
    caller.reply({ kind: 'standbys', workload, nodes: told })
  }
}
