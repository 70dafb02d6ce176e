import { InvalidArgumentError } from 'commander'
import type { Command } from '../../command.js'
import type { PlaceFlags } from './place.js'

const POLICIES = ['first-fit', 'best-fit', 'dot-product', 'fgd', 'fgd-coarse', 'learned', 'optimal', 'auto'] as const

export function addPlaceCommand(program: Command): void {
  program
    .command('place')
    .summary('simulate how well a cluster would be used')
    .description(
      'Places recorded tasks on recorded nodes. It prints the share of GPUs and CPUs that was allocated, the reasons why tasks found no place, and the time for a decision. Tasks arrive in a random order, and repeatedly, until they request more GPUs than the ratio allows. The table of nodes has the columns sn,cpu_milli,memory_mib,gpu,model; that of tasks name,cpu_milli,memory_mib,num_gpu,gpu_milli[,gpu_spec,creation_time,deletion_time]: docs/internals/decisions/011-placement.md.',
    )
    .requiredOption('--nodes <file>', 'a CSV file with the nodes')
    .requiredOption('--tasks <file>', 'a CSV file with the tasks')
    .choice(
      '--policy <policy>',
      'how nodes are chosen; optimal knows all tasks in advance, and gives an upper bound for large clusters',
      POLICIES,
      'auto',
    )
    .option('--arrival-ratio <ratio>', 'tasks arrive until they request this share of all GPUs', ratioOf, 1)
    .option('--seeds <number>', 'the number of random orders; the mean of them is printed', countOf, 10)
    .option('--moves <ratio>', 'the share of tasks that may be moved to make room for others', ratioOf, 0)
    .option('--departures', 'each task arrives and leaves once, at its recorded times; the results are means over time')
    .option('--explain', 'explain the place of each task in the first order')
    .json('print one JSON object for each order, and one for all at the end')
    .action(async (flags: PlaceFlags) => (await import('./place.js')).placeTasks(flags))
}

function ratioOf(text: string): number {
  const ratio = Number(text)
  if (text.trim() !== '' && ratio >= 0 && ratio <= 100) return ratio
  throw new InvalidArgumentError('A number from 0 to 100; 1 is all.')
}

function countOf(text: string): number {
  const count = Number(text)
  if (Number.isInteger(count) && count >= 1 && count <= 1000) return count
  throw new InvalidArgumentError('A whole number from 1 to 1000.')
}
