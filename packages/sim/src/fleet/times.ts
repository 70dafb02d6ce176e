// The times that the manual promises. Each check causes its own fault in a healthy fleet, and ends it. The numbers are not imported from
// the product, so that a change there fails until the manual has changed too.
import { FAULTS } from './faults.js'
import { behind, sourceOf, whyBehind } from './feeders.js'
import type { WhyNot } from './fleet.js'
import type { NodeHost } from './node-host.js'
import type { Scene } from './run-state.js'
import { write } from './store-users.js'
import type { Workload } from './workload.js'

/** In virtual milliseconds, from ownership.md, consensus.md, hangs.md, idle-workloads.md and states.md of docs/reference. */
const PROMISED = {
  failoverAfter: 3000,
  disconnected: 300,
  /** A node that was replaced waits so long before it takes the workload back. */
  failback: 10_000,
  silentReplica: 1000,
  electionTimeout: 1000,
  fullDisk: 2000,
  hang: 10_000,
  diskProbe: 2000,
  slowSyncs: 8,
  /** From its last call until a workload sleeps, beyond `sleepAfterMs`. */
  fallingAsleep: 2000,
  /** From when membership calls the node of a sleeper gone. */
  sleeper: 16_000,
  /** How much longer the failover of a sleeper takes if it is called. */
  calledSleeper: 3000,
  starved: 30_000,
  gossip: 1000,
  /** Until a wrong clock is a problem, and until that ends. */
  clock: 15_000,
  /** Until the write of a learner commits, whose feeder or leader has died. */
  learnersWrite: 6000,
  /** How far the watches and `stale` reads of a learner behind a feeder may lag. */
  staleRead: 2000,
  /** Until any member notices that it is cut off: `failureTimeoutMs`. */
  cutOff: 10_000,
} as const

/** What each time may be exceeded by: for the ticks of timers, an entry in the group's log, and loading the workload. */
const MARGIN_MS = 1500
/** A calm node looks for stalls every 5 s, and may miss some. It judges them in periods of 10 s, of which the first may be a mixed one. */
const STARVED_MARGIN_MS = 20_000
/** The manual says "a few". A voter campaigns after at most two, and a split vote takes two more. */
const ELECTION_TIMEOUTS = { noticed: 2, over: 4 }
/** The manual says "some seconds". */
const GONE_MS = 6000
/** A starved host is slow to notice the first failed probe, and to resume a workload. */
const STARVED_FAILOVER_MS = 8000
const POLL_MS = 50

const within = ({ fleet }: Scene, what: string, promisedMs: number, whyNot: WhyNot): Promise<void> =>
  fleet.until(what, promisedMs + MARGIN_MS, whyNot, promisedMs > PROMISED.hang ? 5 * POLL_MS : POLL_MS)

const leads = (node: NodeHost): boolean => node.peek(({ group }) => group.status().role) === 'leader'
const failoverAfterOf = ({ options }: Workload): number => options.durable?.takeOverMs ?? PROMISED.failoverAfter
/** Nothing is decided until the group has another leader. */
const electionMsOf = (lost: NodeHost): number => (leads(lost) ? ELECTION_TIMEOUTS.over * PROMISED.electionTimeout : 0)
const isAsleep = (workload: Workload): boolean => workload.owners()[0]?.durable?.isAsleep === true

async function during(
  scene: Scene,
  fault: string,
  on: NodeHost,
  check: () => Promise<unknown>,
  strength = scene.step.strength,
): Promise<void> {
  const between = (least: number, most: number): number => least * (most / least) ** (strength ?? 0.5)
  scene.fleet.story.tell(`FAULT ${fault} on ${on.name}`)
  const end = FAULTS[fault]?.begin({ ...scene, on, between, step: { ...scene.step, ...(strength !== undefined && { strength }) } })
  await check()
  scene.fleet.story.tell(`END of ${fault} on ${on.name}`)
  await end?.()
}

interface Copies {
  readonly workload: Workload
  readonly owner: NodeHost
  readonly replica: NodeHost
}

