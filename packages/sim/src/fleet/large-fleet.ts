// The trial of a large fleet, and the operations that only it needs.
import type { NodeHost } from './node-host.js'
import type { Scene } from './run-state.js'
import type { Schedule } from './schedule.js'
import { Workload } from './workload.js'

const SPLIT_MS = 60_000
const START_MS = 600_000
/** News that was held back has arrived after this time, and so has that of a workload's falling asleep. */
const NEWS_MS = 90_000

/** Durable classes, most of them asleep, on a fleet that loses a tenth of its hosts and is then split for a minute. */
export function largeFleet(nodes: number, classes: number): Schedule {
  return {
    about: `${nodes} nodes with ${classes} durable classes lose a tenth of their hosts and are split, lose nothing, and are calm in 3 minutes`,
    fleet: { nodes, voters: Math.min(nodes, nodes < 30 ? 3 : 5), sleepAfterMs: 10_000 },
    steps: [
      { do: 'settle' },
      { do: 'start many', count: classes, as: { kind: 'class', isDeclared: true, pauseMs: 120_000 } },
      { do: 'settle' },
      { do: 'lose a tenth', afterMs: 20_000 },
      { do: 'split', afterMs: 20_000, forMs: SPLIT_MS },
      { do: 'expect calm', afterMs: SPLIT_MS },
    ],
  }
}

/** Declares all workloads in one file, and waits until each has its copies. */
export async function startMany({ fleet, on, run, step: { as = { kind: 'class' }, count = 1 } }: Scene): Promise<void> {
  const options = { ...as, isDeclared: true }
  const workloads = Array.from({ length: count }, (_, index) => new Workload(fleet, `w${run.workloads.size + index}`, options))
  for (const workload of workloads) run.workloads.set(workload.id, workload)
  const file = workloads[0]?.putModule(on) ?? ''
  on.put('many.json', JSON.stringify(workloads.map((workload) => workload.spec(file))))
  await fleet.must(on, 'apply many.json')
  await fleet.until(`${count} workloads run`, START_MS, () => {
    const views = fleet.views()
    const waiting = workloads.filter((one) => (one.owners(views)[0]?.durable?.keepers.length ?? 0) <= (as.replicas ?? 1))
    return waiting.length > 0 && `${waiting.length} lack a copy, such as ${waiting[0]?.id}`
  })
  for (const workload of workloads) workload.isServing = true
}

/** Tells what the median member receives for the start of a class on other nodes, beyond what it receives at rest. */
export async function measureStarts(scene: Scene): Promise<void> {
  const { fleet, step } = scene
  const { members, simulation } = fleet
  const receivedDuring = async (work: () => Promise<void>): Promise<Record<'bytes' | 'packets', number>> => {
    const before = members.map(({ host }) => ({ ...host.counts }))
    await Promise.all([work(), simulation.sleep(NEWS_MS)])
    const medianOf = (name: 'bytes' | 'packets'): number =>
      members.map(({ host }, at) => host.counts[name] - (before[at]?.[name] ?? 0)).sort((a, b) => a - b)[members.length >> 1] ?? 0
    return { bytes: medianOf('bytes'), packets: medianOf('packets') }
  }
  const atRest = await receivedDuring(async () => undefined)
  const withStarts = await receivedDuring(() => startMany(scene))
  const each = (name: 'bytes' | 'packets'): string => `${((withStarts[name] - atRest[name]) / (step.count ?? 1)).toFixed(1)} ${name}`
  fleet.story.tell(`for each start, the median member has received ${each('bytes')} in ${each('packets')}`)
}

/** Cuts the power of the leader and of other hosts until the next `settle`. The group keeps its majority, and each workload a copy. */
export async function loseTenth({ fleet, run }: Scene): Promise<void> {
  const statuses = new Map(fleet.members.map((member) => [member, member.peek(({ group }) => group.status())]))
  const leader = fleet.members.find((member) => statuses.get(member)?.role === 'leader') ?? fleet.first
  const voters = statuses.get(leader)?.members.incoming ?? []
  const views = fleet.views()
  const copies = [...run.workloads.values()].map((workload) => workload.owners(views)[0]?.durable?.keepers ?? [])
  const others = fleet.nodes.filter(({ name }) => !voters.includes(name)).map((node) => ({ node, lot: fleet.random.unit() }))
  const lost = new Map<string, NodeHost>()
  for (const node of [leader, ...others.toSorted((one, other) => one.lot - other.lot).map((one) => one.node)]) {
    const isLast = copies.some((keepers) => keepers.every((name) => name === node.name || lost.has(name)))
    if (!isLast && lost.size < Math.ceil(fleet.nodes.length / 10)) lost.set(node.name, node)
  }
  if (lost.size < fleet.nodes.length / 10) throw fleet.simulation.fail('schedule', 'no tenth of the hosts leaves each workload a copy')
  fleet.story.tell(`FAULT power cut on ${[...lost.keys()].join(', ')}`)
  const ends = [...lost.values()].map((node) => node.cutPower())
  run.faults.set('the loss of a tenth', () => {
    run.faults.delete('the loss of a tenth')
    for (const switchOn of ends) void switchOn()
  })
}
