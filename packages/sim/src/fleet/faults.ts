// The kinds of faults. A new entry here is all that storms need to draw it.
import type { Host } from '../system/host.js'
import type { Impairment } from '../system/network.js'
import { noteJump } from './clock-checks.js'
import { behind } from './feeders.js'
import type { NodeHost } from './node-host.js'
import type { MessageFault, Protocol } from './replication-tap.js'
import type { Scene } from './run-state.js'
import { useStore } from './store-users.js'

/** Begins a fault, and returns what ends it. */
type Begin = (scene: Scene) => () => unknown

export interface Fault {
  readonly begin: Begin
  /** Whether workloads with a replica must go on answering while one host has it. */
  readonly isSurvivable?: boolean
  /** Set if it may destroy a copy, so that only a healthy fleet is sure to survive it. */
  readonly isDestructive?: boolean
  /** Set if only the plans that name it draw it. */
  readonly isOfReplication?: boolean
}

function set<Target, Key extends keyof Target>(target: Target, key: Key, value: Target[Key]): () => void {
  const former = target[key]
  target[key] = value
  return () => void (target[key] = former)
}

/** Impairs the ways between two lists of hosts. With `both`, also the ways back. */
function impair(
  { fleet }: Scene,
  from: readonly NodeHost[],
  to: readonly NodeHost[],
  how: Partial<Impairment> & { both?: boolean },
): () => void {
  const hostsOf = (nodes: readonly NodeHost[]): readonly Host[] => nodes.map(({ host }) => host)
  const ways = how.both
    ? [
        [from, to],
        [to, from],
      ]
    : [[from, to]]
  const ends = ways.map(([near = [], far = []]) => fleet.network.impair({ ...how, from: hostsOf(near), to: hostsOf(far) }))
  return () => ends.forEach((end) => end())
}

const STARVED_TURN_MS = 50
const CUT = { lossRatio: 1 }
const othersOf = ({ fleet, on }: Scene): readonly NodeHost[] => fleet.nodes.filter((node) => node !== on)
const worldOf = (scene: Scene): readonly NodeHost[] => [...othersOf(scene), ...scene.fleet.applications]

function hang({ on: { host } }: Scene, what: 'syncs' | 'writes'): () => void {
  host.disk.hangs = what
  return () => host.disk.resume()
}

function disturb(nodes: readonly NodeHost[], fault: MessageFault): () => void {
  for (const { messageFaults } of nodes) messageFaults.add(fault)
  return () => nodes.forEach(({ messageFaults }) => messageFaults.delete(fault))
}

/** One way loses the messages of one protocol. */
const cutOf = (cut: Protocol): Fault => ({
  isOfReplication: true,
  begin: ({ on, to }) => disturb([on], (name, protocol) => (name === to.name && protocol === cut ? [] : undefined)),
})

/** @returns the function that switches them on again, each in its own time. */
function cutPower({ fleet }: Scene, nodes: readonly NodeHost[]): () => Promise<unknown> {
  const ends = nodes.map((node) => node.cutPower())
  return () => Promise.all(ends.map((switchOn) => fleet.simulation.sleep(3000 * fleet.random.unit()).then(switchOn)))
}

