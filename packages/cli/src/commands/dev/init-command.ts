import { system } from '@dwcp/base'
import type { Command } from '../../command.js'
import { shellQuoted } from '../../terminal/shell-quoted.js'
import { TEMPLATES, type TemplateName } from './templates.js'

export function addInitCommand(program: Command): void {
  program
    .command('init')
    .summary('write a small web application to begin with')
    .description('Writes a project with a class, its page and a test, which runs at once. It replaces no file.')
    .argument('<directory>', 'where to write it; the directory is made if it does not exist')
    .choice('--template <name>', 'a chat room, or a board on which everybody paints', Object.keys(TEMPLATES), 'chat')
    .json()
    .action(async (directory: string, { template }: { readonly template: TemplateName }, { output }: Command) => {
      const { files, command } = await (await import('./write-project.js')).writeProject(directory, template)
      // cmd.exe knows neither single quotes nor comments.
      const steps = system().hasWindowsNames
        ? [`cd "${directory}"`, 'npm run dev']
        : [`cd ${shellQuoted(directory)}`, `npm run dev   ${output.palette.dim(`# ${command}`)}`]
      const text = [`${directory} has ${files.join(', ')}`, '', 'Start it, and open http://localhost:8080 in two windows:']
      output.tell([...text, ...steps.map((step) => `  ${step}`)], { directory, template, files, command })
    })
}
