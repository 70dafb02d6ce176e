import type { ControlArguments } from '@dwcp/base'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { addDirectoryFlag, type DirectoryFlags, expectedIn } from '../../connection/node-flags.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { formatBytes, parseBytes, parseDuration, wholeNumber } from '../../terminal/units.js'
import { addExecCommand } from './exec-command.js'
import { reachMachine } from './reach-machine.js'

interface Outcome {
  readonly condition: string
  readonly isClean?: boolean
  readonly sizeBytes?: number
}

interface RebootFlags extends DirectoryFlags {
  readonly timeout?: number
  readonly force?: boolean
}

export function addGuestCommands(program: Command): void {
  const add = (name: string): Command => addDirectoryFlag(program.command(name)).argument('<machine>')
  add('console')
    .summary('connect to the serial console of a virtual machine')
    .description(
      'Prints what a guest has written to its serial console, and keeps printing, also when the machine moves. What you type goes to the guest; Ctrl-] ends. Piped input is typed too, and the command ends when the guest has been silent for two seconds after it.',
    )
    .option('--history', 'print what the guest has written until now, and end')
    .option('--follow', 'type nothing, and print until Ctrl-C')
    .conflicts('history')
    .action(async (machine: string, flags: DirectoryFlags) => (await import('./console.js')).runConsole(machine, flags))
  addExecCommand(program)
  add('reboot')
    .summary('shut a guest down and boot it again')
    .description('Presses the power button of a virtual machine, and resets the machine when its guest has shut down, or after --timeout.')
    .parsed('--timeout <duration>', 'how long the guest may take to shut down (default: 90s)', parseDuration)
    .option('--force', 'reset it at once; the guest loses what it has not written to its disks')
    .conflicts('timeout')
    .expects()
    .json()
    .action(async (workload: string, { force, timeout, ...flags }: RebootFlags, { output }: Command) => {
      const outcome = await give('reboot', { workload, timeoutMs: force ? 0 : timeout }, flags)
      const now = outcome.condition === 'running' ? 'boots again' : `stands still in the state ${outcome.condition}`
      output.tell(`${workload} ${outcome.isClean ? 'has shut down' : 'was reset without shutting down'}, and ${now}`, outcome)
    })
  add('pause')
    .summary('pause a virtual machine')
    .description('Stops the processors of a virtual machine. It keeps its memory, and stays paused when it moves.')
    .expects()
    .json()
    .action(async (workload: string, flags: DirectoryFlags, { output }: Command) => {
      const outcome = await give('pause', { workload }, flags)
      output.tell(conditionText(workload, outcome), outcome)
    })
  add('resume')
    .summary('resume a paused virtual machine')
    .description('Resumes a guest that is paused or asleep, also one that a full disk of its host has paused.')
    .expects()
    .json()
    .action(async (workload: string, flags: DirectoryFlags, { output }: Command) => {
      const outcome = await give('resume', { workload }, flags)
      output.tell(conditionText(workload, outcome), outcome)
    })
  add('grow-disk')
    .summary('make a disk of a running virtual machine larger')
    .description(
      'Makes a disk larger while its guest runs. The guest sees that at once, and has to grow its partition and its file system itself. The machine keeps the size through moves and boots, so its definition need not change.',
    )
    .argument('<size>', 'the new size, such as 40GiB')
    .parsed('--disk <name>', 'which of the definition’s disks: its name, or its number from 0', nameOrNumber, 0)
    .expects()
    .json()
    .action(
      async (
        workload: string,
        size: string,
        { disk, ...flags }: DirectoryFlags & { readonly disk: number | string },
        { output }: Command,
      ) => {
        const outcome = await give('grow-disk', { workload, disk, sizeBytes: parseBytes(size, 'the size') }, flags)
        output.tell(`disk ${disk} of ${workload} has ${formatBytes(outcome.sizeBytes ?? 0)} now`, { ...outcome, disk })
      },
    )
}

const nameOrNumber = (text: string, flag: string): number | string => (/^[a-z]/.test(text) ? text : wholeNumber(0)(text, flag))

async function give(
  operation: string,
  args: ControlArguments & { readonly workload: string },
  flags: DirectoryFlags,
): Promise<Outcome & { readonly workload: string }> {
  using signal = listenForInterruption()
  using node = await reachMachine(operation, args.workload, flags.dir)
  const answer = await node.caller.call(operation, { ...args, ...expectedIn(flags) }, { signal })
  return { workload: args.workload, ...answerWith<Outcome>(answer, 'condition') }
}

const conditionText = (machine: string, { condition }: Outcome): string =>
  `${machine} ${condition === 'running' ? 'runs' : condition === 'paused' ? 'is paused' : `stands still in the state ${condition}`}`
