import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type * as Core from '@dwcp/core'
import { answerParent } from '../../harness/process.js'

const POLL_MS = 10
let node: Core.DwcpNode
/** What the last pipe has logged when it was closed. */
let pipe: object = {}
const ignore = (): void => undefined
const logger: NonNullable<Core.NodeOptions['logger']> = {
  debug: (fields) => void ('stageMs' in fields && (pipe = fields)),
  info: ignore,
  warn: ignore,
  error: ignore,
}

answerParent({
  /** `core` is the module of another build. */
  async open({ core = '@dwcp/core', ...options }: Core.NodeOptions & { readonly core?: string }) {
    const { startNode }: typeof Core = await import(core)
    node = await startNode({ ...options, logger })
    return `${node.address.host}:${node.address.port}`
  },
  run: async (machine: string) => void (await node.run({ machine }, { id: machine })),
  runDurable: async (machine: string) => void (await node.run({ machine }, { id: machine, durable: true })),
  async runFromImage({ image, ...spec }: { readonly machine: string; readonly image: string }) {
    await node.run({ ...spec, diskImage: await readFile(image) }, { id: spec.machine })
  },
  runs: (workload: string) => node.workloads().some(({ id, state }) => id === workload && state === 'running'),
  async letLead(leader: string) {
    while (node.group.status().leader !== leader) {
      // The other member may not have caught up yet.
      if (node.group.status().role === 'leader') await node.group.transferLeadership(leader).catch(ignore)
      await delay(POLL_MS)
    }
  },
  async replicatedOn(replica: string) {
    const isCurrent = ({ durable }: ReturnType<typeof node.workloads>[number]): boolean =>
      durable?.condition === 'running' && durable.keepers.includes(replica)
    while (!node.workloads().some(isCurrent)) await delay(POLL_MS)
  },
  async replicated(workload: string) {
    while (!node.workloads().some(({ durable, id }) => id === workload && durable?.condition === 'running')) await delay(POLL_MS)
  },
  move: ({ workload, to }: { readonly workload: string; readonly to: string }) => node.migrate(workload, to),
  async prepare({ workload, to }: { readonly workload: string; readonly to: string }) {
    await node.migrate(workload, to, { prepare: true })
  },
  drain: (options: Core.DrainOptions) => node.drain(options),
  pipe: () => pipe,
  cpuUsage: () => process.cpuUsage(),
  exit: () => process.exit(0),
})
