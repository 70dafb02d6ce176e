import { createMemoryNetwork, type MemoryNetwork, type MemoryTransport } from '@dwcp/compliance'
import { isDwcpError, type LogPartition } from '@dwcp/interface'
import { onTestFinished } from 'vitest'
import { createMemoryWal, type Group, type GroupOptions, joinGroup, type MemoryWalDisk } from '../../src/internal.ts'
import { Journal } from './journal.ts'

export interface TestMember {
  readonly group: Group
  readonly journal: Journal
  readonly log: LogPartition
  readonly transport: MemoryTransport
  readonly disk: MemoryWalDisk
}

/** A group whose members run in this process, each with a {@link Journal}. Its election timeouts are short. */
export class TestGroup {
  readonly network: MemoryNetwork
  readonly members: Map<string, TestMember> = new Map()
  readonly #members: readonly string[]
  readonly #options: Partial<GroupOptions>

  constructor(members: readonly string[], options: Partial<GroupOptions> = {}, network: MemoryNetwork = createMemoryNetwork()) {
    this.network = network
    this.#members = members
    this.#options = { electionTimeoutMs: 100, heartbeatMs: 20, ...options }
    onTestFinished(async () => {
      for (const id of this.members.keys()) await this.leave(id)
    })
  }

  /** Starts a member, by default with what it had stored when it left. */
  async join(
    id: string,
    disk: MemoryWalDisk = this.members.get(id)?.disk ?? new Map(),
    options: Partial<GroupOptions> = {},
  ): Promise<TestMember> {
    const transport = this.network.transport(id)
    const group = await joinGroup({ members: this.#members, transport, storage: createMemoryWal(disk), ...this.#options, ...options })
    const journal = new Journal()
    const member = { group, journal, log: group.mount('journal', journal), transport, disk }
    this.members.set(id, member)
    return member
  }

  async leave(id: string): Promise<void> {
    const member = this.members.get(id)
    await member?.group.close()
    await member?.transport[Symbol.asyncDispose]()
  }

  member(id: string): TestMember {
    const member = this.members.get(id)
    if (!member) throw new RangeError(`there is no member "${id}"`)
    return member
  }

  /** Starts the next epoch. It tries again if the leader is deposed meanwhile. @returns the leader that did it. */
  async startNextEpoch(
    nextOf: (leader: string) => readonly string[] = () => this.#members,
    among?: readonly string[],
  ): Promise<TestMember> {
    for (;;) {
      const leader = await this.leader(among)
      try {
        await leader.group.startNextEpoch(nextOf(leader.group.id), { reason: 'the test wants it' })
        return leader
      } catch (error) {
        if (!isDwcpError(error) || !error.retryable) throw error
        // Without this pause nothing else could run.
        await new Promise((resolve) => setTimeout(resolve, 5))
      }
    }
  }

  /** Resolves with the leader once all these members agree on it. */
  async leader(among: readonly string[] = this.#members): Promise<TestMember> {
    // This runs until there is a leader or the test times out.
    for (;;) {
      const leaders = new Set(among.map((id) => this.member(id).group.status().leader))
      const [leader] = leaders
      if (leaders.size === 1 && leader !== undefined && among.includes(leader) && this.member(leader).group.status().role === 'leader')
        return this.member(leader)
      await new Promise((resolve) => setTimeout(resolve, 5))
    }
  }
}
