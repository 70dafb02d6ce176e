// Draws a schedule from a seed. Each uses only some kinds of faults, so that rare combinations are not drowned by the others.
import { SeededRandom } from '../seeded-random.js'
import { FAULTS } from './faults.js'
import { MOVE_PHASES } from './moves.js'
import { OPERATIONS } from './operations.js'
import type { FleetOptions, Schedule, Step, WorkloadKind, WorkloadOptions } from './schedule.js'

export interface DrawOptions {
  /** @defaultValue drawn, by the weights of the plans */
  readonly plan?: string | undefined
  /** Whether some nodes run the last release. */
  readonly isMixed?: boolean
}

const STORM_MS = 25_000
const SETTLE: Step = { do: 'settle' }

const faultsWith = (has: (fault: (typeof FAULTS)[string]) => boolean | undefined): readonly string[] =>
  Object.entries(FAULTS).flatMap(([name, fault]) => (has(fault) && !fault.isOfReplication ? [name] : []))
const operationsFor = (when: string): readonly string[] => Object.keys(OPERATIONS).filter((name) => OPERATIONS[name]?.when === when)

class Dice {
  readonly random: SeededRandom
  workloads: readonly string[] = []

  constructor(seed: number) {
    this.random = new SeededRandom(seed).stream('schedule')
  }

  one<const Items extends readonly [unknown, ...unknown[]]>(...items: Items): Items[number] {
    return items[this.random.below(items.length)]
  }

  name(names: readonly string[]): string {
    return this.random.pick(names) ?? ''
  }

  /** Short times are as likely as long ones on a logarithmic scale. */
  ms(least: number, most: number): number {
    return Math.round(least * (most / least) ** this.random.unit())
  }

  step(name: string, fields: Partial<Step> = {}): Step {
    const on = this.one('owner', 'owner', 'replica', 'leader', 'bystander')
    const to = this.one('owner', 'replica', 'leader', 'bystander')
    const strength = this.random.below(11) / 10
    return { do: name, on, to, workload: this.name(this.workloads), strength, ...fields }
  }
}

/** Overlapping faults and operations. Often the next one comes at once, so that it meets what the last one has set off. */
function storm(dice: Dice, lengthMs = STORM_MS): readonly Step[] {
  const all = [...faultsWith(({ isDestructive }) => !isDestructive), ...operationsFor('any time')]
  const kinds = [...all.filter(() => dice.random.chance(0.3)), 'kill', 'move']
  const gapMs = dice.one(2000, 4000, 6000)
  const steps: Step[] = []
  for (let atMs = 0; atMs < lengthMs; ) {
    const name = dice.name(kinds)
    const afterMs = dice.random.chance(0.4) ? dice.ms(1, 1000) : dice.random.below(gapMs)
    steps.push(dice.step(name, { afterMs, ...(name in FAULTS ? { forMs: dice.ms(100, 20_000) } : { inBackground: true }) }))
    atMs += afterMs
  }
  return [...steps, { ...SETTLE, afterMs: dice.ms(100, 15_000) }]
}

/** One host fails and stays so, while others stumble. The workloads must answer without it. */
function lasting(dice: Dice): readonly Step[] {
  const stumble = (): Step =>
    dice.step(dice.one('freeze', 'isolate'), {
      on: dice.one('replica', 'replica', 'bystander'),
      afterMs: dice.ms(50, 6000),
      forMs: dice.ms(300, 4000),
    })
  const stumbles = Array.from({ length: dice.one(0, 1, 2, 3) }, stumble)
  return [
    dice.step(dice.name(faultsWith(({ isSurvivable }) => isSurvivable))),
    ...stumbles,
    { do: 'expect answers', afterMs: 5000 },
    SETTLE,
  ]
}

