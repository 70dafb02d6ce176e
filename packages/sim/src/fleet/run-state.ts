import type { Application, Caller } from './application.js'
import { behind, sourceOf } from './feeders.js'
import type { Fleet } from './fleet.js'
import type { NodeHost } from './node-host.js'
import type { Step } from './schedule.js'
import type { Workload } from './workload.js'

export const ROLES = ['first', 'leader', 'owner', 'replica', 'bystander', 'actor', 'feeder', 'fed', 'source'] as const

interface Loss {
  /** The time of the backup that the command has named. */
  readonly backupTime: string | undefined
  /** Present if the workload still has an owner, which lacks its only copy. */
  readonly owner?: NodeHost
  /** Whether the command has advised `--in-place`. */
  isInPlace?: boolean
  isDecided?: boolean
}

/** What the steps of one run share. */
export interface Run {
  readonly fleet: Fleet
  readonly workloads: Map<string, Workload>
  readonly applications: Application[]
  readonly callers: Caller[]
  /** The faults that last, each with the function that ends it. */
  readonly faults: Map<string, () => void>
  /** The operations that have not ended, and the ends of faults that take time. */
  readonly underWay: Map<Promise<unknown>, string>
  /** What the operator has left to do when the faults are over. Each is repeated until it returns true. */
  readonly chores: { readonly what: string; readonly attempt: () => Promise<boolean> }[]
  /** The keys whose write the group has confirmed. */
  readonly keys: string[]
  /** The workloads that a command has called lost. */
  readonly lost: Map<string, Loss>
  hasClockJumped?: boolean
  /** The learners that were behind the last feeder that got a fault. */
  affected?: readonly NodeHost[]
  /** How many entries each workload had acknowledged before the last backup began, and how many keys the store had. */
  backup?: { readonly counts: ReadonlyMap<string, number>; readonly keys: number }
}

/** A step with its roles filled. */
export interface Scene {
  readonly run: Run
  readonly fleet: Fleet
  readonly step: Step
  readonly on: NodeHost
  readonly to: NodeHost
  /** Undefined before the first start. */
  readonly workload: Workload | undefined
  /** A value between these two, as far up as the step's strength says, on a logarithmic scale. */
  readonly between: (least: number, most: number) => number
}

export function sceneOf(run: Run, step: Step, actor?: string): Scene {
  const { fleet } = run
  const workload = step.workload === undefined ? [...run.workloads.values()][0] : run.workloads.get(step.workload)
  const [owner] = workload?.owners() ?? []
  const keeps = ({ name }: NodeHost): boolean => owner?.durable?.keepers.includes(name) === true
  const leads = (node: NodeHost | undefined): boolean =>
    node?.isMember === true && node.peek(({ group }) => group.status().role) === 'leader'
  const roles: Readonly<Record<string, (node: NodeHost, first?: NodeHost) => boolean>> = {
    first: (node) => node === fleet.first,
    actor: (node) => node.name === actor,
    // No node runs a workload in the last phases of its move.
    owner: (node) => node === (owner?.on ?? workload?.move?.source),
    replica: (node) => node !== owner?.on && keeps(node),
    bystander: (node) => node.isMember && !keeps(node),
    leader: leads,
    feeder: (node) => node.isUp && !leads(node) && behind(fleet, node).length > 0,
    fed(node, first) {
      const source = sourceOf(fleet, node)
      return source !== undefined && (first ? source === first : !leads(source))
    },
    source: (node, first) => first !== undefined && node === sourceOf(fleet, first),
  } satisfies Record<(typeof ROLES)[number], (node: NodeHost, first?: NodeHost) => boolean>
  const isNamed = (name: string | undefined): ((node: NodeHost) => boolean) => {
    const named = name === undefined ? undefined : fleet.named(name)
    return (node) => node === named
  }
  // A role that nobody has at the moment falls to any node.
  const cast = (role: string | undefined, first?: NodeHost): NodeHost => {
    const nodes = fleet.nodes.filter((node) => node !== first)
    const has = roles[role ?? ''] ?? isNamed(role)
    return fleet.random.pick(nodes.filter((node) => has(node, first))) ?? fleet.random.pick(nodes) ?? fleet.first
  }
  const on = cast(step.on)
  const to = cast(step.to, on)
  return { run, fleet, step, on, to, workload, between: (least, most) => least * (most / least) ** (step.strength ?? 0.5) }
}
