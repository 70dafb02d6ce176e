import type { Command } from '../../command.js'
import { addDirectoryFlag } from '../../connection/node-flags.js'
import type { ExecFlags } from './exec.js'

export function addExecCommand(program: Command): void {
  addDirectoryFlag(program.command('exec'))
    .summary('run a command or a shell in the machine of an image')
    .description(
      'Runs a command beside that of a container image, with the same files, variables, user and directory. It gets the standard streams, and its exit status becomes this one. Options must come before the command. Every viewer can read the command in the audit log, so pass a secret by --env or as input.',
    )
    .argument('<machine>')
    .argument('[command...]', 'the program and its arguments (default: sh)')
    .option('-t, --tty', 'give it a terminal (default: if all three streams are terminals)')
    .option('-T, --no-tty', 'give it no terminal')
    .option('-i, --interactive', 'changes nothing, since the input is always passed on')
    .repeated('-e, --env <NAME=value>', 'a further variable; can be repeated')
    .option('-u, --user <user>', 'a name or a number, with or without :GROUP (default: that of the image)')
    .option('-w, --workdir <directory>', 'where it runs (default: as in the image)')
    .expects()
    .action(async (machine: string, command: readonly string[], flags: ExecFlags) => {
      process.exitCode = await (await import('./exec.js')).runExec(machine, command.length > 0 ? command : ['sh'], flags)
    })
}

/** Puts `--` before the command of an `exec`, so that its options, such as `-i` or `--version`, are not taken for ours. */
export function withCommandApart(program: Command, words: readonly string[]): readonly string[] {
  const options = program.commands.find((command) => command.name() === 'exec')?.options.filter(({ required }) => required) ?? []
  let operands = 0
  for (let at = 1; at < words.length && words[at] !== '--'; at++) {
    // Short options may stand together, as in `-itu root`.
    const word = words[at]?.replace(/^-[itT]+(?=.)/, '-') ?? ''
    if (options.some(({ long, short }) => word === long || word === short)) at++
    else if (!word.startsWith('-') && ++operands === 2) return words.toSpliced(at, 0, '--')
  }
  return words
}
