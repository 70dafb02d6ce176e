import type { World } from '@dwcp/sim'
import type { ConfigurationChange } from '../../src/raft/changes.ts'
import { isJoint, membersOf, stateOf } from '../../src/raft/configuration.ts'
import type { Entry } from '../../src/raft/entry.ts'
import { votersOf } from '../../src/raft/quorum.ts'
import type { Raft } from '../../src/raft/raft.ts'
import type { HardState } from '../../src/raft/ready-builder.ts'
import type { Member } from './member.ts'
import type { MemberNode, OnDisk, Wire } from './member-types.ts'
import { inNext } from './next-epoch.ts'
import type { Software } from './software.ts'

export interface DiskWitness {
  /** @param isWhole - Whether everything on the disk was lost, and not only a part. */
  lost(id: string, isWhole: boolean): void
}

/** Changes members, transfers leadership and crashes leaders, at the worst moments. */
export class Operator {
  readonly #world: World<Wire, Entry, OnDisk>
  readonly #members: ReadonlyMap<string, Member>
  readonly #nodes: ReadonlyMap<string, MemberNode>
  readonly #software: Software | undefined
  readonly #disks: DiskWitness
  readonly #everyMs: number
  readonly #isDoomed: boolean
  /** The hard states of members whose log was damaged. The next one on their disk has a recovery number. */
  readonly #damaged = new Map<string, HardState | undefined>()
  #isResting = false
  /** The operator of the other epoch, whose members use the same disks. */
  other: Operator | undefined

  /** @param isDoomed - Whether a majority may lose its disks. Then the group need not recover, but must still lose nothing. */
  constructor(
    world: World<Wire, Entry, OnDisk>,
    members: ReadonlyMap<string, Member>,
    nodes: ReadonlyMap<string, MemberNode>,
    software: Software | undefined,
    disks: DiskWitness,
    isDoomed: boolean,
  ) {
    this.#world = world
    this.#members = members
    this.#nodes = nodes
    this.#software = software
    this.#disks = disks
    this.#isDoomed = isDoomed
    this.#everyMs = 100 * 20 ** world.random.unit()
    this.#wait()
  }

  /** Whether to crash a member that has just voted. */
  readonly isStriking = (): boolean => !this.#isResting && this.#world.random.chance(0.1)