/** Makes a check of a workload that has a replica. For any other it does nothing. */
const withCopies =
  (check: (scene: Scene, copies: Copies) => Promise<unknown>) =>
  async (scene: Scene): Promise<void> => {
    const { fleet, workload } = scene
    const failedOverMs = fleet.promises.failedOverAtMs.get(workload?.id ?? '') ?? Number.NEGATIVE_INFINITY
    await fleet.simulation.sleep(Math.max(0, failedOverMs + PROMISED.failback - fleet.simulation.nowMs))
    const [view] = workload?.owners() ?? []
    const replica = view?.durable?.keepers.find((name) => name !== view.on.name)
    if (workload && view && replica) await check(scene, { workload, owner: view.on, replica: fleet.named(replica) })
  }

function failsOver(scene: Scene, { owner, workload }: Copies, from: string, promisedMs: number): Promise<void> {
  const whyNot = (): string | false => workload.owners().every(({ on }) => on === owner) && JSON.stringify(workload.views())
  return within(scene, `a workload fails over from ${from}`, promisedMs, whyNot)
}

const sleeps = ({ fleet }: Scene, workload: Workload): boolean =>
  fleet.options.sleepAfterMs !== undefined && workload.options.kind !== 'machine'

/** Begins a fault, and demands that the host reports it in time, and that no member reports it for long after its end. */
async function expectProblem(scene: Scene, fault: string, kind: string, { beginsMs = 0, endsMs = 0, strength = 1 }): Promise<void> {
  const { fleet, on } = scene
  const reports = async (member: NodeHost): Promise<boolean> =>
    (await member.survey())?.problems.some((problem) => problem.kind === kind && problem.node === on.name) === true
  const other = fleet.members.find((member) => member !== on) ?? on
  const slowly = (what: string, ms: number, isDue: boolean): Promise<void> =>
    fleet.until(what, ms + PROMISED.gossip + MARGIN_MS, async () => ((await reports(other)) === isDue ? undefined : `ask ${other.name}`))
  await during(scene, fault, on, () => slowly(`the fleet reports "${fault}"`, beginsMs, true), strength)
  await slowly(`the problem ends with "${fault}"`, endsMs, false)
}

