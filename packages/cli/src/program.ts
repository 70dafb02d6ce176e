import { Help } from 'commander'
import type { Command } from './command.js'
import { addAuditCommand } from './commands/audit/audit-command.js'
import { addBackupCommand } from './commands/backup/backup-command.js'
import { addCostCommand } from './commands/cloud/cost-command.js'
import { addDeltaCommand } from './commands/delta/delta-command.js'
import { addDevCommand } from './commands/dev/dev-command.js'
import { addInitCommand } from './commands/dev/init-command.js'
import { addDoctorCommand } from './commands/doctor/doctor-command.js'
import { addFlagsCommand } from './commands/flags/flags-command.js'
import { addCopiesCommand } from './commands/fleet/copies-command.js'
import { addFleetCommand } from './commands/fleet/fleet-command.js'
import { addJobsCommand } from './commands/fleet/jobs-command.js'
import { addPsCommand } from './commands/fleet/ps-command.js'
import { addForecastCommand } from './commands/forecast/forecast-command.js'
import { addTokenCommand } from './commands/gateway/token-command.js'
import { addClusterCommand } from './commands/group/cluster-command.js'
import { addKvCommand } from './commands/group/kv-command.js'
import { addKubeCommand } from './commands/kube/kube-command.js'
import { addExportDisksCommand } from './commands/machines/export-command.js'
import { addGuestCommands } from './commands/machines/guest-commands.js'
import { addSnapshotCommand } from './commands/machines/snapshot-command.js'
import { addKernelCommand } from './commands/machines/start-image.js'
import { addDrainCommand } from './commands/moves/drain-command.js'
import { addMoveCommands } from './commands/moves/move-commands.js'
import { addPeerCommand } from './commands/peers/peer-command.js'
import { addPlaceCommand } from './commands/place/place-command.js'
import { addIdentityCommand } from './commands/security/identity-command.js'
import { addTrustCommand } from './commands/security/trust-command.js'
import { addServiceCommand } from './commands/service/service-command.js'
import { addEnvCommands } from './commands/settings/env-commands.js'
import { addLogsCommand } from './commands/settings/logs-command.js'
import { addSpecCommands } from './commands/specs/spec-commands.js'
import { addStateCommand } from './commands/state/state-command.js'
import { addTelemetryCommand } from './commands/telemetry/telemetry-command.js'
import { addTransferCommands } from './commands/transfer/transfer-commands.js'
import { addClientCommands } from './commands/workloads/client-commands.js'
import { addObjectsCommand } from './commands/workloads/objects-command.js'
import { addOrderCommands } from './commands/workloads/order-commands.js'
import { addRevertCommand } from './commands/workloads/revert-command.js'
import { addStartCommands } from './commands/workloads/start-commands.js'
import { addDeleteDisksCommand, addStopCommand } from './commands/workloads/stop-commands.js'
import { addNodeCommands } from './daemon/commands.js'
import { addDashboardCommand } from './dashboard/dashboard-command.js'
import { addDemoCommand } from './demo/demo-command.js'
import { EXIT } from './errors.js'
import { createRootCommand } from './root-command.js'

/** The commands of daily work. The help lists the others only with `--all`. */
const DAILY = ['demo', 'help', 'run', 'start', 'stop', 'upgrade', 'end', 'logs', 'migrate', 'ps', 'fleet', 'apply', 'service']

const MORE = `
"dwcp help --all" lists all commands, also those for classes, virtual machines,
backups, clusters and files.`

const EXIT_CODES = `
Exit status: ${EXIT.done} done, ${EXIT.failed} failed, ${EXIT.usage} wrong usage, ${EXIT.notHere} not possible on this host, ${EXIT.notVerified} the state is not right, ${EXIT.interrupted} interrupted.
Errors begin with a code; the README of @dwcp/cli has cause and remedy of each.`

/** Creates the parser with all commands of `dwcp`. The code of a command is loaded only when it runs, so that --help is quick. */
export function createProgram(version: string): Command {
  const program = createRootCommand(version).commandsGroup('Try it:')
  addDemoCommand(program)
  addDoctorCommand(program)
  program.commandsGroup('Write an application:')
  addInitCommand(program)
  addDevCommand(program)
  program.commandsGroup('Run workloads:')
  addNodeCommands(program)
  addStartCommands(program)
  addStopCommand(program)
  addOrderCommands(program)
  addRevertCommand(program)
  addClientCommands(program)
  addObjectsCommand(program)
  addEnvCommands(program)
  addLogsCommand(program)
  program.commandsGroup('Operate virtual machines:')
  addGuestCommands(program)
  addSnapshotCommand(program)
  addExportDisksCommand(program)
  addDeleteDisksCommand(program)
  addKernelCommand(program)
  program.commandsGroup('Move workloads:')
  addMoveCommands(program)
  addDrainCommand(program)
  addJobsCommand(program)
  program.commandsGroup('Watch the fleet:')
  addPsCommand(program)
  addFleetCommand(program)
  addDashboardCommand(program)
  addTelemetryCommand(program)
  program.commandsGroup('Declare what should run:')
  addSpecCommands(program)
  addAuditCommand(program)
  addCostCommand(program)
  program.commandsGroup('Keep data:')
  addKvCommand(program)
  addStateCommand(program)
  addCopiesCommand(program)
  addBackupCommand(program)
  program.commandsGroup('Operate a cluster:')
  addServiceCommand(program)
  addClusterCommand(program)
  addFlagsCommand(program)
  addIdentityCommand(program)
  addTrustCommand(program)
  addTokenCommand(program)
  addKubeCommand(program)
  addPeerCommand(program)
  program.commandsGroup('Send files:')
  addTransferCommands(program)
  addDeltaCommand(program)
  program.commandsGroup('Study recordings:')
  addForecastCommand(program)
  addPlaceCommand(program)
  return addHelp(program)
}

/** Call it last, because commands inherit the settings that their parent has when they are added. */
function addHelp(program: Command): Command {
  const isWhole = (): boolean => program.args.includes('--all')
  return program
    .commandsGroup('Try it:')
    .helpCommand('help [command]', 'list the options of a command, or with --all every command')
    .addHelpText('after', () => (isWhole() ? EXIT_CODES : `${MORE}\n${EXIT_CODES}`))
    .configureHelp({
      // With their arguments, the commands would leave no room for their summaries in 80 columns.
      subcommandTerm: (command) => command.name(),
      // Only the text is shortened: a mistyped name is still compared with all commands.
      formatHelp(command, help) {
        const listed = help.visibleCommands(command).filter((one) => isWhole() || DAILY.includes(one.name()))
        return Help.prototype.formatHelp.call(help, command, Object.assign(help, { visibleCommands: () => listed }))
      },
    })
}
