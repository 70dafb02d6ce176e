import type { Address } from '@dwcp/interface'
import type { Command } from '../command.js'
import { addDirectoryFlag, type DirectoryFlags } from '../connection/node-flags.js'
import { parseAddress } from '../terminal/flag-values.js'
import { listenForInterruption } from '../terminal/interruption.js'

interface DashboardFlags extends DirectoryFlags {
  readonly listen?: Address
  readonly plaintext?: string
  readonly readOnly?: boolean
}

export function addDashboardCommand(program: Command): void {
  addDirectoryFlag(program.command('dashboard'))
    .summary('show the fleet in a browser')
    .description(
      'Serves a page that shows the workloads and the fleet of a running node and takes commands, and prints a link that logs in once.',
    )
    .parsed('--listen <host:port>', 'where to serve the page (default: 127.0.0.1, any free port)', parseAddress)
    .choice('--plaintext <where>', 'serve beyond loopback, although the page has no TLS', ['trusted-network'])
    .option('--read-only', 'give logins the role of a viewer, who can change nothing and sees no logs')
    .jsonLines()
    .action(async (flags: DashboardFlags, { output }: Command) => {
      const { dir, listen = { host: '127.0.0.1', port: 0 }, plaintext, readOnly = false } = flags
      using signal = listenForInterruption()
      const { runDashboard } = await import('./dashboard.js')
      await runDashboard({ directories: dir, listen, trustsNetwork: plaintext !== undefined, isReadOnly: readOnly, output, signal })
    })
}
