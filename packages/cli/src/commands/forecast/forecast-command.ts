import { InvalidArgumentError } from 'commander'
import type { Command } from '../../command.js'
import type { ForecastFlags } from './forecast.js'

export function addForecastCommand(program: Command): void {
  program
    .command('forecast')
    .summary('measure how well the rates of links can be predicted')
    .description(
      'Predicts each recorded rate from the earlier ones, and prints the accuracy beside that of simple rules. FILE is a CSV table with the columns trace,time_s,mbps[,rtt_ms,retx,cwnd_kb]. All figures are in percent: docs/internals/decisions/010-forecasts.md.',
    )
    .argument('<file>', 'the traces; - reads the standard input')
    .option(
      '--horizon <list>',
      'comma-separated numbers of observations; the mean rate over the next ones is predicted',
      horizonsOf,
      [1, 5],
    )
    .choice('--mode <mode>', 'the class of the links (default: by their round trips)', ['internet', 'datacenter'])
    .option('--plot <file>', 'write a chart of the first horizon, as SVG')
    .json('print one JSON object for each trace, and one for all at the end')
    .action(async (file: string, flags: ForecastFlags) => (await import('./forecast.js')).forecastFile(file, flags))
}

const MAX_HORIZON = 60

function horizonsOf(text: string): readonly number[] {
  const horizons = text.split(',').map(Number)
  const isRight = horizons.every((horizon) => Number.isInteger(horizon) && horizon >= 1 && horizon <= MAX_HORIZON)
  if (!isRight) throw new InvalidArgumentError(`Whole numbers from 1 to ${MAX_HORIZON}, by commas.`)
  return [...new Set(horizons)]
}
