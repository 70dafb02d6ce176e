import type { FleetNode, FleetTask } from '@dwcp/interface'

type Quantities = Readonly<Partial<Record<string, string>>>

interface Container {
  readonly restartPolicy?: string
  readonly resources?: { readonly requests?: Quantities }
}

/** The fields of a Kubernetes pod that placement reads. */
export interface KubePod {
  readonly metadata: { readonly uid: string; readonly name: string; readonly namespace: string }
  readonly spec: Container & {
    readonly nodeName?: string
    readonly containers: readonly Container[]
    readonly initContainers?: readonly Container[]
    readonly overhead?: Quantities
  }
}

/** The fields of a Kubernetes node that placement reads. */
export interface KubeNode {
  readonly metadata: { readonly name: string; readonly labels?: Quantities }
  readonly status: { readonly allocatable: Quantities }
}

const GPU = 'nvidia.com/gpu'
const PRICE_LABEL = 'dwcp/usd-per-hour'
const DECIMAL = ['n', 'u', 'm', '', 'k', 'M', 'G', 'T', 'P', 'E']
const BINARY = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei']

/** Reads a quantity, such as `250m`, `1e3` or `8Gi`. */
function amountOf(quantity = '0'): number {
  const [, number, unit = ''] = /^(.*?)([a-zA-Z]*)$/.exec(quantity) ?? []
  return Number(number) * (BINARY.includes(unit) ? 1024 ** BINARY.indexOf(unit) : 1000 ** (DECIMAL.indexOf(unit) - 3))
}

/** What a pod reserves, as kube-scheduler counts it: init containers run one at a time, beside the sidecars that started before them. */
function requestOf({ spec }: KubePod, resource: string): number {
  const of = ({ resources }: Container): number => amountOf(resources?.requests?.[resource])
  let sidecars = 0
  let peak = 0
  for (const container of spec.initContainers ?? []) {
    peak = Math.max(peak, sidecars + of(container))
    if (container.restartPolicy === 'Always') sidecars += of(container)
  }
  const running = spec.containers.reduce((sum, container) => sum + of(container), sidecars)
  return (of(spec) || Math.max(peak, running)) + amountOf(spec.overhead?.[resource])
}

export function taskOf(pod: KubePod): FleetTask {
  const count = requestOf(pod, GPU)
  const demand = { cpuMilli: Math.round(1000 * requestOf(pod, 'cpu')), memoryBytes: Math.round(requestOf(pod, 'memory')) }
  return { id: pod.metadata.uid, demand, ...(count > 0 && { gpu: { count, milli: 1000 } }), tolerations: [], priority: 0 }
}

/** Taints and selectors are left out, since the scheduler offers only nodes that have passed its filters. */
export function nodeOf({ metadata, status: { allocatable } }: KubeNode, tasks: readonly FleetTask[]): FleetNode {
  const capacity = { cpuMilli: Math.round(1000 * amountOf(allocatable['cpu'])), memoryBytes: amountOf(allocatable['memory']) }
  const used = (amount: (task: FleetTask) => number): number => tasks.reduce((sum, task) => sum + amount(task), 0)
  const free = (name: keyof typeof capacity): number => Math.max(0, capacity[name] - used(({ demand }) => demand[name]))
  const usedGpus = used(({ gpu }) => gpu?.count ?? 0)
  const usdPerHour = Number(metadata.labels?.[PRICE_LABEL])
  return {
    id: metadata.name,
    capacity,
    free: { cpuMilli: free('cpuMilli'), memoryBytes: free('memoryBytes') },
    gpus: Array.from({ length: amountOf(allocatable[GPU]) }, (_, at) => ({
      model: GPU,
      memoryBytes: 0,
      freeMilli: at < usedGpus ? 0 : 1000,
    })),
    architecture: '',
    labels: {},
    taints: [],
    ...(Number.isFinite(usdPerHour) && { usdPerHour }),
  }
}
