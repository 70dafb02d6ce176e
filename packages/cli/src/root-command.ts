import { Command } from './command.js'

/** Creates the parser of `dwcp` without any command. Those that are added inherit its settings. */
export function createRootCommand(version: string): Command {
  return new Command('dwcp')
    .description('Moves running programs and virtual machines between hosts, and operates the fleet that runs them.')
    .version(version)
    .showHelpAfterError('(dwcp help <command> lists its options)')
    .exitOverride()
}