  /** Crashes a member, which restarts at once, with its disk or with an empty one. */
  readonly strike = (id: string): void => {
    if (this.#world.random.chance(0.5)) this.#loseDisk(id, 5)
    this.#nodes.get(id)?.crash(5)
  }

  rest(): void {
    this.#isResting = true
    this.#software?.rest()
  }

  /** Whether a voter leads, no membership change is in progress, and all members have committed up to `index`. */
  isSettled(index: number): boolean {
    const leader = this.#leaders().at(-1)
    if (!leader || isJoint(leader.configuration) || !leader.configuration.voters.incoming.has(leader.id)) return false
    return membersOf(leader.configuration).every((id) => (this.#members.get(id)?.raft.commitIndex ?? 0) >= index)
  }

  /** The state of each member, one in a line. */
  describe(): string {
    const lines = [...this.#members.values()].map(
      ({ raft }) =>
        `${raft.id}: ${raft.role} in term ${raft.term}, log to ${raft.lastIndex} of term ${raft.termAt(raft.lastIndex)}, committed to ${raft.commitIndex}, ${JSON.stringify(stateOf(raft.configuration))}`,
    )
    return lines.join('\n')
  }

  /** All members that believe they lead, by term. Some may not know yet that they were deposed. */
  #leaders(): readonly Raft[] {
    const rafts = [...this.#members].filter(([id]) => this.#nodes.get(id)?.isRunning).map(([, { raft }]) => raft)
    return rafts.filter(({ role }) => role === 'leader').sort((one, other) => one.term - other.term)
  }

  #wait(): void {
    this.#world.after(this.#world.random.unit() * this.#everyMs * 2, () => {
      if (this.#isResting) return
      this.#act()
      this.#wait()
    })
  }

  #act(): void {
    const { random } = this.#world
    const leader = random.pick(this.#leaders())
    const member = leader && this.#members.get(leader.id)
    if (!leader || !member) return
    const ids = [...this.#members.keys()]
    if (random.chance(0.1)) return this.#loseDisk(random.pick(ids) ?? '', random.unit() ** 3 * 3000)
    const luck = random.unit()
    if (luck < 0.1) leader.transferLeadership(random.pick(ids) ?? '')
    else if (luck < 0.2) this.#nodes.get(leader.id)?.crash(random.unit() ** 3 * 500)
    else if (luck < 0.3) for (const node of this.#nodes.values()) node.crash(random.unit() ** 3 * 300)
    else if (luck < 0.4) this.#pause(leader.id)
    else if (luck < 0.6) this.#isolate(leader, ids)
    else if (luck < 0.75 && this.other && !this.isNext) this.#seal(leader)
    else this.#reconfigure(leader, ids)
    // The member may have crashed and been replaced.
    if (this.#members.get(leader.id) === member && this.#nodes.get(leader.id)?.isRunning) member.work()
  }

  /** Pauses a leader. When it continues, it still believes that it leads. */
  #pause(id: string): void {
    this.#nodes.get(id)?.pause()
    this.#world.after(this.#world.random.unit() * 3000, () => this.#nodes.get(id)?.resume())
  }

  /** Destroys or damages a disk. The first member is spared, because a group that began with it alone could begin again. */
  #loseDisk(id: string, forMs: number): void {
    const { random } = this.#world
    const node = this.#nodes.get(id)
    const [first] = this.#nodes.keys()
    if (!node || id === first) return
    const { other } = this
    const twin = this.isNext ? id.slice(0, -1) : inNext(id)
    const isDispensable = this.#isDispensable(id) && (!other || (other.#isDispensable(twin) && !this.#isTurning))
    if (!this.#isDoomed && !isDispensable) return
    const isWhole = random.chance(0.7)
    this.#damage(id, isWhole, forMs)
    if (isWhole && other) other.#damage(twin, isWhole, forMs)
  }

  #damage(id: string, isWhole: boolean, forMs: number): void {
    const node = this.#nodes.get(id)
    if (!node) return
    node.crash(forMs)
    this.#disks.lost(id, isWhole)
    if (isWhole) return node.disk.replace()
    this.#damaged.set(id, node.disk.value('hardState'))
    node.disk.corrupt()
  }

  /** Whether one epoch has ended while the next has not begun for all. A member that loses its disk now has no vote in either. */
  get #isTurning(): boolean {
    const both = this.other ? [this, this.other] : [this]
    const hasBegun = both.some(
      (one) => one.isNext && one.#leaders().some(({ configuration }) => votersOf(configuration.voters).every((id) => one.#canVote(id))),
    )
    return !hasBegun && both.some((one) => [...one.#members.values()].some(({ raft }) => raft.isSealed))
  }

  get isNext(): boolean {
    return [...this.#nodes.keys()].every((id) => id.endsWith("'"))
  }

  /** Whether a majority can vote without this member, in every configuration that any member knows. */
  #isDispensable(id: string): boolean {
    const canVote = (member: string): boolean => member !== id && this.#canVote(member)
    return [...this.#members.values()].every(({ raft }) => {
      // During a change the member with the longest log may be no voter, and a crash may bring back the previous voters.
      if (raft.configurationIndex > raft.commitIndex) return false
      const { incoming, outgoing } = raft.configuration.voters
      return [incoming, outgoing].every((half) => half.size === 0 || [...half].filter(canVote).length > half.size / 2)
    })
  }

  /** Ends the epoch. The next voters are any members that can vote now, including learners. */
  #seal(leader: Raft): void {
    const { random } = this.#world
    const able = membersOf(leader.configuration).filter((id) => this.#canVote(id) && !leader.newcomers.includes(id))
    const incoming = able.filter(() => random.chance(0.6))
    if (incoming.length === 0 || !votersOf(leader.configuration.voters).every((id) => this.#canVote(id))) return
    leader.seal({ incoming, outgoing: [], learners: [], learnersNext: [], leavesItself: false }, 'the operator wants it')
  }

  #canVote(id: string): boolean {
    const hardState = this.#nodes.get(id)?.disk.value('hardState')
    return hardState !== undefined && hardState.recoveryNumber === undefined && hardState !== this.#damaged.get(id)
  }

  /** Cuts a leader off from most members, and lets it propose many entries. */
  #isolate(leader: Raft, ids: readonly string[]): void {
    const { network, random } = this.#world
    const deaf = ids.filter((id) => id !== leader.id && random.chance(0.8))
    for (const id of deaf) network.cut(leader.id, id)
    for (const id of deaf) network.cut(id, leader.id)
    const noise = JSON.stringify({ kind: 'put', key: 'noise', value: this.#world.events, version: 1 })
    leader.propose(...Array.from({ length: random.below(20) }, () => new TextEncoder().encode(noise)))
    this.#world.after(random.unit() * 1500, () => {
      for (const id of deaf) network.heal(leader.id, id)
      for (const id of deaf) network.heal(id, leader.id)
    })
  }

  #reconfigure(leader: Raft, ids: readonly string[]): void {
    const { random } = this.#world
    // Otherwise a member could be removed that is needed by others which have lost their disks.
    if (!votersOf(leader.configuration.voters).every((id) => this.#canVote(id))) return
    const changes = Array.from({ length: 1 + random.below(4) }, (): ConfigurationChange => {
      const kind = random.pick(['add', 'add', 'remove', 'add-learner'] as const) ?? 'add'
      const member = random.pick(ids) ?? ''
      // A new voter that cannot vote yet would only make the majority larger.
      const isReady = membersOf(leader.configuration).includes(member) && !leader.newcomers.includes(member) && this.#canVote(member)
      return { kind: kind === 'add' && !isReady ? 'add-learner' : kind, member }
    })
    try {
      // New members must support the group's command version, as operators are told.
      for (const { kind, member } of changes) if (kind !== 'remove') this.#software?.install(member, this.#software.proposed)
      leader.reconfigure(changes)
      // Sometimes few members learn of the change, or only the leader.
      if (random.chance(0.2)) this.#isolate(leader, ids)
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'ERR_ACP_LAST_VOTER')) throw error
    }
  }
}
