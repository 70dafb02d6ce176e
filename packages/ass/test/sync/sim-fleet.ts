import type { MemberState, RosterEntry } from '@dwcp/interface'
import { createWorld, exponential, type World, type WorldOptions } from '@dwcp/sim'
import type { Value } from '../../src/crdt/value.js'
import { Replica } from '../../src/replica/replica.js'
import { type Message, MessageCodec } from '../../src/sync/messages.js'
import { SyncCore } from '../../src/sync/sync-core.js'
import { SYNC_DEFAULTS, type SyncTuning } from '../../src/sync/tuning.js'
import { endorsementOf, type Machine, simHost } from './sim-host.js'

export const SEED: number = Number(process.env['DWCP_SEED'] ?? 1)
export const SPACE = { name: 'test' }
export const codec: MessageCodec = new MessageCodec('fleet')
export const newReplica = (node: string, now: () => number): Replica => new Replica({ node, fleet: 'fleet', now, needsEndorsement: true })

export function endorse(replica: Replica, signer: string): void {
  const message = replica.unendorsed()
  if (message !== undefined) replica.endorse(endorsementOf(signer, message))
}

/** The real core and the real replica on a simulated machine. */
export class Member {
  readonly id: string
  readonly machine: Machine
  readonly suspects: Set<string> = new Set()
  replica!: Replica
  core!: SyncCore
  disk: readonly Uint8Array[] = []
  pushesEverything = false
  neighbours: readonly string[] | undefined
  /** Changes or drops what this member sends. */
  tamper: ((bytes: Uint8Array, to: string) => Uint8Array | undefined) | undefined

  constructor(fleet: SimFleet, { id, region }: RosterEntry, tuning: SyncTuning) {
    this.id = id
    this.machine = fleet.world.add(id, (machine) => {
      this.replica = newReplica(id, fleet.now)
      for (const bytes of this.disk) this.replica.restore(bytes)
      const host = simHost(machine, {
        send: (to, bytes) => {
          const sent = this.tamper === undefined ? bytes : this.tamper(bytes, to)
          if (sent !== undefined) machine.send(to, sent)
        },
        save: (onSaved) => this.#save(onSaved),
        suspect: (peer) => this.suspects.add(peer),
        pushesEverything: () => this.pushesEverything,
        neighbours: () => this.neighbours,
      })
      this.core = new SyncCore(this.replica, host, { self: id, fleet: 'fleet', region, tuning })
      this.core.setMembers(fleet.roster)
      return { receive: (from, bytes) => this.core.receive(from, bytes) }
    })
  }

  get(key: string): Value | undefined {
    return this.replica.get(SPACE, key)
  }

  write(key: string, value: Value, onPublished?: () => void): void {
    this.replica.set(SPACE, key, value)
    this.publish(() => this.replica.seal(), onPublished)
  }

  publish(sign: () => unknown, onPublished?: () => void): void {
    endorse(this.replica, this.id)
    const release = this.core.stage(sign)
    this.#save(() => {
      release()
      onPublished?.()
    })
  }

  send(to: Member, message: Message): void {
    this.machine.send(to.id, codec.encode(message))
  }

  #save(onSaved: () => void): void {
    const snapshot = this.replica.snapshot()
    this.machine.after(5, () => {
      this.disk = snapshot
      onSaved()
    })
  }
}

export class SimFleet {
  readonly world: World<Uint8Array, never, Record<string, never>>
  readonly members: [Member, Member, Member, Member, ...Member[]]
  readonly now = (): number => 1.7e12 + Math.floor(this.world.nowMs)
  roster: readonly RosterEntry[]

  constructor(size: number, options: Partial<WorldOptions> = {}, tuning: Partial<SyncTuning> = {}) {
    this.world = createWorld({ seed: SEED, keptLines: 1, ...options, network: { delayMs: exponential(20, 10), ...options.network } })
    this.roster = Array.from({ length: size }, (_, at) => ({ id: `n${at}`, state: 'alive', region: at % 2 === 0 ? 'east' : 'west' }))
    this.members = this.roster.map((entry) => new Member(this, entry, { ...SYNC_DEFAULTS, ...tuning })) as SimFleet['members']
    this.run(500)
  }

  run(forMs: number): void {
    this.world.run({ forMs, events: Infinity })
  }

  /** Whether the condition comes true within this much simulated time. */
  reaches(condition: () => boolean, withinMs = 120_000): boolean {
    for (let passedMs = 0; passedMs < withinMs && !condition(); passedMs += 100) this.run(100)
    return condition()
  }

  converges(members: readonly Member[] = this.members, withinMs?: number): boolean {
    const idsOf = ({ replica }: Member): string =>
      replica
        .records()
        .map(({ id }) => id)
        .sort()
        .join()
    return this.reaches(() => {
      const first = idsOf(members[0] as Member)
      return members.every((member) => idsOf(member) === first)
    }, withinMs)
  }

  /** Gives each member its neighbours on three random rings, as membership does. */
  formRings(): void {
    for (let ring = 0; ring < 3; ring++) {
      const order = this.members.map((member) => ({ member, place: this.world.random.uint32() })).sort((a, b) => a.place - b.place)
      for (const [at, { member }] of order.entries()) {
        const adjacent = [at - 1, (at + 1) % order.length].map((index) => order.at(index)?.member.id ?? '')
        member.neighbours = [...new Set([...(member.neighbours ?? []), ...adjacent])]
      }
    }
    for (const { core } of this.members) core.setMembers(this.roster)
  }

  declare(member: Member, state: MemberState): void {
    this.roster = this.roster.map((entry) => (entry.id === member.id ? { ...entry, state } : entry))
    for (const { core, machine } of this.members) if (machine.isRunning) core.setMembers(this.roster)
  }
}
