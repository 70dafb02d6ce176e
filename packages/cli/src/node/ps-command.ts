import { writeAddress } from '@dwcp/base'
import type { LinkForecast } from '@dwcp/interface'
import type { Command } from 'commander'
import { type Output, outputFor } from '../output.js'
import { reachNodes } from '../state-directory.js'
import { formatTable, right } from '../table.js'
import { formatByteRate, formatBytes, formatDuration } from '../units.js'
import { addDirectoryFlag } from './node-flags.js'
import { type NodeStatus, statusOf } from './running-node.js'
import { copiesText } from './workload-text.js'

interface PsFlags {
  readonly dir: readonly string[]
  readonly json?: boolean
}

export function addPsCommand(program: Command): void {
  addDirectoryFlag(program.command('ps'))
    .summary('list the nodes of this user, with their workloads, links and flags')
    .description('Lists the running nodes of this user, with their workloads, the measurements of their links, and their flags.')
    .option('--json', 'print one JSON object')
    .action(async ({ dir, json = false }: PsFlags) => {
      const output = outputFor(json)
      const nodes = await reachNodes(dir)
      const statuses: { readonly directory: string; readonly status: NodeStatus }[] = []
      try {
        for (const node of nodes) statuses.push({ directory: node.directory, status: await statusOf(node) })
      } finally {
        for (const { caller } of nodes) caller.close()
      }
      if (statuses.length === 0) output.line('no node of this user runs; start one with: dwcp run simulation')
      for (const { directory, status } of statuses) print(status, directory, output)
      output.record({ nodes: statuses.map(({ directory, status }) => ({ directory, ...status })) })
    })
}

function print({ id, pid, address, workloads, links, flags }: NodeStatus, directory: string, output: Output): void {
  const { bold, cyan, dim, yellow } = output.palette
  output.line(`${bold(id)}  ${cyan(writeAddress(address))}  ${dim(`process ${pid}, ${directory}`)}`)
  if (workloads.length === 0) output.line('  no workloads')
  else {
    const hasCopies = workloads.some(({ durable }) => durable !== undefined)
    const rows = workloads.map(({ id: name, state, epoch, owner, phase, reason, durable }) => {
      const more = phase ?? reason ?? (state === 'moved' ? `to ${owner ?? 'another node'}` : '')
      const condition = durable === undefined || durable.condition === 'running' ? state : durable.condition
      return [name, condition, String(epoch), ...(hasCopies ? [durable ? copiesText(durable) : '—'] : []), more]
    })
    for (const line of formatTable(['workload', 'state', right('epoch'), ...(hasCopies ? ['copies'] : []), ''], rows))
      output.line(`  ${line}`)
  }
  const known = links.filter(({ up, samples }) => up || samples > 0)
  if (known.length > 0) {
    const rows = known.map(({ peer, up, mode, forced, rttMs, bytesPerSecond, forecast, security, streams, carrier }) => [
      peer,
      up ? `${mode}${forced ? ' (forced)' : ''}` : 'down',
      rttMs === undefined ? '—' : formatDuration(rttMs),
      bytesPerSecond === undefined ? '—' : formatByteRate(bytesPerSecond),
      forecastText(forecast),
      security ?? '—',
      String(streams ?? '—'),
      carrier ?? '—',
    ])
    const columns = ['link to', 'class', 'rtt', 'rate', 'next 10 s', 'security', 'streams', 'carrier']
    for (const line of formatTable(columns, rows)) output.line(`  ${line}`)
  }
  if (flags.error !== undefined) output.line(yellow(`  flags: ${flags.error}`))
  if (flags.flags.forceV1Mode) output.line(yellow('  flags: everything is forced to v1 behaviour'))
  output.line()
}

/** The forecast of a link's rate. Nodes of older versions do not report one. */
function forecastText(forecast: LinkForecast | undefined): string {
  const { p10, p90 } = forecast?.capacityBytesPerSecond ?? { p10: 0, p90: 0 }
  return p90 > 0 ? `${formatBytes(p10)} to ${formatByteRate(p90)}` : '—'
}
