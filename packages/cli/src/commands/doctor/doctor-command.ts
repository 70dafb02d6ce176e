import { resolve } from 'node:path'
import type { Command } from '../../command.js'
import { stateRoot } from '../../connection/state-directory.js'
import { EXIT } from '../../errors.js'
import type { Output } from '../../terminal/output.js'
import type { Check } from './check.js'

export function addDoctorCommand(program: Command): void {
  program
    .command('doctor')
    .summary('check what this host supports, and how to get the rest')
    .description(
      `Tests the features of this host that DWCP can use. For each missing one it prints the reason and the remedy. The exit status is ${EXIT.failed} only if a required feature is missing.`,
    )
    .option('--dir <directory>', 'the data directory to check, whose node is asked for its fleet (default: the one that nodes use)')
    .repeated(
      '--bridge <names>',
      'check that this user can put a machine on these bridges; can be repeated (default: those that the node offers)',
      (text) => text.split(',').map((name) => name.trim()),
    )
    .json()
    .action(async ({ bridge, dir }: { readonly dir?: string; readonly bridge?: readonly string[] }, { output }: Command) => {
      const { examineHost, hasEverythingNeeded: isFit } = await import('./doctor.js')
      const checks = await examineHost(dir === undefined ? stateRoot() : resolve(dir), dir === undefined ? [] : [dir], bridge)
      const fit = isFit(checks)
      print(checks, output)
      output.line()
      output.tell(fit ? 'Everything that is needed is here.' : 'Something that is needed is missing: see needed above.', { fit, checks })
      process.exitCode = fit ? EXIT.done : EXIT.failed
    })
}

function print(checks: readonly Check[], { line, palette }: Output): void {
  const { dim, green, red, yellow } = palette
  const width = Math.max(...checks.map(({ title }) => title.length))
  for (const { title, status, needed, detail, remedy } of checks) {
    const word = status === 'ok' ? green('ok     ') : status === 'warning' ? yellow('warning') : needed ? red('needed ') : yellow('missing')
    line(`${word}  ${title.padEnd(width)}  ${detail}`)
    if (remedy !== undefined) line(dim(`${' '.repeat(width + 11)}→ ${remedy}`))
  }
}