/** Many faults in quick succession, at the pace of heartbeats and take-overs. */
function replication(dice: Dice): readonly Step[] {
  const kinds = ['kill', 'power cut', 'freeze', 'full disk', 'failed sync', 'old copies', 'cut one way', 'cut replication', 'cut group']
  const fault = (): Step => dice.step(dice.name(kinds), { afterMs: dice.one(5, 320, 1200, 3100), forMs: dice.ms(300, 6000) })
  return [SETTLE, ...(dice.random.chance(0.7) ? [dice.step('unreliable messages')] : []), ...Array.from({ length: 30 }, fault)]
}

/** Programs move to and fro, and most moves meet a fault in one of their phases. A program that is not durable may be lost by that. */
function moves(dice: Dice, { members, nodes }: FleetOptions): readonly Step[] {
  const kinds = ['cancel the move', 'cut', 'cut one way', 'isolate', 'freeze', 'full disk', 'kill', 'power cut', 'power cut in a sync']
  const node = (): string => `n${dice.random.below(nodes)}`
  const move = (workload: string): readonly Step[] => {
    const target = node()
    const [on, to] = dice.one(['owner', target], [target, 'owner'], [target, 'owner'], [node(), 'bystander'])
    const fault = { do: dice.name(kinds), on, to, workload, strength: dice.one(0, 0, 0.2), forMs: dice.ms(100, 40_000) }
    return [
      {
        do: 'begin a move',
        workload,
        on: 'owner',
        to: target,
        phase: dice.one(...MOVE_PHASES, 'transferring'),
        afterMs: dice.ms(10, 6000),
      },
      ...Array.from({ length: dice.one(0, 1, 1, 1, 2) }, (_, index) => ({
        ...fault,
        ...(index > 0 && { do: dice.name(kinds), on: to, to: on }),
        afterMs: dice.one(0, dice.ms(1, 30)),
      })),
    ]
  }
  return ['a', 'b', 'c'].flatMap((workload): readonly Step[] => [
    { do: 'start', workload, as: { kind: 'program', isDurable: members === 0 && dice.random.chance(0.3), replicas: 0, pauseMs: 600 } },
    SETTLE,
    ...(dice.random.chance(0.5) ? [{ do: 'unreliable messages', strength: dice.one(0.5, 1) }] : []),
    ...Array.from({ length: 4 }, () => move(workload)).flat(),
    { ...SETTLE, afterMs: dice.ms(100, 40_000) },
  ])
}

/** A clumsy operator has a bad day. The fleet is healthy again between any two of its events. */
function operator(dice: Dice, starts: readonly Step[]): readonly Step[] {
  const step = (name: string, fields: Partial<Step> = {}): Step =>
    dice.step(name, { isClumsy: true, ...(dice.random.chance(0.3) && { on: 'first' }), ...fields })
  const loss = (name: string) => (): readonly Step[] => [
    step('backup'),
    step(name),
    step('expect losses to stay'),
    SETTLE,
    step('expect lost hosts to stop'),
    step('expect answers from the newest host'),
  ]
  const events = [
    loss('replace'),
    loss('recover'),
    loss('recover after a cut'),
    () => [step('backup'), step('wipe'), step('expect losses to stay')],
    () => [step('mistype'), step(dice.name(['restore', 'add a member', 'remove a member', ...operationsFor('any time')]))],
    () => [step('expect a true drain')],
    () => [
      step('power cut', { on: 'replica' }),
      step('follow advice', { afterMs: 10_000 }),
      // A workload without a replica may have been on that host, and could not answer.
      ...(starts.some(({ as }) => as?.replicas === 0) ? [] : [step('expect a true drain', { on: 'owner' })]),
    ],
    () => [step('expect backups beside a silent place')],
  ] as const
  return Array.from({ length: 3 }, () => [SETTLE, ...dice.one(...events)()]).flat()
}

interface Plan {
  /** Set if the last release does not keep the rules that it checks. */
  readonly needsToday?: boolean
  /** With 0 it is drawn only by its name. */
  readonly weight: number
  /** Set if its own steps start the workloads. */
  readonly startsItself?: boolean
  /** The steps that follow the start of the workloads. */
  readonly draw: (dice: Dice, starts: readonly Step[], fleet: FleetOptions) => readonly Step[]
  /** What it needs otherwise than it was drawn. */
  readonly fleet?: (dice: Dice) => Partial<FleetOptions>
  readonly workload?: (dice: Dice) => Partial<WorkloadOptions>
}