export const FAULTS: Readonly<Record<string, Fault>> = {
  kill: { isSurvivable: true, begin: ({ on }) => on.stop('SIGKILL') },
  'shut down': {
    isSurvivable: true,
    begin({ fleet, on }) {
      const { process } = on
      // As `TimeoutStopSec` of the unit does.
      fleet.simulation.later(90_000, () => process?.signal('SIGKILL'))
      return on.stop('SIGTERM')
    },
  },
  'power cut': { isSurvivable: true, begin: ({ on }) => on.cutPower() },
  'power cut in a sync': {
    isSurvivable: true,
    begin({ between, fleet, on }) {
      let left = Math.round(between(1, 40))
      let switchOn: (() => unknown) | undefined
      const end = set(on.host.disk, 'beforeSync', () => {
        if (--left !== 0) return
        fleet.story.tell(`${on.name} loses power`)
        switchOn = on.cutPower()
      })
      return () => (end(), switchOn?.())
    },
  },
  'power cut on two hosts': { begin: (scene) => cutPower(scene, [scene.on, scene.to]) },
  blackout: { begin: (scene) => cutPower(scene, scene.fleet.nodes) },
  /** One application makes no calls, or with the full strength none does. */
  'idle clients': {
    begin({ run: { applications }, step }) {
      const ends = applications.slice(step.strength === 1 ? 0 : -1).map((application) => set(application, 'isIdle', true))
      return () => ends.forEach((end) => end())
    },
  },
  'busy store': { begin: useStore },
  freeze: { isSurvivable: true, begin: ({ on: { host } }) => ((host.isFrozen = true), () => host.thaw()) },
  overload: { begin: ({ between, on }) => set(on.host, 'hogs', between(4, 400)) },
  /** Its processes run for a moment, and then wait for a core again, for 0.15 to 3 s on average. */
  starve: {
    begin({ between, fleet: { random, simulation }, on: { host } }) {
      let isOver = false
      const turn = (): void => {
        if (isOver) return
        host.isThrottled = !host.isThrottled
        host.wake()
        simulation.after((0.5 + random.unit()) * (host.isThrottled ? between(150, 3000) : STARVED_TURN_MS), turn)
      }
      turn()
      return () => {
        isOver = true
        host.isThrottled = false
        host.wake()
      }
    },
  },
  'clock jump': {
    begin({ between, fleet, on, run }) {
      const end = set(on.host, 'skewMs', between(1000, 3_600_000) * (fleet.random.chance(0.5) ? 1 : -1))
      noteJump(run)
      return end
    },
  },
  'hung guest': {
    isSurvivable: true,
    begin({ on }) {
      const ends = [...on.hypervisor.guests.values()].map((guest) => set(guest, 'isHung', true))
      return () => ends.forEach((end) => end())
    },
  },

  'broken hypervisor': {
    begin({ fleet, on, run }) {
      const end = set(on.hypervisor, 'isBroken', true)
      // A machine that has failed to start waits for its operator.
      const attempt = async (): Promise<boolean> => {
        const failed = [...run.workloads.values()].filter((workload) => workload.views()[on.name]?.status === 'failed')
        const outcomes = await Promise.all(failed.map(({ id }) => fleet.anyMember().dwcp(`revive ${id}`)))
        return outcomes.every(({ code }) => code === 0)
      }
      return () => (end(), run.chores.push({ what: `reviving the machines of ${on.name}`, attempt }))
    },
  },
  'full store': {
    begin({ fleet, run }) {
      const limit = async (size: string): Promise<boolean> => (await fleet.anyMember().dwcp(`kv settings --store-bytes ${size}`)).code === 0
      const filled = limit('1B')
      // The first command may have failed, and still take effect.
      return () => (
        run.chores.unshift({ what: 'making room in the store', attempt: () => limit('1GiB') }), filled.then(() => limit('1GiB'))
      )
    },
  },

  'hung syncs': { isSurvivable: true, begin: (scene) => hang(scene, 'syncs') },
  'hung writes': { isSurvivable: true, begin: (scene) => hang(scene, 'writes') },
  'slow disk': { begin: ({ between, on }) => set(on.host.disk, 'syncMs', between(20, 900)) },
  'full disk': {
    isSurvivable: true,
    begin({ between, on: { host } }) {
      const { capacityPages } = host.disk
      const freePages = between(0.1, 10)
      host.disk.fill(Math.floor(freePages))
      host.disk.needsRoomForDirectories = freePages < 0.2
      return () => void (host.disk.capacityPages = capacityPages)
    },
  },
  /** The node's directory is out of inodes. Its logs still grow, so only what needs a new file fails. */
  'no new files': { begin: ({ on }) => set(on.host.disk, 'noNewFiles', /\/\.local\//) },
  'failed sync': {
    isSurvivable: true,
    begin({ between, on, step }) {
      on.host.disk.failingFiles = step.files === undefined ? undefined : new RegExp(step.files)
      const end = set(on.host.disk, 'failingSyncs', Math.round(between(1, 1000)))
      // A member does not use its log again after a failed sync.
      return () => (end(), on.stop('SIGKILL')())
    },
  },
  rot: {
    isDestructive: true,
    begin({ fleet, on, step: { files } }) {
      const file = on.host.disk.rot(new RegExp(files ?? '/(consensus|durable)/(?!lock)'))
      if (file === undefined && files !== undefined) throw fleet.simulation.fail('schedule', `no file of ${on.name} matches ${files}`)
      on.logs.distrust()
      fleet.story.tell(`a bit flips in ${file ?? 'no file'}`)
      return () => undefined
    },
  },

  /** At its end the host restarts with the copies that it had at its beginning, if another host is sure to have each answer. */
  'old copies': {
    isOfReplication: true,
    begin({ fleet, on, run }) {
      const goBack = on.snapshotCopies()
      return () => {
        const isSafe = [...run.workloads.values()].every((workload) =>
          workload.agreedKeepers().some(({ name }) => name !== on.name && workload.owners()[0]?.durable?.keepers.includes(name)),
        )
        if (!isSafe || fleet.nodes.some(({ hasGoneBack }) => hasGoneBack)) return undefined
        const switchOn = on.cutPower()
        goBack()
        return switchOn()
      }
    },
  },

  /** It spares a host that owns a workload, and all once one has lost data. */
  'lost disk': {
    isOfReplication: true,
    begin({ fleet, on, run }) {
      const isSafe = [...run.workloads.keys()].every((id) => fleet.promises.keepersOf(id)[0] !== on)
      return isSafe && !fleet.nodes.some(({ hasGoneBack }) => hasGoneBack) ? on.erase() : () => undefined
    },
  },

  /** Unlike a link, which TCP probes ever more seldom, it is back at once. */
  'isolate in the group': {
    isOfReplication: true,
    begin(scene) {
      const ends = [
        disturb([scene.on], (_, protocol) => (protocol === 'group' ? [] : undefined)),
        disturb(othersOf(scene), (name, protocol) => (name === scene.on.name && protocol === 'group' ? [] : undefined)),
      ]
      return () => ends.forEach((end) => end())
    },
  },
  /** What the host says to its group takes seconds, and comes in any order. */
  'late messages': {
    isOfReplication: true,
    begin: ({ between, fleet, on }) =>
      disturb([on], (_, protocol) => (protocol === 'group' ? [between(4000, 30_000) * (0.3 + 0.7 * fleet.random.unit())] : undefined)),
  },
  'cut replication': cutOf('replication'),
  'cut group': cutOf('group'),
  'unreliable messages': {
    isOfReplication: true,
    begin: ({ between, fleet: { nodes, random } }) =>
      disturb(nodes, () =>
        random.chance(between(0.001, 0.1)) ? [] : [between(2, 200), ...(random.chance(0.3) ? [3000] : [])].map((ms) => ms * random.unit()),
      ),
  },
  isolate: { isSurvivable: true, begin: (scene) => impair(scene, [scene.on], worldOf(scene), { ...CUT, both: true }) },
  mute: { isSurvivable: true, begin: (scene) => impair(scene, [scene.on], othersOf(scene), CUT) },
  deafen: { isSurvivable: true, begin: (scene) => impair(scene, othersOf(scene), [scene.on], CUT) },
  'cut one way': { isSurvivable: true, begin: (scene) => impair(scene, [scene.on], [scene.to], CUT) },
  cut: { isSurvivable: true, begin: (scene) => impair(scene, [scene.on], [scene.to], { ...CUT, both: true }) },
  split: {
    begin(scene) {
      const { applications, nodes, random } = scene.fleet
      const side = [scene.on, ...nodes.filter((node) => node !== scene.to && random.chance(0.3)), ...applications.slice(1)]
      const others = [...nodes, ...applications].filter((node) => !side.includes(node))
      scene.fleet.story.tell(`one side is ${[...new Set(side)].map(({ name }) => name).join(', ')}`)
      return impair(scene, side, others, { ...CUT, both: true })
    },
  },
  /** A feeder still reaches the learners behind it, and none of them reaches any other host. */
  'cut off a branch': {
    isOfReplication: true,
    begin(scene) {
      const branch = [scene.on, ...behind(scene.fleet, scene.on)]
      const others = worldOf(scene).filter((node) => !branch.includes(node))
      return impair(scene, branch, others, { ...CUT, both: true })
    },
  },
  /** A leader still reaches its feeders, and so can give them entries that are never committed. */
  'cut from the voters': {
    isOfReplication: true,
    begin(scene) {
      const names = scene.on.peek(({ group }) => group.status().members.incoming) ?? []
      const voters = othersOf(scene).filter(({ name }) => names.includes(name))
      return impair(scene, [scene.on], voters, { ...CUT, both: true })
    },
  },
  /** A feeder reaches all but the learners behind it. */
  'cut from its learners': {
    isOfReplication: true,
    begin: (scene) => impair(scene, [scene.on], behind(scene.fleet, scene.on), { ...CUT, both: true }),
  },
  /** All that the second host sends to the first takes 50 to 1,500 ms. */
  lag: { isOfReplication: true, begin: (scene) => impair(scene, [scene.to], [scene.on], { delayMs: scene.between(50, 1500) }) },
  'lossy link': { begin: (scene) => impair(scene, [scene.on], worldOf(scene), { lossRatio: scene.between(0.01, 0.5), both: true }) },
  'slow link': {
    begin: (scene) =>
      impair(scene, [scene.on], worldOf(scene), { delayMs: scene.between(10, 800), bytesPerSecond: scene.between(1e7, 5e4), both: true }),
  },
}
