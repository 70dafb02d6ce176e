import type { CostReport } from '@dwcp/cloud'
import type { Command } from 'commander'
import { answerWith } from '../control/call.js'
import type { Output } from '../output.js'
import { type ControlFlags, withControl } from '../specs/reach-control.js'
import { addControlFlags } from '../specs/spec-commands.js'
import { formatTable, right } from '../table.js'

export function addCostCommand(program: Command): void {
  addControlFlags(program.command('cost'))
    .summary('estimate the bill for rented machines')
    .description(
      'Estimates what the machines of each pool cost, by tenant. The prices are those of the specs; disks, traffic and taxes are not in it.',
    )
    .action((flags: ControlFlags) =>
      withControl(flags, async (_control, output, caller) => {
        const report = answerWith<CostReport>(await caller.call('cost', {}), 'pools', 'machines')
        printCost(report, output)
        output.record(report)
      }),
    )
}

export function printCost({ machines, pools }: CostReport, output: Output): void {
  const usd = (amount: number): string => amount.toFixed(4)
  const costs = pools.flatMap(({ name, since, tenants, ...all }) => [
    [name, '(all)', usd(all.usdPerHour), usd(all.usd), since],
    ...tenants.map((share) => ['', share.tenant, usd(share.usdPerHour), usd(share.usd)]),
  ])
  const rented = machines.map(({ name, pool, state, type, usdPerHour }) => [name, pool, type, state, usd(usdPerHour)])
  const lines = [
    ...(costs.length === 0
      ? ['no machine has been rented yet']
      : formatTable(['POOL', 'TENANT', right('USD/HOUR'), right('USD SO FAR'), 'SINCE'], costs)),
    ...(rented.length === 0 ? [] : ['', ...formatTable(['MACHINE', 'POOL', 'TYPE', 'STATE', right('USD/HOUR')], rented)]),
  ]
  for (const line of lines) output.line(line)
  if (costs.length > 0) output.line(output.palette.dim('This is an estimate from the prices in the specs.'))
}
