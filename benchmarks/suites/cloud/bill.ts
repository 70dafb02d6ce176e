import { type Order, type PoolsView, planPools } from '@dwcp/cloud'
import { type NodeSpec, type ObservedNode, type ObservedWorkload, type PoolSpec, plan, type StoredSpec } from '@dwcp/control'
import type { Measurement } from '../../harness/suite.js'

/** A recorded task. It runs for its recorded time from when it gets a place. */
export interface Job {
  readonly name: string
  readonly cpuMilli: number
  readonly memoryBytes: number
  readonly arrivesMs: number
  readonly lastsMs: number
}

const GIB = 2 ** 30
const HOUR_MS = 3_600_000
const USD_PER_CORE_HOUR = 0.04
const USD_PER_GIB_HOUR = 0.005
const BOOT_MS = 60_000
const WAIT_MS = 120_000
const IDLE_MS = 600_000
/** The machines of a large pool take turns by the second. With a prime number of seconds, each gets one. */
const STEP_MS = 11_000
/** The most frequent node of the recorded cluster with each of these numbers of cores, and its GiB. */
const SIZES = [
  [8, 32],
  [16, 120],
  [32, 256],
  [96, 384],
  [128, 768],
] as const

const priceOf = (cores: number, gibibytes: number): number => cores * USD_PER_CORE_HOUR + gibibytes * USD_PER_GIB_HOUR

const POOL: PoolSpec = {
  kind: 'pool',
  name: 'burst',
  provider: 'local',
  machines: SIZES.map(([cpu, gibibytes]) => ({ type: `${cpu}`, cpu, memory: `${gibibytes}GiB`, usdPerHour: priceOf(cpu, gibibytes) })),
  limits: { nodes: 100, usdPerHour: 1000 },
}

/** No fleet of a fixed size can be cheaper: it has exactly the cores and the memory of the peak, and wastes none of them in packing. */
export function perfectFleet(jobs: readonly Job[], untilMs: number): Measurement {
  const changes = jobs.flatMap((job) => [
    { atMs: job.arrivesMs, sign: 1, job },
    { atMs: job.arrivesMs + job.lastsMs, sign: -1, job },
  ])
  let cores = 0
  let gibibytes = 0
  let mostCores = 0
  let mostGibibytes = 0
  for (const { job, sign } of changes.sort((one, other) => one.atMs - other.atMs || one.sign - other.sign)) {
    cores += (sign * job.cpuMilli) / 1000
    gibibytes += (sign * job.memoryBytes) / GIB
    mostCores = Math.max(mostCores, cores)
    mostGibibytes = Math.max(mostGibibytes, gibibytes)
  }
  return { bill: (priceOf(mostCores, mostGibibytes) * untilMs) / HOUR_MS }
}

/** The cheapest fixed fleet of the two largest types in which, by best fit, no job waits longer than for a rented machine. */
export function fleetForPeak(jobs: readonly Job[], untilMs: number): Measurement {
  const common = SIZES[3]
  const largest = SIZES[4]
  const fleets = Array.from({ length: 400 }, (_, index) => {
    const sizes = [...Array.from({ length: index % 20 }, () => common), ...Array.from({ length: Math.floor(index / 20) }, () => largest)]
    return { sizes, bill: (sizes.reduce((sum, [cores, gibibytes]) => sum + priceOf(cores, gibibytes), 0) * untilMs) / HOUR_MS }
  })
  const found = fleets.sort((one, other) => one.bill - other.bill).find(({ sizes }) => placesAll(jobs, sizes))
  if (found === undefined) throw new Error('no fixed fleet places all jobs')
  return { bill: found.bill, machines: found.sizes.length }
}

function placesAll(jobs: readonly Job[], sizes: readonly (readonly [number, number])[]): boolean {
  const rooms = sizes.map(([cores, gibibytes]) => ({ cpuMilli: 1000 * cores, memoryBytes: gibibytes * GIB }))
  const coming = jobs.toSorted((one, other) => other.arrivesMs - one.arrivesMs)
  let running: readonly { job: Job; room: (typeof rooms)[number]; endsMs: number }[] = []
  let waiting: readonly Job[] = []
  while (coming.length + waiting.length > 0) {
    const nowMs = Math.min(coming.at(-1)?.arrivesMs ?? Number.POSITIVE_INFINITY, ...running.map(({ endsMs }) => endsMs))
    for (const { job, room } of running.filter(({ endsMs }) => endsMs <= nowMs)) {
      room.cpuMilli += job.cpuMilli
      room.memoryBytes += job.memoryBytes
    }
    running = running.filter(({ endsMs }) => endsMs > nowMs)
    if (coming.at(-1)?.arrivesMs === nowMs) waiting = [...waiting, ...coming.splice(-1)]
    if (waiting.some(({ arrivesMs }) => nowMs - arrivesMs > WAIT_MS)) return false
    waiting = waiting.filter((job) => {
      const fitting = rooms.filter(({ cpuMilli, memoryBytes }) => cpuMilli >= job.cpuMilli && memoryBytes >= job.memoryBytes)
      const [room] = fitting.sort((one, other) => one.cpuMilli - other.cpuMilli)
      if (room === undefined) return true
      room.cpuMilli -= job.cpuMilli
      room.memoryBytes -= job.memoryBytes
      running = [...running, { job, room, endsMs: nowMs + job.lastsMs }]
      return false
    })
  }
  return true
}