export const TIME_CHECKS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  'time a silent owner': withCopies(async (scene, copies) => {
    const { owner, workload } = copies
    const promisedMs = failoverAfterOf(workload) + (sleeps(scene, workload) ? PROMISED.calledSleeper : 0)
    const limitMs = Math.max(promisedMs, electionMsOf(owner))
    for (const caller of scene.run.callers) caller.hurry()
    await during(scene, scene.fleet.random.chance(0.5) ? 'power cut' : 'freeze', owner, () =>
      failsOver(scene, copies, 'a silent owner', limitMs),
    )
  }),
  'time a killed owner': withCopies(async (scene, copies) => {
    const { owner, workload } = copies
    // A machine may have outlived its node.
    const promisedMs = workload.options.kind === 'machine' ? failoverAfterOf(workload) : PROMISED.disconnected
    const limitMs = Math.max(promisedMs, electionMsOf(owner) / 2)
    if (!sleeps(scene, workload)) await during(scene, 'kill', owner, () => failsOver(scene, copies, 'a killed owner', limitMs))
  }),
  'time a hang': withCopies(async (scene, copies) => {
    const { owner, workload } = copies
    const fault = workload.options.kind === 'machine' && scene.fleet.random.chance(0.5) ? 'hung guest' : 'hung syncs'
    const limitMs = Math.max(PROMISED.hang, failoverAfterOf(workload)) + PROMISED.diskProbe + electionMsOf(owner)
    await during(scene, fault, owner, () => failsOver(scene, copies, 'a hang', limitMs))
  }),
  /** Only a machine needs new space for each answer. */
  'time a full disk': withCopies(async (scene, copies) => {
    const limitMs = PROMISED.fullDisk + electionMsOf(copies.owner)
    if (copies.workload.options.kind !== 'machine') return
    const check = (): Promise<void> => (scene.run.callers.forEach((one) => one.hurry()), failsOver(scene, copies, 'a full disk', limitMs))
    await during(scene, 'full disk', copies.owner, check, 0)
  }),
  'time a silent replica': withCopies(async (scene, { replica, workload }) => {
    const limitMs = Math.max(PROMISED.silentReplica, failoverAfterOf(workload) / 3, electionMsOf(replica))
    const whyNot = (): string | false =>
      workload.owners()[0]?.durable?.keepers.includes(replica.name) !== false && `${replica.name} is listed`
    if (sleeps(scene, workload) || workload.options.durable?.whenFewer === 'wait') return
    await during(scene, 'power cut', replica, () => within(scene, 'a silent replica is dropped', limitMs, whyNot))
  }),
  'time a sleeper': withCopies(async (scene, copies) => {
    const { owner, workload } = copies
    const { sleepAfterMs = 0 } = scene.fleet.options
    const check = async (): Promise<void> => {
      await within(scene, 'an idle workload sleeps', sleepAfterMs + PROMISED.fallingAsleep, () => !isAsleep(workload) && 'it is awake')
      await during(scene, 'power cut', owner, () => failsOver(scene, copies, 'the silent owner of a sleeper', GONE_MS + PROMISED.sleeper))
    }
    if (sleeps(scene, workload)) await during(scene, 'idle clients', owner, check, 1)
  }),
  'time a sleeper with a starved replica': withCopies(async (scene, copies) => {
    const { owner, replica, workload } = copies
    const { sleepAfterMs = 0 } = scene.fleet.options
    const limitMs = PROMISED.starved + STARVED_FAILOVER_MS + electionMsOf(owner)
    const cut = (): Promise<void> =>
      during(scene, 'power cut', owner, () => failsOver(scene, copies, 'a sleeper to a starved replica', limitMs))
    const check = async (): Promise<void> => {
      await within(scene, 'an idle workload sleeps', sleepAfterMs + PROMISED.fallingAsleep, () => !isAsleep(workload) && 'it is awake')
      await during(scene, 'starve', replica, cut, 0.1)
    }
    if (sleeps(scene, workload)) await during(scene, 'idle clients', owner, check, 1)
  }),
  'time a starved replica': withCopies(async (scene, copies) => {
    const limitMs = PROMISED.starved + failoverAfterOf(copies.workload) + PROMISED.calledSleeper
    const check = (): Promise<void> => failsOver(scene, copies, 'a silent owner to a starved replica', limitMs)
    await during(scene, 'starve', copies.replica, () => during(scene, 'power cut', copies.owner, check), 0.1)
  }),
  async 'time an election'(scene) {
    const { members } = scene.fleet
    const leader = members.find(leads)
    const others = members.filter((member) => member !== leader)
    const isKilled = scene.fleet.random.chance(0.3)
    const follows = (member: NodeHost): boolean => member.peek(({ group }) => group.status().leader) === leader?.name
    const { noticed, over } = ELECTION_TIMEOUTS
    const check = async (): Promise<void> => {
      const noticedMs = isKilled ? 0 : noticed * PROMISED.electionTimeout
      await within(scene, 'a lost leader is missed', noticedMs, () => others.every(follows) && 'all follow it')
      await within(scene, 'a leader is elected', (over - noticed) * PROMISED.electionTimeout, () => !others.some(leads) && 'none leads')
    }
    if (leader) await during(scene, isKilled ? 'kill' : 'power cut', leader, check)
  },
  'time the problem of a disk'(scene) {
    const { diskProbe, hang, slowSyncs } = PROMISED
    const [fault = '', beginsMs = 0, syncMs = 0] =
      scene.fleet.random.pick([
        ['hung syncs', hang + diskProbe],
        ['full disk', diskProbe],
        // The sync that is under way when the disk recovers is still a slow one.
        ['slow disk', (slowSyncs + 1) * (diskProbe + 1000), 1350],
      ] as const) ?? []
    return expectProblem(scene, fault, 'disk', { beginsMs, endsMs: syncMs + diskProbe })
  },
  /** With two nodes, nobody can tell whose clock is wrong. */
  async 'time the problem of a wrong clock'(scene) {
    const { nodes, options } = scene.fleet
    if (nodes.length > 2 && !options.released?.length)
      await expectProblem(scene, 'clock jump', 'clock', { beginsMs: PROMISED.clock, endsMs: PROMISED.clock, strength: 0.6 })
  },
  'time the problem of a starved host'(scene) {
    const ms = PROMISED.starved + STARVED_MARGIN_MS
    return expectProblem(scene, 'starve', 'processor', { beginsMs: ms, endsMs: ms, strength: 0.6 })
  },
}

