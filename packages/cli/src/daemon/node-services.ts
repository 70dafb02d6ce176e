import { writeAddress } from '@dwcp/base'
import type { DwcpNode, NodeGroupOptions } from '@dwcp/core'
import type { Address } from '@dwcp/interface'
import type { RentingNode } from '../commands/cloud/renting.js'
import type { Gateways } from '../commands/gateway/gateway-flags.js'
import { asUsageError } from '../errors.js'
import type { NodeLog } from '../terminal/node-log.js'

export interface ServiceOptions extends Gateways, RentingNode {
  /** Present if other nodes may join here. */
  readonly invitation?: object
  /** The directory of the node's identity and trust store. */
  readonly membership?: string
  /** The node's group, given by the first members. The list is empty if the members add this node later. */
  readonly group?: NodeGroupOptions
  /** The port for other clusters. */
  readonly federation?: Address
}

/** What runs beside a node, above `@dwcp/core`. */
type Service = Disposable | AsyncDisposable | undefined

/**
 * Loads what `dwcp node` runs beside its node, and gives the function that starts it. The node's control socket is open by then, so
 * whatever adds operations must do that before the first `await`.
 */
export async function loadServices(
  options: ServiceOptions,
  { logger, tell }: NodeLog,
): Promise<(node: DwcpNode) => Promise<AsyncDisposable>> {
  const { api, federation: listen, group, membership: directory, security } = options
  const gateway = (api ?? group) && (await import('@dwcp/gateway'))
  const plane = group && (await import('@dwcp/control'))
  const peers = group && directory !== undefined ? await import('@dwcp/federation') : undefined
  const cloud = group && (await import('../commands/cloud/renting.js'))
  const renting = options.invitation && directory !== undefined ? cloud?.rentingOf(directory, options) : undefined
  const telemetry = api && (await import('@dwcp/telemetry'))
  const { unusableCredentials } = await import('../files/credential-files.js')
  return async (node) => {
    const started: Service[] = [node.reportProblems(unusableCredentials)]
    const close = async (): Promise<void> => {
      for (const service of started.splice(0).toReversed()) {
        await using _closed = service
      }
    }
    try {
      const control = plane?.startControl(node, { logger })
      started.push(control, control && cloud?.startCloud(node, control, { renting, logger }))
      if (group) started.push(gateway?.addTokenOperations(node))
      if (peers && control && directory !== undefined) {
        const federation = await peers.startFederation(node, control, { directory, listen, postQuantum: security.postQuantum, logger })
        started.push(federation)
        const { address } = federation
        if (address) tell('federation', 'info', `other clusters reach it at ${writeAddress(address)}`, { event: 'federation', address })
      }
      if (api && gateway && telemetry) {
        const monitor = telemetry.openMonitor(node, { control, maxWorkloads: options.metricsWorkloads })
        started.push(monitor)
        const served = await gateway.serveApi(node, { ...api, pages: monitor.pages, logger }).catch(asUsageError)
        started.push(served)
        const note = group || api.oidc ? '' : '; it takes no commands, since tokens need --group'
        tell('api', 'info', `the API is at ${served.url}${note}`, { event: 'api', url: served.url })
      }
      return { [Symbol.asyncDispose]: close }
    } catch (error) {
      await close()
      throw error
    }
  }
}

/** Opens the port of `--http`. This comes after the start of the workload, so that the first request finds it. */
export async function serveHttp(node: DwcpNode, { http }: Gateways, { logger, tell }: NodeLog): Promise<AsyncDisposable | undefined> {
  if (http === undefined) return undefined
  const { workload, ...options } = http
  const served = await (await import('@dwcp/gateway')).serveProgram(node, workload, { ...options, logger })
  tell('http', 'info', `${workload} is served at ${served.url}`, { event: 'http', workload, url: served.url })
  return served
}
