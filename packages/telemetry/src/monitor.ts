import { checkInteger, checkObject, isRecord, refuseUnknown } from '@dwcp/base'
import type { DwcpNode, Health } from '@dwcp/core/internal'
import { EXPOSITION_TYPE, expose } from './exposition.js'
import { type ControlFigures, Tally } from './sample.js'
import { busiest, WORKLOADS_LISTED } from './workload-metrics.js'

/** The answer to an HTTP request. `type` is its `Content-Type`. */
export interface MonitorPage {
  readonly status: 200 | 503
  readonly type: string
  readonly body: string
}

/** The pages by which a node is watched. It counts until it is disposed. */
export interface Monitor extends Disposable {
  /**
   * `/healthz` fails only once the node is closed. `/readyz` also fails while the node is draining, has a failed disk, or is a member
   * without a majority.
   * With any other problem the node still serves its callers, so `/readyz` succeeds and lists the kinds of the problems on a second line.
   * These two name no node or workload, so that they need no token.
   */
  readonly pages: Readonly<Record<'/metrics' | '/healthz' | '/readyz', () => Promise<MonitorPage>>>
}

/** Options of {@link openMonitor}. */
export interface MonitorOptions {
  /** The control loop of this node, whose figures are then included. */
  readonly control?: { stats(options: { readonly statesOnlyOnLeader: boolean }): ControlFigures } | undefined
  /** How many workloads get series of their own. Those with the most calls in the last 15 minutes do. @defaultValue 100 */
  readonly maxWorkloads?: number | undefined
}

/** Begins to count what a node does, and gives its pages. `serveApi` of @dwcp/gateway serves them, and so can any HTTP server. */
export function openMonitor(node: DwcpNode, options: MonitorOptions = {}): Monitor {
  checkObject('node', node, 'flags', 'workloads')
  checkObject('options', options)
  refuseUnknown('openMonitor', options, ['control maxWorkloads'])
  const { maxWorkloads = WORKLOADS_LISTED } = options
  checkInteger('maxWorkloads', maxWorkloads, { min: 0 })
  const tally = new Tally(node.id)
  const healthOf = async (operation: 'status' | 'fleet'): Promise<Health | undefined> => {
    const result = await node.operations.call(operation, operation === 'status' ? { brief: true } : { limit: 0 }).catch(() => undefined)
    return isHealth(result) ? result : undefined
  }
  const closed = plain('the node is closed')
  return {
    pages: {
      async '/metrics'() {
        const [status, fleet] = await Promise.all([healthOf('status'), healthOf('fleet')])
        if (status === undefined || fleet === undefined) return closed
        const all = node.figures()
        const workloads = { listed: busiest(all, maxWorkloads), unlisted: Math.max(0, all.length - maxWorkloads) }
        return {
          status: 200,
          type: EXPOSITION_TYPE,
          body: expose({ node, status, fleet, tally, workloads, control: options.control?.stats({ statesOnlyOnLeader: true }) }),
        }
      },
      '/healthz': async () => ((await healthOf('status')) === undefined ? closed : plain()),
      async '/readyz'() {
        const status = await healthOf('status')
        if (status === undefined) return closed
        const { disk, isDraining } = node.fleet.nodes(node.id)[0] ?? {}
        if (isDraining) return plain('the node is draining')
        if (disk === 'failed') return plain('the disk of the node has failed')
        if (status.group?.hasMajority === false) return plain('the node reaches no majority of its group')
        const kinds = [...new Set(status.problems.map(({ kind }) => kind))]
        return kinds.length === 0 ? plain() : { ...plain(), body: `ok\nproblems: ${kinds.join(', ')}\n` }
      },
    },
    [Symbol.dispose]: () => tally[Symbol.dispose](),
  }
}

const isHealth = (result: unknown): result is Health => isRecord(result) && 'problems' in result

const plain = (fault?: string): MonitorPage => ({
  status: fault === undefined ? 200 : 503,
  type: 'text/plain; charset=utf-8',
  body: `${fault ?? 'ok'}\n`,
})
