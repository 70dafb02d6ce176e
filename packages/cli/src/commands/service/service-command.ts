import { Command } from '../../command.js'
import { type NodeFlags, nodeFlags } from '../../daemon/commands.js'
import { usageError } from '../../errors.js'
import type { ServiceFlags } from './install-unit.js'

export function addServiceCommand(program: Command): void {
  program
    .command('service')
    .summary('run the node of this host as a service of systemd')
    .description(
      'Makes the user dwcp and the unit dwcp, and starts the node with its metrics at 127.0.0.1:7480. Type it as root. It can be repeated, and then restarts the node only if something has changed.',
    )
    .argument('[options...]', 'options of "dwcp node", which replace OPTIONS in /etc/dwcp (default: those that are there)')
    .allowUnknownOption()
    .option('--new-cluster <name>', 'make a new cluster and its group, as "dwcp trust init --group" does')
    .option('--token <token>', 'join with this token at the address of --join, as "dwcp trust join" does; - for standard input')
    .conflicts('newCluster')
    .option('--node-id <name>', 'the permanent name of a new node (default: derived from its key)')
    .dryRun()
    .json()
    .action(async (words: readonly string[], flags: ServiceFlags, { output }: Command) => {
      // A mistake shows here, and not in the log of a service that fails again and again.
      const node = nodeFlags(new Command('dwcp node')).exitOverride().parse(words, { from: 'user' }).opts<NodeFlags>()
      if (node.identity !== undefined) throw usageError('--identity: the service has its identity in the home of its user')
      await (await import('./install-unit.js')).installService({ ...flags, words, node }, output)
    })
}
