import { once } from 'node:events'
import { createServer } from 'node:http'
import { hostname } from 'node:os'
import { messageOf, writeAddress } from '@dwcp/base'
import { type Address, isDwcpError } from '@dwcp/interface'
import { DASHBOARD_LIMIT } from '../connection/fleet-counts.js'
import { reachFleet } from '../connection/reach-fleet.js'
import { reachNode } from '../connection/state-directory.js'
import { usageError } from '../errors.js'
import type { Output } from '../terminal/output.js'
import { Access } from './access.js'
import { askForTenant, FleetFeed } from './fleet-feed.js'
import { createRoutes } from './routes.js'

export interface DashboardOptions {
  readonly directories: readonly string[]
  readonly listen: Address
  readonly trustsNetwork: boolean
  /** Whether logins have only the role of a viewer. */
  readonly isReadOnly?: boolean
  readonly output: Output
  readonly signal: AbortSignal
}

const LOOPBACK = /^(localhost|::1|127(\.\d+){3})$/
const MAX_CONNECTIONS = 128

/** Serves the page until the signal aborts. @throws `ERR_CLI_NO_NODE`, `ERR_CLI_CONTROL`, `ERR_CLI_USAGE` */
export async function runDashboard(options: DashboardOptions): Promise<void> {
  const { directories, listen, trustsNetwork, isReadOnly = false, output, signal } = options
  if (!trustsNetwork && !LOOPBACK.test(listen.host)) {
    throw usageError(
      `--listen ${writeAddress(listen)}: the page has no TLS. Forward its port with ssh -L, or add --plaintext trusted-network`,
    )
  }
  const feed = await openFeed(directories)
  const host = listen.host === '0.0.0.0' || listen.host === '::' ? hostname() : listen.host
  const access = new Access(host, () => printLink('A browser has logged in. This link logs in another one:'))
  const server = createServer({ requestTimeout: 10_000 }, await createRoutes(access, feed, isReadOnly))
  server.maxConnections = MAX_CONNECTIONS
  await once(server.listen(listen), 'listening').catch((error: unknown) => {
    throw usageError(`--listen ${writeAddress(listen)}: ${messageOf(error)}`, error)
  })
  const bound = server.address()
  const port = typeof bound === 'object' && bound !== null ? bound.port : listen.port
  function printLink(sentence: string): void {
    const url = `http://${writeAddress({ host, port })}${access.loginPath}`
    output.line(sentence)
    output.tell(`  ${output.palette.cyan(url)}`, { event: 'login', url })
  }
  printLink(
    `The dashboard of ${feed.state.isTenant ? 'your workloads' : `node ${feed.state.fleet.self}`} runs until Ctrl-C. This link logs in once:`,
  )
  await feed.follow(signal)
  server.close().closeAllConnections()
  await once(server, 'close')
}

async function openFeed(directories: readonly string[]): Promise<FleetFeed> {
  try {
    const { caller, directory, view } = await reachFleet(directories, DASHBOARD_LIMIT)
    caller.close()
    return new FleetFeed(directory, view, false)
  } catch (error) {
    const [url] = directories
    if (url === undefined || !isDwcpError(error, 'ERR_CORE_DENIED')) throw error
    using node = await reachNode(url)
    return new FleetFeed(url, await askForTenant(node.caller), true)
  }
}
