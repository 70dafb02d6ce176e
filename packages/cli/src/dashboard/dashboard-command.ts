import type { Address } from '@dwcp/interface'
import type { Command } from '../command.js'
import { parseAddress } from '../flag-values.js'
import { listenForInterruption } from '../interruption.js'
import { addDirectoryFlag, type DirectoryFlags } from '../node/node-flags.js'

interface DashboardFlags extends DirectoryFlags {
  readonly listen?: Address
  readonly plaintext?: string
}

export function addDashboardCommand(program: Command): void {
  addDirectoryFlag(program.command('dashboard'))
    .summary('show the fleet in a browser')
    .description('Serves a page that shows the fleet of a running node and moves its workloads, and prints a link that logs in once.')
    .parsed('--listen <host:port>', 'where to serve the page (default: 127.0.0.1, any free port)', parseAddress)
    .choice('--plaintext <where>', 'serve beyond loopback, although the page has no TLS', ['trusted-network'])
    .jsonLines()
    .action(async ({ dir, listen = { host: '127.0.0.1', port: 0 }, plaintext }: DashboardFlags, { output }: Command) => {
      using signal = listenForInterruption()
      const { runDashboard } = await import('./dashboard.js')
      await runDashboard({ directories: dir, listen, trustsNetwork: plaintext !== undefined, output, signal })
    })
}
