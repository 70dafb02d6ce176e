// The steps of each plan.
import type { Dice } from './dice.js'
import { FAULTS } from './faults.js'
import { MOVE_PHASES } from './moves.js'
import { OPERATIONS } from './operations.js'
import { EVENTS, type FleetOptions, type Step } from './schedule.js'
import { TIME_CHECKS } from './times.js'

export const STORM_MS = 25_000
export const SETTLE: Step = { do: 'settle' }
const POWER_CUTS = ['power cut', 'power cut on two hosts', 'blackout']

export const faultsWith = (has: (fault: (typeof FAULTS)[string]) => boolean | undefined): readonly string[] =>
  Object.entries(FAULTS).flatMap(([name, fault]) => (has(fault) && !fault.isOfReplication ? [name] : []))
export const operationsFor = (when: string): readonly string[] => Object.keys(OPERATIONS).filter((name) => OPERATIONS[name]?.when === when)

/** Overlapping faults and operations. Often the next one comes at once, so that it meets what the last one has set off. */
export function storm(dice: Dice, lengthMs: number = STORM_MS): readonly Step[] {
  const all = [...faultsWith(({ isDestructive }) => !isDestructive), ...operationsFor('any time')]
  const kinds = [...all.filter(() => dice.random.chance(0.3)), 'kill', 'move']
  const gapMs = dice.one(2000, 4000, 6000)
  const steps: Step[] = []
  for (let atMs = 0; atMs < lengthMs;) {
    const name = dice.name(kinds)
    const afterMs = dice.random.chance(0.4) ? dice.ms(1, 1000) : dice.random.below(gapMs)
    const fields = name in FAULTS ? { forMs: dice.ms(100, 20_000) } : { inBackground: true }
    steps.push(name in FAULTS && dice.random.chance(0.3) ? dice.ambush(name, EVENTS, fields) : dice.step(name, { afterMs, ...fields }))
    atMs += afterMs
  }
  return [...steps, { ...SETTLE, afterMs: dice.ms(100, 15_000) }]
}