export const PLANS: Readonly<Record<string, Plan>> = {
  storm: { weight: 8, draw: (dice) => [...(dice.random.chance(0.7) ? [SETTLE] : []), ...storm(dice)] },
  lasting: { weight: 6, draw: (dice) => [SETTLE, ...lasting(dice), ...lasting(dice)] },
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
    weight: 4,
    draw: (dice) => [SETTLE, dice.step(dice.name(operationsFor('healthy'))), SETTLE, ...storm(dice, STORM_MS / 3)],
  },
  operator: {
    weight: 4,
    needsToday: true,
    draw: operator,
    fleet: (dice) => ({ identities: dice.random.chance(0.7) }),
    workload: (dice) => (dice.random.chance(0.4) ? { replicas: 0 } : {}),
  },
  replication: {
    weight: 4,
    draw: replication,
    fleet: (dice) => (dice.random.chance(0.3) ? { sleepAfterMs: 2000 } : {}),
    workload: (dice) => ({
      isDeclared: false,
      durable: { takeOverMs: dice.one(600, 1000, 3000), whenFewer: dice.one('go on', 'go on', 'wait') },
    }),
  },
  moves: {
    weight: 0,
    startsItself: true,
    draw: (dice, _, fleet) => moves(dice, fleet),
    fleet: (dice) => ({ nodes: 3, identities: false, ...(dice.random.chance(0.7) && { members: 0 }) }),
  },
}

export function drawSchedule(seed: number, { isMixed = false, plan }: DrawOptions = {}): Schedule {
  const dice = new Dice(seed)
  const plans = Object.entries(PLANS).filter(([, { needsToday }]) => !(isMixed && needsToday))
  const drawn = dice.name(plans.flatMap(([name, { weight }]) => Array.from({ length: weight }, () => name)))
  const { draw, fleet: fleetOf, startsItself, workload: workloadOf } = PLANS[plan ?? drawn] ?? {}
  if (draw === undefined) throw new RangeError(`there is no plan "${plan}", but ${Object.keys(PLANS).join(', ')}`)
  const nodes = dice.one(3, 3, 3, 3, 4, 5)
  const names = Array.from({ length: nodes }, (_, index) => `n${index}`)
  const released = isMixed ? names.filter((_, index) => index % 2 === seed % 2) : []
  const fleet: FleetOptions = {
    nodes,
    ...(isMixed && { released }),
    ...(dice.random.chance(0.3) && { identities: true }),
    ...(dice.random.chance(0.05) && { flags: '--mode auto' }),
    ...(dice.random.chance(0.3) && { segmentBytes: 8192 }),
    ...(dice.random.chance(0.4) && { sleepAfterMs: 2000 }),
    ...fleetOf?.(dice),
  }
  dice.workloads = dice.one(['a'], ['a'], ['a', 'b'])
  const starts = dice.workloads.map((workload): Step => {
    // A class costs several times as much as the rest of a run.
    const kind: WorkloadKind = dice.one(
      'program',
      'program',
      'program',
      'machine',
      'machine',
      dice.one('class', 'class', 'sleeping objects'),
    )
    const isDeclared = kind !== 'machine' && dice.random.chance(0.5)
    const logBytes = kind === 'program' && !isDeclared && dice.random.chance(0.5) && { logBytes: 1 << 16 }
    const requestBytes = kind === 'program' && dice.random.chance(0.5) && { requestBytes: 10_000 }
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
  const upgrades = dice.random.chance(0.5) ? released.flatMap((on) => [{ do: 'upgrade a node', on }, SETTLE]) : []
  return {
    about: `seed ${seed}, ${plan ?? drawn}`,
    fleet,
    steps: [SETTLE, ...(startsItself ? [] : starts), ...draw(dice, starts, fleet), ...upgrades],
  }
}
