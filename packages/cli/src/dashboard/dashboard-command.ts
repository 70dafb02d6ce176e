import type { Address } from '@dwcp/interface'
import { type Command, Option } from 'commander'
import { parseAddress } from '../address.js'
import { listenForInterruption } from '../interruption.js'
import { addDirectoryFlag, type DirectoryFlags } from '../node/node-flags.js'
import { outputFor } from '../output.js'

interface DashboardFlags extends DirectoryFlags {
  readonly listen?: Address
  readonly plaintext?: string
}

export function addDashboardCommand(program: Command): void {
  addDirectoryFlag(program.command('dashboard'))
    .summary('show the fleet in a browser')
    .description('Serves a page that shows the fleet of a running node and moves its workloads, and prints a link that logs in once.')
    .option('--listen <host:port>', 'where to serve the page (default: 127.0.0.1, any free port)', (text) => parseAddress(text, '--listen'))
    .addOption(new Option('--plaintext <where>', 'serve beyond loopback, although the page has no TLS').choices(['trusted-network']))
    .option('--json', 'print one JSON object on each line')
    .action(async ({ dir, listen = { host: '127.0.0.1', port: 0 }, plaintext, json }: DashboardFlags) => {
      using interruption = listenForInterruption()
      const { runDashboard } = await import('./dashboard.js')
      await runDashboard({
        directories: dir,
        listen,
        trustsNetwork: plaintext !== undefined,
        output: outputFor(json),
        signal: interruption.signal,
      })
    })
}