/** One host fails and stays so, while others stumble. The workloads must answer without it. */
export function lasting(dice: Dice): readonly Step[] {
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

/** One short fault after the other, each on a keeper of a healthy fleet, so that no second fault hides what the first one does. */
export function singles(dice: Dice): readonly Step[] {
  const kinds = Object.keys(FAULTS).filter((name) => !FAULTS[name]?.isDestructive)
  const pairs = kinds.flatMap((name) => [dice.step(name, { on: 'owner', to: 'replica' }), dice.step(name, { on: 'replica', to: 'owner' })])
  const chosen = pairs.filter(() => dice.random.chance(0.3)).map((step) => ({ step, at: dice.random.unit() }))
  return chosen
    .toSorted((one, other) => one.at - other.at)
    .flatMap(({ step }) => [SETTLE, { ...step, forMs: dice.ms(700, 1500) }, { do: 'end the faults', afterMs: 1500 }])
}

/** Many faults in quick succession, at the pace of heartbeats and take-overs. */
export function replication(dice: Dice): readonly Step[] {
  const kinds = [
    'kill',
    'freeze',
    'full disk',
    'failed sync',
    'slow disk',
    'hung syncs',
    'no new files',
    'old copies',
    'cut one way',
    'cut replication',
    'cut group',
    'mute',
  ]
  const fault = (): Step => {
    const forMs = dice.ms(300, 6000)
    const afterMs = dice.one(5, 320, 1200, 3100)
    if (dice.random.chance(0.1)) return dice.step('move', { afterMs, inBackground: true })
    if (dice.random.chance(0.1)) return dice.step(dice.one('late messages', 'isolate in the group'), { afterMs, forMs: 3 * forMs })
    return dice.random.chance(0.15)
      ? dice.ambush(dice.name(POWER_CUTS), EVENTS, { forMs })
      : dice.step(dice.name(kinds), { afterMs, forMs })
  }
  return [SETTLE, ...(dice.random.chance(0.7) ? [dice.step('unreliable messages')] : []), ...Array.from({ length: 30 }, fault)]
}

/** The group loses one leader after the other while its store is in use, so that logs differ and votes meet. */
export function elections(dice: Dice): readonly Step[] {
  const kinds = ['isolate in the group', 'isolate in the group', 'kill', 'freeze', 'late messages', 'power cut']
  const others = ['cut group', 'slow disk', 'lost disk', 'kill', 'power cut on two hosts']
  const round = (): readonly Step[] => [
    dice.step(dice.name(kinds), { on: 'leader', afterMs: dice.ms(500, 4000), forMs: dice.ms(1000, 5000) }),
    ...(dice.random.chance(0.5) ? [dice.step(dice.name(others), { on: 'bystander', forMs: dice.ms(50, 3000) })] : []),
    ...(dice.random.chance(0.7) ? [dice.ambush(dice.name(kinds), ['vote'], { afterMs: dice.ms(1, 100), forMs: dice.ms(50, 5000) })] : []),
  ]
  const noise = dice.random.chance(0.5) ? [dice.step('unreliable messages')] : []
  return [SETTLE, dice.step('busy store'), ...noise, ...Array.from({ length: 12 }, round).flat()]
}

/** Each leader is cut off with entries that only it has, just as the one before it comes back. So each majority has logs that differ. */
export function successions(dice: Dice): readonly Step[] {
  const cut = { do: 'isolate in the group', on: 'leader' }
  const burst = { do: 'write a burst', on: 'leader', strength: dice.one(0.5, 1) }
  const reign = (): readonly Step[] => [
    ...(dice.random.chance(0.4) ? [{ do: 'slow disk', strength: 0.2 }] : []),
    ...dice.one([cut, burst], [cut, burst], [cut], [burst, { ...cut, upon: 'append' }]),
    { do: 'end the faults', upon: 'vote', afterMs: dice.ms(2, 200) },
  ]
  return [SETTLE, ...Array.from({ length: 16 }, reign).flat()]
}

/** The copies of a program come to differ, and then their hosts restart together, so that no process knows which copy is the right one. */
export function rivals(dice: Dice): readonly Step[] {
  const outrun = (): readonly Step[] => [
    { do: 'isolate', on: 'owner' },
    { do: 'call in a burst', on: 'owner', strength: dice.one(0.7, 1) },
    { do: 'expect answers' },
  ]
  const goBack = (): readonly Step[] => [{ do: 'old copies', on: dice.one('owner', 'owner', 'replica') }]
  const round = (differ: () => readonly Step[]): readonly Step[] => [
    ...differ(),
    // A client that has had a later answer would show which copy is old.
    { do: 'idle clients', strength: dice.one(0, 1, 1), afterMs: dice.ms(500, 3000) },
    { do: 'end the faults', afterMs: 100 },
    { do: 'idle clients', strength: dice.one(0, 1, 1) },
    { do: dice.one('blackout', 'blackout', 'power cut on two hosts'), on: 'owner', to: 'replica', forMs: dice.ms(50, 1000) },
    { ...SETTLE, afterMs: 8000 },
  ]
  return [SETTLE, ...round(outrun), ...round(outrun), ...round(goBack)]
}

/** One replica after the other is lost, and a second fault meets the change of keepers. When that is over, the workload must answer. */
export function substitutes(dice: Dice): readonly Step[] {
  const loss = (): Step => ({ do: dice.one('kill', 'power cut', 'cut replication'), on: 'replica', to: 'owner' })
  const second = (): Step =>
    dice.one<readonly [Step, Step]>(
      { do: dice.one('kill', 'kill', 'power cut', 'freeze'), upon: 'new keeper', on: 'actor', forMs: dice.ms(500, 5000) },
      { do: 'isolate in the group', on: 'owner', afterMs: dice.one(0, 0, dice.ms(1, 1000)), forMs: dice.ms(8000, 25_000) },
    )
  const round = (fault: Step): readonly Step[] => [loss(), fault, { do: 'expect answers', afterMs: fault.forMs ?? 0 }, SETTLE]
  return [SETTLE, ...Array.from({ length: 4 }, () => round(second())).flat()]
}

/** Each operation meets a fault at one of the moments at which it stores something. */
export function changes(dice: Dice): readonly Step[] {
  const kinds = ['kill', 'cut replication', 'cut', 'full disk', 'no new files', 'slow disk', ...POWER_CUTS]
  const round = (): readonly Step[] => [
    dice.step(dice.one('move', 'move', 'upgrade', 'upgrade', 'restore the last backup', 'stop and start', 'backup'), {
      to: 'replica',
      afterMs: 1000,
      inBackground: true,
    }),
    dice.ambush(dice.name(kinds), ['checkpoint', 'checkpoint', 'order'], {
      on: dice.one('owner', 'replica', 'replica'),
      forMs: dice.ms(300, 5000),
    }),
    { ...SETTLE, afterMs: dice.ms(1000, 5000) },
  ]
  return [SETTLE, { do: 'backup' }, ...Array.from({ length: 7 }, round).flat()]
}

/** Hosts fail again while they recover, and no call hides what that has left behind. */
export function relapses(dice: Dice): readonly Step[] {
  const crash = (fields: Partial<Step> = {}): Step =>
    dice.step(dice.name(['kill', ...POWER_CUTS]), { on: 'owner', to: 'replica', forMs: dice.ms(50, 1000), ...fields })
  const round = (): readonly Step[] => [
    { do: 'idle clients', strength: 1, upon: 'answer' },
    crash(),
    ...Array.from({ length: dice.one(1, 1, 2) }, () => crash({ upon: 'order', on: 'actor', afterMs: dice.ms(100, 1500) })),
    dice.step(dice.one('backup', 'move', 'stop and start', 'drain'), { afterMs: 5000 }),
    { ...SETTLE, afterMs: 1000 },
  ]
  return [SETTLE, ...round(), ...round(), ...round()]
}

/** Backups are taken during faults, and the last one that has succeeded must have all that was answered before it. */
export function backups(dice: Dice): readonly Step[] {
  const short = (): Step =>
    dice.step(dice.one('full disk', 'no new files', 'no new files', 'failed sync', 'slow disk', 'cut', 'kill'), {
      on: 'owner',
      afterMs: 2000,
      forMs: dice.ms(1000, 8000),
    })
  const round = (): readonly Step[] => [
    // A backup waits out a short fault, and has to decide about a long one.
    dice.random.chance(0.4)
      ? dice.step(dice.one('cut', 'power cut'), { on: 'owner', to: 'first', forMs: dice.ms(20_000, 60_000) })
      : short(),
    dice.step('backup', { afterMs: dice.ms(1, 1000) }),
    ...(dice.random.chance(0.3) ? [dice.ambush('blackout', ['command'], { forMs: 500 })] : []),
    SETTLE,
    dice.step('restore the last backup'),
    SETTLE,
  ]
  return [SETTLE, ...round(), ...round(), ...round(), dice.step('backup'), dice.step('lose the site', { afterMs: 1000 })]
}

/** Whatever has happened before, a healthy fleet keeps its times. */
export function times(dice: Dice): readonly Step[] {
  const past = (): Step =>
    dice.step(dice.one('isolate', 'split', 'freeze', 'kill'), { on: dice.one('leader', 'owner'), forMs: dice.ms(500, 8000) })
  const timed = (): readonly Step[] => {
    const before = dice.random.chance(0.5) ? [past()] : []
    return [...before, { ...SETTLE, afterMs: before[0]?.forMs ?? 0 }, dice.step(dice.name(Object.keys(TIME_CHECKS)), { afterMs: 2000 })]
  }
  return [SETTLE, ...timed(), ...timed(), ...timed()]
}

/** An application makes no call for minutes, while one host after the other gets a new address. */
export function neglect(dice: Dice, { nodes }: FleetOptions): readonly Step[] {
  const change = (index: number): readonly Step[] => [
    { do: 'change the address', on: `n${index}`, afterMs: dice.ms(15_000, 45_000) },
    { do: 'expect health' },
  ]
  return [SETTLE, { do: 'idle clients' }, ...Array.from({ length: nodes }, (_, index) => change(index)).flat()]
}

/** Programs move to and fro, and most moves meet a fault in one of their phases. A program that is not durable may be lost by that. */
export function moves(dice: Dice, { members, nodes }: FleetOptions): readonly Step[] {
  const kinds = [
    'cancel the move',
    'cut',
    'cut one way',
    'isolate',
    'freeze',
    'full disk',
    'kill',
    'power cut',
    'power cut in a sync',
    'late messages',
  ]
  const node = (): string => `n${dice.random.below(nodes)}`
  const move = (workload: string): readonly Step[] => {
    const target = node()
    const [on, to] = dice.one(['owner', target], [target, 'owner'], [target, 'owner'], [node(), 'bystander'])
    const fault = { do: dice.name(kinds), on, to, workload, strength: dice.one(0, 0, 0.2), forMs: dice.ms(100, 40_000) }
    // In the phases that decide about the owner, a way may stay cut beyond all time limits of the move.
    const isLong = dice.random.chance(0.25)
    const phase = isLong ? dice.one('stopped', 'transferring', 'transferring', 'starting') : dice.one(...MOVE_PHASES, 'transferring')
    const begin = { do: 'begin a move', workload, on: 'owner', to: target, phase, afterMs: dice.ms(10, 6000) }
    if (isLong) return [begin, { do: 'cut one way', on, to, workload }, { do: 'end the faults', afterMs: 45_000 }]
    // A cancellation races with the messages that decide about the owner.
    if (dice.random.chance(0.3))
      return [
        { do: 'unreliable messages', strength: 1, afterMs: 2000, forMs: 3000 },
        { ...begin, phase: dice.one('stopped', 'transferring', 'transferring', 'transferring'), afterMs: 0 },
        { do: 'cancel the move', workload, afterMs: dice.ms(3, 100) },
      ]
    return [
      begin,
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
export function operator(dice: Dice, starts: readonly Step[]): readonly Step[] {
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
    () => [step('backup'), step('wipe two hosts'), step('expect losses to stay')],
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

/** Feeders die, hang, lag and are cut off while the store is in use behind them. The fleet must also keep one of its times. */
export function feeders(dice: Dice): readonly Step[] {
  const ofFeeders = [
    ...['kill', 'power cut', 'freeze', 'hung syncs', 'slow disk', 'full disk', 'lag', 'lag', 'slow link', 'late messages'],
    ...['cut', 'cut one way', 'deafen', 'isolate in the group', 'cut off a branch', 'cut from its learners'],
  ]
  const timing = (): Partial<Step> => ({ afterMs: dice.ms(200, 3000), forMs: dice.ms(1000, 6000), strength: dice.random.below(11) / 10 })
  const onFeeder = (): readonly Step[] => [{ do: dice.name(ofFeeders), on: 'feeder', to: dice.one('source', 'source', 'fed'), ...timing() }]
  const onLearner = (): readonly Step[] => [{ do: dice.one('kill', 'power cut', 'lost disk', 'cut'), on: 'fed', to: 'source', ...timing() }]
  const onLeader = (): readonly Step[] => [
    { do: dice.one('kill', 'power cut', 'isolate in the group', 'cut from the voters', 'cut from the voters'), on: 'leader', ...timing() },
    { do: 'write a burst', on: 'leader' },
  ]
  const timed = dice.one<readonly [Step, ...Step[]]>(
    { do: 'time a lost feeder', on: 'feeder' },
    { do: 'time a lost feeder', on: 'feeder' },
    { do: 'time a learner without its feeder', on: 'fed', to: 'source' },
    { do: 'time a lost leader of feeders', on: 'leader' },
    { do: 'time a branch that is cut off', on: 'feeder' },
    { do: dice.one('time a silent owner', 'time a silent replica') },
    { do: dice.one('time a silent owner', 'time a killed owner') },
  )
  const failover: readonly Step[] = [
    { do: 'start', on: 'fed', as: { kind: 'program', pauseMs: 1500 } },
    // The former owner stays as the replica, and so loses its feeder together with the owner.
    ...(dice.random.chance(0.5) ? [{ do: 'move', on: 'owner', to: 'source' }] : []),
  ]
  const change = dice.one<readonly [Step, Step]>({ do: 'add a member' }, { do: 'remove a member', on: dice.one('feeder', 'fed') })
  const busy: Step = { do: 'busy store', on: 'first' }
  // A fault that meets entries on their way takes other paths than one in an idle group.
  const timedSteps = dice.random.chance(0.7) ? [busy, { ...timed, afterMs: 300 }] : [timed]
  const faults: readonly Step[] = [
    busy,
    ...Array.from({ length: 6 }, () => dice.one(onFeeder, onFeeder, onFeeder, onFeeder, onLearner, onLeader)()).flat(),
    { do: 'end the faults', afterMs: 3000 },
  ]
  // Each wait for a healthy fleet costs as much as some faults, so most seeds time a fleet that has just begun.
  return [
    ...(timed.on === undefined ? [...failover, SETTLE] : []),
    { do: 'time requests through feeders', on: 'feeder' },
    ...(dice.random.chance(0.15) ? [change, SETTLE] : []),
    ...(dice.random.chance(0.2) ? [...faults, SETTLE, ...timedSteps] : [...timedSteps, ...faults]),
  ]
}
