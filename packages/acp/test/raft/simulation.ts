import { checkLinearizable, createWorld, History, type KeyValueInput, type KeyValueOutput, keyValueModel, weather } from '@dwcp/sim'
import type { Entry } from '../../src/raft/entry.ts'
import { Client } from './client.ts'
import { Epochs } from './epochs.ts'
import { Invariants } from './invariants.ts'
import { Member } from './member.ts'
import type { MemberNode, OnDisk, Wire } from './member-types.ts'
import { inNext, refuseIn } from './next-epoch.ts'
import { Operator } from './operator.ts'
import { Software } from './software.ts'

const MEMBERS = ['m1', 'm2', 'm3', 'm4', 'm5', 'm6', 'm7']
const CLIENTS = ['c1', 'c2', 'c3']
const LIVE_MS = 30_000
const STEADY_MS = 3_000
/** In one of so many simulations, members are upgraded. */
const UPGRADED = 4
/** In one of so many simulations, reads use leases, and clocks are off by up to 1 %. */
const LEASED = 3

export interface Course {
  readonly answered: number
  readonly leaders: number
  readonly entries: number
  readonly epochs: number
}

/** Simulates a group with clients, faults and membership changes, all drawn from the seed. @throws if anything goes wrong. */
export function simulate(seed: number, events = 10_000, fanOut = 100): Course {
  const world = createWorld<Wire, Entry, OnDisk>({ seed, tickMs: 20, ...weather(seed) })
  const { random } = world
  const first = MEMBERS.slice(0, 1 + random.below(5))
  const members = new Map<string, Member>()
  const nodes = new Map<string, MemberNode>()
  const software = seed % UPGRADED === 0 ? new Software(world, nodes) : undefined
  const invariants = new Invariants({ incoming: first, outgoing: [], learners: [], learnersNext: [], leavesItself: false }, software)
  const isDoomed = random.chance(0.1)
  const operator = new Operator(world, members, nodes, software, invariants, isDoomed)
  // With a shorter timeout, two members campaign at once more often.
  const electionTimeoutMs = 100 * 6 ** random.unit()
  const options = {
    first,
    invariants,
    software,
    asked: new Set<string>(),
    isStruck: operator.isStriking,
    strike: operator.strike,
    keepEvery: random.chance(0.2) ? 1000 : 3 + random.below(50),
    raft: {
      electionTimeoutMs,
      heartbeatMs: electionTimeoutMs / (3 + random.below(8)),
      fanOut,
      appendBytes: 1 + random.below(1000),
      appendsInFlight: 1 + random.below(8),
      leaseDriftRatio: seed % LEASED === 0 ? 0.01 : undefined,
    },
  }
  const epochs = !software && random.chance(0.4) ? new Epochs(world, operator, options, isDoomed) : undefined
  for (const id of MEMBERS) {
    world.add(id, (node) => {
      nodes.set(id, node)
      if (epochs?.isOver(id)) return { receive: refuseIn(node) }
      const member = new Member(node, { ...options, sealed: (...end) => epochs?.sealed(...end) })
      members.set(id, member)
      return member
    })
    epochs?.add(id, () => {
      members.delete(id)
      nodes.get(id)?.crash(0)
    })
  }
  const history = new History<KeyValueInput, KeyValueOutput>(() => world.nowMs)
  const clients: Client[] = []
  const joins = (node: MemberNode): Client => {
    const client = new Client(node, epochs ? [...MEMBERS, ...MEMBERS.map(inNext)] : MEMBERS, history)
    clients.push(client)
    return client
  }
  for (const id of CLIENTS) world.add(id, joins, { isExposed: false })
  world.run({ events })
  // After the last fault, each client must get answers again, and each member the whole log.
  operator.rest()
  epochs?.operator.rest()
  world.calm()
  const before = clients.map(({ answered }) => answered)
  const { committedIndex } = invariants
  const isLive = (): boolean =>
    clients.every(({ answered }, index) => answered > (before[index] ?? 0) + 1) &&
    (epochs?.invariants ? epochs.operator : operator).isSettled(committedIndex)
  if (!world.run({ events: 1_000_000, forMs: LIVE_MS, until: isLive }) && !isDoomed)
    throw new Error(
      `seed ${seed}: no answers, or not all have the log, ${LIVE_MS} ms after all faults ended\n${operator.describe()}\n${epochs?.operator.describe() ?? ''}\n${world.trace()}`,
    )
  const latest = epochs?.invariants ?? invariants
  const { leaders } = latest
  world.run({ events: 2_000, forMs: STEADY_MS })
  // With shorter timeouts, a late heartbeat can depose a leader even without faults.
  if (electionTimeoutMs > 300 && !isDoomed && latest.leaders > leaders)
    throw new Error(`seed ${seed}: a leader is deposed though nothing goes wrong\n${world.trace()}`)
  const report = checkLinearizable(history.operations(), keyValueModel)
  if (!report.isLinearizable) throw new Error(`seed ${seed}: ${report.explanation}`)
  invariants.done(
    clients.flatMap(({ acknowledged }) => acknowledged),
    epochs?.invariants,
  )
  return {
    answered: clients.reduce((sum, { answered }) => sum + answered, 0),
    leaders: latest.leaders,
    entries: latest.entries,
    epochs: epochs?.invariants ? 2 : 1,
  }
}
