import type { CostReport } from '@dwcp/cloud/internal'
import type { Command } from '../../command.js'
import { answerWith, type ControlCaller } from '../../connection/call.js'
import type { DirectoryFlags } from '../../connection/node-flags.js'
import { addControlFlags, withControl } from '../../connection/reach-control.js'
import type { Output } from '../../terminal/output.js'
import { formatTable, right } from '../../terminal/table.js'

export function addCostCommand(program: Command): void {
  addControlFlags(program.command('cost'))
    .summary('estimate the bill for rented machines')
    .description(
      'Estimates what the machines of each pool cost, by tenant. The prices are those of the specs; disks, traffic and taxes are not in it.',
    )
    .action((flags: DirectoryFlags) =>
      withControl(flags, async (_control, output, caller) => {
        const report = await costOf(caller)
        printCost(report, output)
        output.record(report)
      }),
    )
}

export const costOf = async (caller: ControlCaller): Promise<CostReport> =>
  answerWith<CostReport>(await caller.call('cost', {}), 'pools', 'machines')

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
  output.lines(lines)
  if (costs.length > 0) output.line(output.palette.dim('This is an estimate from the prices in the specs.'))
}
