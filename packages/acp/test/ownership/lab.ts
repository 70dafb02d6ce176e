import { createMemoryNetwork, type MemoryNetwork, type MemoryTransport } from '@dwcp/compliance'
import type { Clock, NodeId } from '@dwcp/interface'
import { joinGroup } from '../../src/group/epochs/join-group.ts'
import type { Group } from '../../src/group/group.ts'
import { type GroupOwnership, type GroupOwnershipOptions, ownershipOf } from '../../src/ownership/group-ownership.ts'
import { createMemoryWal, type MemoryWalDisk } from '../../src/wal/memory-wal.ts'

interface Place {
  readonly group: Group
  readonly ownership: GroupOwnership
  readonly transport: MemoryTransport
}

export const MEMBERS: readonly NodeId[] = ['a', 'b', 'c']

/** A group of three members, or of four with PBFT, over a network in memory, each with its own disk. */
export class GroupLab {
  readonly network: MemoryNetwork
  readonly #options: GroupOwnershipOptions
  readonly #disks = new Map<NodeId, MemoryWalDisk>()
  readonly #places = new Map<NodeId, Place>()
  readonly #protocol: 'raft' | 'pbft'

  private constructor(options: GroupOwnershipOptions, protocol: 'raft' | 'pbft') {
    this.#protocol = protocol
    this.#options = options
    this.network = createMemoryNetwork(this.#clock)
  }

  static async open(options: GroupOwnershipOptions = {}, protocol: 'raft' | 'pbft' = 'raft'): Promise<GroupLab> {
    const lab = new GroupLab(options, protocol)
    for (const id of lab.#members) await lab.start(id)
    return lab
  }

  get #members(): readonly NodeId[] {
    return this.#protocol === 'pbft' ? [...MEMBERS, 'd'] : MEMBERS
  }

  get #clock(): { readonly clock?: Clock } {
    return this.#options.clock === undefined ? {} : { clock: this.#options.clock }
  }

  place(id: NodeId): Place {
    const place = this.#places.get(id)
    if (place === undefined) throw new RangeError(`no member "${id}" is up`)
    return place
  }

  isUp(id: NodeId): boolean {
    return this.#places.has(id)
  }

  async start(id: NodeId): Promise<void> {
    const transport = this.network.transport(id)
    const disk = this.#disks.get(id) ?? new Map()
    this.#disks.set(id, disk)
    const group = await joinGroup({
      members: this.#members,
      protocol: this.#protocol,
      transport,
      storage: createMemoryWal(disk),
      electionTimeoutMs: 100,
      heartbeatMs: 20,
      ...this.#clock,
    })
    this.#places.set(id, { group, ownership: ownershipOf(group, id, this.#options), transport })
  }

  async stop(id: NodeId): Promise<void> {
    const place = this.#places.get(id)
    this.#places.delete(id)
    await place?.group.close()
    await place?.transport.close()
  }

  async close(): Promise<void> {
    for (const id of this.#members) await this.stop(id)
  }
}