/** Runs both real planners with a pool's default `wait` and `idle`, from an empty fleet until all jobs are done and no machine is left. */
export function rentAsNeeded(jobs: readonly Job[]): Measurement {
  const coming = jobs.toSorted((one, other) => other.arrivesMs - one.arrivesMs)
  const present = new Map<string, { job: Job; stored: StoredSpec; endsMs: number }>()
  const workloads = new Map<string, ObservedWorkload>()
  const machines = new Map<string, { order: Order; spec: NodeSpec; node: ObservedNode; orderedMs: number }>()
  const destroyed = new Set<string>()
  const waits: number[] = []
  let loopSince: ReadonlyMap<string, number> | undefined
  let poolSince: ReadonlyMap<string, number> | undefined
  let bill = 0
  let moves = 0
  let rented = 0
  let nowMs = 0
  let quietSteps = 0
  while (coming.length + present.size + machines.size > 0) {
    const sizeBefore = coming.length + waits.length - present.size
    for (let job = coming.at(-1); job !== undefined && job.arrivesMs <= nowMs; job = coming.at(-1)) {
      const demand = { cpu: job.cpuMilli / 1000, memory: `${job.memoryBytes}B` }
      const stored = { spec: { kind: 'workload', name: job.name, program: 'p', durable: false, demand }, revision: 1 } as const
      present.set(job.name, { job, stored, endsMs: Number.POSITIVE_INFINITY })
      coming.pop()
    }
    for (const [name, { endsMs }] of present) if (endsMs <= nowMs) for (const map of [present, workloads]) map.delete(name)
    const rentals = [...machines.values()]
    const specs = [
      ...[POOL, ...rentals.map(({ spec }) => spec)].map((spec) => ({ spec, revision: 1 })),
      ...[...present.values()].map(({ stored }) => stored),
    ]
    const nodes = rentals.flatMap(({ node, order, orderedMs }) => (order.state !== 'ending' && nowMs >= orderedMs + BOOT_MS ? [node] : []))
    const observed = { nodes, workloads, mayChangeVoters: true }
    const made = plan(specs, observed, { memos: new Map(), busy: new Map(), since: loopSince ?? new Map() }, nowMs)
    for (const { action, node, subject } of made.actions) {
      const one = present.get(subject)
      if (one === undefined) throw new Error(`the loop acts on ${subject}, which is not declared`)
      workloads.set(subject, { node, epoch: 1, report: { condition: 'running', demand: one.job } })
      if (action === 'move') moves++
      else one.endsMs = nowMs + one.job.lastsMs
      if (action !== 'move') waits.push(nowMs - one.job.arrivesMs)
    }
    const listed = [...machines.keys()].flatMap((name) => (destroyed.has(name) ? [] : [{ id: name, name }]))
    const orders = new Map([...machines].map(([name, { order }]) => [name, order]))
    const calls = { listings: new Map([['local', { atMs: nowMs, machines: listed }]]), busy: new Set<string>(), destroyed }
    const view: Omit<PoolsView, 'newName'> = {
      specs,
      observed,
      memos: new Map(),
      orders,
      backoffs: new Map(),
      ...calls,
      since: poolSince ?? new Map(),
    }
    const pools = planPools({ ...view, newName: () => `m${rented++}` }, nowMs)
    for (const { action, name, node: spec, order } of pools.actions) {
      const capacity = { cpuMilli: 1000 * order.machine.cpu, memoryBytes: Number.parseInt(order.machine.memory, 10) * GIB }
      const node = { id: name, state: 'alive', isVoter: false, capacity, labels: order.labels, kinds: ['wasm'] } as const
      const { orderedMs = nowMs, spec: former = { kind: 'node', name } as const } = machines.get(name) ?? {}
      machines.set(name, { order, spec: spec ?? former, node, orderedMs })
      if (action === 'close') machines.delete(name)
      if (action !== 'destroy') continue
      if ([...workloads.values()].some((one) => one.node === name)) throw new Error(`${name} is destroyed with a workload on it`)
      destroyed.add(name)
      bill += (order.machine.usdPerHour * (nowMs - orderedMs)) / HOUR_MS
    }
    ;[loopSince, poolSince] = [made.since, pools.since]
    if (pools.obstacles.size > 0) throw new Error([...pools.obstacles.values()].join('; '))
    // Once each machine has had its turn and nothing has changed, nothing does until the next event.
    const hasChanged = made.actions.length + pools.actions.length > 0 || sizeBefore !== coming.length + waits.length - present.size
    const isSettled = present.size === workloads.size && [...machines.values()].every(({ order }) => order.state === 'joined')
    quietSteps = hasChanged || !isSettled ? 0 : quietSteps + 1
    const events = [coming.at(-1)?.arrivesMs ?? Number.POSITIVE_INFINITY, ...[...present.values()].map(({ endsMs }) => endsMs)]
    const nextMs =
      quietSteps < machines.size / 8 || !isSettled ? 0 : Math.min(...events, ...[...pools.since.values()].map((ms) => ms + IDLE_MS))
    nowMs += STEP_MS * Math.max(1, Math.ceil((nextMs - nowMs) / STEP_MS))
  }
  if (waits.length !== jobs.length) throw new Error(`${waits.length} of ${jobs.length} jobs have run`)
  const waitMs = waits.sort((one, other) => one - other)[Math.floor(0.99 * waits.length)] ?? 0
  return { bill, 'wait for a place, p99': waitMs / 1000, machines: rented, moves }
}
