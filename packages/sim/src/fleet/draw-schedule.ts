// Draws a schedule from a seed. Each uses only some kinds of faults, so that rare combinations are not drowned by the others.
import { Dice } from './dice.js'
import {
  backups,
  changes,
  elections,
  faultsWith,
  feeders,
  lasting,
  moves,
  neglect,
  operationsFor,
  operator,
  relapses,
  replication,
  rivals,
  SETTLE,
  STORM_MS,
  singles,
  storm,
  substitutes,
  successions,
  times,
} from './plan-steps.js'
import type { FleetOptions, Schedule, Step, WorkloadKind, WorkloadOptions } from './schedule.js'

export interface DrawOptions {
  /** @defaultValue the one whose turn it is */
  readonly plan?: string | undefined
  /** Whether some nodes run the last release. */
  readonly isMixed?: boolean
}

interface Plan {
  /** Set if the last release does not keep the rules that it checks. */
  readonly needsToday?: boolean
  /** How many seeds of each round get it. */
  readonly weight: number
  /** Set if its own steps start the workloads. */
  readonly startsItself?: boolean
  /** The steps that follow the start of the workloads. */
  readonly draw: (dice: Dice, starts: readonly Step[], fleet: FleetOptions) => readonly Step[]
  /** The kinds of its first workloads. */
  readonly kinds?: readonly WorkloadKind[]
  /** What it needs otherwise than it was drawn. */
  readonly fleet?: (dice: Dice) => Partial<FleetOptions>
  readonly workload?: (dice: Dice) => Partial<WorkloadOptions>
}

export const PLANS: Readonly<Record<string, Plan>> = {
  storm: { weight: 3, draw: (dice) => [...(dice.random.chance(0.7) ? [SETTLE] : []), ...storm(dice)] },
  singles: { weight: 3, needsToday: true, draw: singles, kinds: ['program'], workload: () => ({ pauseMs: 500 }) },
  lasting: { weight: 2, draw: (dice) => [SETTLE, ...lasting(dice), ...lasting(dice)] },
  // Two hosts fail for so long that the status must say so.
  outage: {
    weight: 1,
    draw(dice) {
      const name = (): string => dice.name(faultsWith(({ isDestructive }) => !isDestructive))
      return [
        SETTLE,
        dice.step(name(), { on: 'replica' }),
        dice.step(name(), { on: 'owner', afterMs: dice.ms(1, 2000) }),
        { ...SETTLE, afterMs: 70_000 },
      ]
    },
  },
  damage: {
    weight: 1,
    draw(dice) {
      const step = dice.step(dice.name(faultsWith(({ isDestructive }) => isDestructive)), { afterMs: dice.ms(100, 10_000) })
      const next = { ...step, do: dice.one('kill', 'power cut', 'move'), afterMs: dice.ms(10, 20_000), forMs: dice.ms(100, 5000) }
      return [SETTLE, step, next, { ...SETTLE, afterMs: 5000 }]
    },
  },
  runbook: {
    weight: 2,
    draw: (dice) => [SETTLE, dice.step(dice.name(operationsFor('healthy'))), SETTLE, ...storm(dice, STORM_MS / 3)],
  },
  operator: {
    weight: 2,
    needsToday: true,
    draw: operator,
    fleet: (dice) => ({ identities: dice.random.chance(0.7) }),
    workload: (dice) => (dice.random.chance(0.4) ? { replicas: 0 } : {}),
  },
  replication: {
    weight: 3,
    draw: replication,
    kinds: ['program'],
    fleet: (dice) => (dice.random.chance(0.3) ? { sleepAfterMs: 2000 } : {}),
    workload: (dice) => ({
      isDeclared: false,
      pauseMs: dice.one(300, 1000, 3000),
      durable: { takeOverMs: dice.one(600, 1000, 3000), whenFewer: dice.one('go on', 'go on', 'wait') },
    }),
  },
  successions: { weight: 2, draw: successions, fleet: () => ({ snapshotEntries: 1000 }), workload: () => ({ pauseMs: 6000 }) },
  elections: { weight: 3, draw: elections, fleet: (dice) => ({ snapshotEntries: dice.one(8, 32, 1000) }) },
  rivals: {
    weight: 1,
    needsToday: true,
    draw: rivals,
    kinds: ['program'],
    fleet: () => ({ nodes: 3 }),
    workload: (dice) => ({ replicas: dice.one(1, 2, 2), pauseMs: 500 }),
  },
  substitutes: { weight: 1, needsToday: true, draw: substitutes, kinds: ['program'], workload: () => ({ replicas: 1, pauseMs: 500 }) },
  // Several members survive, and their logs differ.
  survivors: {
    weight: 1,
    needsToday: true,
    draw: (dice) => [SETTLE, dice.step('recover after a cut'), dice.step('expect losses to stay')],
    fleet: (dice) => ({ nodes: dice.one(4, 5) }),
    workload: () => ({ pauseMs: 3000 }),
  },
  changes: {
    weight: 3,
    draw: changes,
    kinds: ['program', 'class'],
    workload: (dice) => (dice.random.chance(0.5) ? { isDeclared: false, durable: { whenFewer: 'wait' } } : {}),
  },
  relapses: { weight: 2, draw: relapses, kinds: ['program'], fleet: () => ({ sleepAfterMs: 2000 }), workload: () => ({ pauseMs: 6000 }) },
  backups: {
    weight: 2,
    needsToday: true,
    draw: backups,
    kinds: ['program'],
    fleet: () => ({ identities: false }),
    workload: (dice) => (dice.random.chance(0.5) ? { replicas: 0 } : {}),
  },
  times: {
    weight: 2,
    needsToday: true,
    draw: times,
    workload: (dice) => (dice.random.chance(0.4) ? { isDeclared: false, durable: { takeOverMs: dice.one(500, 1500, 6000) } } : {}),
  },
  // Nodes without identities are given their addresses with --peer, which wins over what a node announces.
  neglect: { weight: 1, needsToday: true, draw: (dice, _, fleet) => neglect(dice, fleet), fleet: () => ({ nodes: 3, identities: true }) },
  moves: {
    weight: 2,
    needsToday: true,
    startsItself: true,
    draw: (dice, _, fleet) => moves(dice, fleet),
    fleet: (dice) => ({ nodes: 3, identities: false, ...(dice.random.chance(0.5) && { members: 0 }) }),
  },
  feeders: {
    weight: 1,
    needsToday: true,
    startsItself: true,
    draw: feeders,
    // With a fan-out of 4, feeders feed further feeders.
    fleet: (dice) => ({
      nodes: 30,
      voters: 3,
      fanOut: dice.one(5, 5, 4),
      identities: false,
      flags: '--mode datacenter',
      snapshotEntries: dice.one(32, 1000),
      calmMs: dice.random.chance(0.1) ? 5000 : 0,
    }),
  },
}