/** Demands that each of these learners can write in time, and that a later write reaches all members but the faulty one unasked. */
async function expectService(scene: Scene, learners: readonly NodeHost[], what: string, writeMs: number): Promise<void> {
  const { fleet, on } = scene
  const waiting = new Set(learners)
  const sound = fleet.members.filter((member) => member !== on)
  // A write whose outcome is unknown is not repeated, so a refusal counts as silence.
  for (const learner of learners)
    write(scene, learner).then(
      () => waiting.delete(learner),
      () => undefined,
    )
  await within(
    scene,
    `learners write ${what}`,
    writeMs,
    () => waiting.size > 0 && `${[...waiting].map(({ name }) => name).join(', ')} cannot`,
  )
  const index = Math.max(...sound.map((member) => member.peek(({ group }) => group.status().appliedIndex) ?? 0))
  await within(scene, `all learners are current ${what}`, PROMISED.staleRead, () => whyBehind(sound, index))
}

const someOf = ({ fleet }: Scene, nodes: readonly NodeHost[]): readonly NodeHost[] => [
  ...new Set([0, 1, 2].flatMap(() => fleet.random.pick(nodes) ?? [])),
]

/** Those for a fleet with feeders. The host of the step is the one that fails. */
export const FEEDER_TIME_CHECKS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  /** Without a fault, a request needs neither a beat nor a batch. */
  async 'time requests through feeders'(scene) {
    const { fleet, on } = scene
    const ask = async (): Promise<void> => {
      for (const learner of [...someOf(scene, behind(fleet, on)), ...someOf(scene, behind(fleet, on))]) {
        await write(scene, fleet.first)
        await learner.call(async (node) => (await node.kv).get('any'))
        await write(scene, learner)
      }
    }
    let why: string | undefined = 'some still wait'
    ask().then(
      () => (why = undefined),
      (error: unknown) => (why = String(error)),
    )
    await within(scene, 'learners are answered at once', 0, () => why)
  },
  async 'time a lost feeder'(scene) {
    const { fleet, on } = scene
    const fault = fleet.random.pick(['kill', 'power cut', 'freeze', 'mute', 'deafen', 'hung syncs', 'cut', 'cut from its learners']) ?? ''
    const learners = someOf(scene, behind(fleet, on))
    const check = (): Promise<void> => expectService(scene, learners, `after "${fault}" on a feeder`, PROMISED.learnersWrite)
    await during({ ...scene, to: sourceOf(fleet, on) ?? scene.to }, fault, on, check)
  },
  /** Both hosts stay sound, so no other feeder takes over, and the leader has to serve the learner. */
  async 'time a learner without its feeder'(scene) {
    const { fleet, on, to } = scene
    const check = (): Promise<void> => expectService({ ...scene, on: to }, [on], 'without a way to their feeder', PROMISED.learnersWrite)
    await during(scene, fleet.random.chance(0.5) ? 'cut' : 'cut one way', on, check)
  },
  async 'time a lost leader of feeders'(scene) {
    const { fleet, on } = scene
    const learners = someOf(scene, behind(fleet, on))
    const check = (): Promise<void> => expectService(scene, learners, 'without their leader', PROMISED.learnersWrite)
    await during(scene, fleet.random.chance(0.3) ? 'kill' : 'power cut', on, check)
  },
  async 'time a branch that is cut off'(scene) {
    const { fleet, on } = scene
    const branch = [on, ...behind(fleet, on)]
    const whyNot = (): string | undefined => branch.find((member) => member.peek(({ group }) => group.status().leader))?.name
    const check = (): Promise<void> => within(scene, 'learners that are cut off miss their leader', PROMISED.cutOff, whyNot)
    await during(scene, 'cut off a branch', on, check)
  },
}