export function drawSchedule(seed: number, { isMixed = false, plan }: DrawOptions = {}): Schedule {
  const dice = new Dice(seed)
  const plans = Object.entries(PLANS).filter(([, { needsToday }]) => !(isMixed && needsToday))
  // The plans take turns, so that any run of seeds has its share of each.
  const turns = plans.flatMap(([name, { weight }], order) =>
    Array.from({ length: weight }, (_, index) => ({ name, at: (index + order / plans.length) / weight })),
  )
  const drawn = turns.toSorted((one, other) => one.at - other.at)[seed % turns.length]?.name ?? ''
  const { draw, fleet: fleetOf, kinds = [], startsItself, workload: workloadOf } = PLANS[plan ?? drawn] ?? {}
  if (draw === undefined) throw new RangeError(`there is no plan "${plan}", but ${Object.keys(PLANS).join(', ')}`)
  const side = dice.one(0, 1)
  const nodes = dice.one(3, 3, 3, 3, 4, 5)
  const names = Array.from({ length: nodes }, (_, index) => `n${index}`)
  const released = isMixed ? names.filter((_, index) => index % 2 === side) : []
  const fleet: FleetOptions = {
    nodes,
    ...(isMixed && { released }),
    ...(dice.random.chance(0.3) && { identities: true }),
    ...(dice.random.chance(0.05) && { flags: '--mode auto' }),
    ...(dice.random.chance(0.3) && { segmentBytes: 8192 }),
    ...(dice.random.chance(0.4) && { sleepAfterMs: 2000 }),
    ...fleetOf?.(dice),
  }
  dice.workloads = kinds.length > 1 ? ['a', 'b'] : dice.one(['a'], ['a'], ['a', 'b'])
  const starts = dice.workloads.map((workload, index): Step => {
    // A class costs several times as much as the rest of a run.
    const kind: WorkloadKind =
      kinds[index] ?? dice.one('program', 'program', 'program', 'machine', 'machine', dice.one('class', 'class', 'sleeping objects'))
    const isDeclared = kind !== 'machine' && dice.random.chance(kind === 'program' ? 0.3 : 0.5)
    const requestBytes = kind === 'program' && dice.random.chance(0.5) && { requestBytes: 10_000 }
    const logBytes = kind === 'program' && !isDeclared && dice.random.chance(0.7) && { logBytes: requestBytes ? 1 << 16 : 1 << 10 }
    const as = {
      kind,
      replicas: dice.one(1, 1, 2),
      pauseMs: dice.one(300, 1000, 6000),
      ...(isDeclared && { isDeclared }),
      ...logBytes,
      ...requestBytes,
      ...workloadOf?.(dice),
    }
    return { do: 'start', workload, as, inBackground: true }
  })
  // A node goes back in the middle of the upgrade, with what today's code has stored.
  const back = isMixed && dice.random.chance(0.5) ? names.filter((name) => !released.includes(name)).slice(0, 1) : []
  const downgrades = back.flatMap((on) => [SETTLE, { do: 'downgrade a node', on }, SETTLE])
  const upgrades = dice.random.chance(0.5) ? [...released, ...back].flatMap((on) => [{ do: 'upgrade a node', on }, SETTLE]) : []
  return {
    about: `seed ${seed}, ${plan ?? drawn}`,
    fleet: { ...(dice.random.chance(0.5) && { snapshotEntries: dice.one(8, 32) }), ...fleet },
    steps: [SETTLE, ...(startsItself ? [] : starts), ...draw(dice, starts, fleet), ...downgrades, ...upgrades],
  }
}
