import { messageOf, writeAddress } from '@dwcp/base'
import { isDwcpError, type LinkForecast } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { addDirectoryFlag, type DirectoryFlags } from '../../connection/node-flags.js'
import { type NodeStatus, statusOf } from '../../connection/running-node.js'
import { askEach, closeAll, noNodeText, reachNodes } from '../../connection/state-directory.js'
import type { Output } from '../../terminal/output.js'
import { checkProblems, failCheck, groupText, printProblems } from '../../terminal/problems.js'
import { formatTable, right } from '../../terminal/table.js'
import { formatByteRate, formatBytes, formatDuration, restartsText } from '../../terminal/units.js'
import { copiesText, offText, portsText, standbyText } from '../../terminal/workload-text.js'
import { imageLines } from '../machines/upgrade-image.js'

export function addPsCommand(program: Command): void {
  addDirectoryFlag(program.command('ps'))
    .summary('list the nodes of this user, with their workloads, links and flags')
    .description(
      'Lists the running nodes of this user, with their workloads, the measurements of their links, their flags, and what is wrong.',
    )
    .option('--check', 'fail unless a node runs and each is healthy')
    .json()
    .action(async ({ dir, check }: DirectoryFlags & { readonly check?: boolean }, { output }: Command) => {
      const nodes = await reachNodes(dir)
      const { answers, failures } = await askEach(nodes, statusOf)
      closeAll(nodes)
      for (const { error } of failures) if (isDwcpError(error, 'ERR_CORE_DENIED')) throw error
      const statuses = answers.map(({ directory, answer }) => ({ directory, ...answer }))
      const silent = failures.map(({ directory, error }) => ({ directory, message: messageOf(error) }))
      if (nodes.length === 0) output.line(noNodeText('start one with dwcp run simulation'))
      for (const status of statuses) print(status, status.directory, output)
      output.record({ nodes: statuses, ...(silent.length > 0 ? { silent } : {}) })
      for (const { message } of silent) failCheck(message)
      if (!check) return
      if (nodes.length === 0) failCheck('no node of this user runs')
      for (const { id, problems } of statuses) checkProblems(id, problems)
    })
}

function print(
  { id, pid, address, workloads: all, off = [], doors = [], links, flags, group, problems }: NodeStatus,
  directory: string,
  output: Output,
): void {
  const { bold, cyan, dim, yellow } = output.palette
  output.line(`${bold(id)}  ${cyan(writeAddress(address))}  ${dim(`process ${pid}, ${directory}`)}`)
  if (group !== undefined) output.line(`  group: ${groupText(group)}`)
  const isOff = (name: string): boolean => off.some((one) => one.id === name)
  const workloads = all.filter(({ id: name, state }) => !isOff(name) || !(state === 'ended' || state === 'moved'))
  const resting = off.filter((one) => !workloads.some(({ id: name }) => name === one.id))
  if (workloads.length + resting.length === 0) output.line('  no workloads')
  else {
    const hasCopies = workloads.some(({ durable }) => durable !== undefined)
    const rows = workloads.map(
      ({
        id: name,
        status,
        state,
        epoch,
        owner,
        phase,
        reason,
        durable,
        kind,
        shards,
        condition: guest,
        restarts,
        whyEmulated,
        bridge,
      }) => {
        const what = [
          shards === undefined ? kind : `one of ${shards} shards`,
          whyEmulated && 'emulated',
          bridge && `${bridge.mac} on ${bridge.name}`,
          guest?.name !== status && guest?.name,
          restartsText(restarts),
        ]
          .filter(Boolean)
          .join(', ')
        const more = phase ?? reason ?? (state === 'moved' ? `on ${owner ?? 'another node'}` : what)
        return [name, status, String(epoch), ...(hasCopies ? [durable ? copiesText(durable) : '—'] : []), more]
      },
    )
    for (const one of resting) {
      const { epoch = '—', reason } = all.find(({ id: name }) => name === one.id) ?? {}
      rows.push([
        one.id,
        one.status,
        String(epoch),
        ...(hasCopies ? ['—'] : []),
        [offText(one), one.isStopped ? undefined : reason].filter(Boolean).join('; '),
      ])
    }
    output.lines(formatTable(['workload', 'status', right('epoch'), ...(hasCopies ? ['copies'] : []), ''], rows), '  ')
    output.lines(workloads.flatMap(imageLines), '  ')
    for (const { id: name, standby } of workloads)
      if (standby) output.line(`  ${name} has a standby on ${standby.to}: ${standbyText(standby)}`)
    for (const { id: name, pending } of workloads) if (pending) output.line(`  ${name} has a pending change: ${pending}`)
    for (const { id: name, warnings = [] } of workloads) for (const text of warnings) output.line(yellow(`  ${name}: ${text}`))
  }
  if (doors.length > 0) {
    const rows = doors.map((door) => [door.workload, portsText(door), String(door.connections)])
    output.lines(formatTable(['workload', 'published ports', right('connections')], rows), '  ')
  }
  const known = links.filter(({ up, samples }) => up || samples > 0)
  if (known.length > 0) {
    const rows = known.map(({ peer, up, mode, forced, rttMs, bytesPerSecond, forecast, security, keyExchange, streams, carrier }) => [
      peer,
      up ? `${mode}${forced ? ' (forced)' : ''}` : 'down',
      rttMs === undefined ? '—' : formatDuration(rttMs),
      bytesPerSecond === undefined ? '—' : formatByteRate(bytesPerSecond),
      forecastText(forecast),
      keyExchange === undefined ? (security ?? '—') : `${security} ${keyExchange}`,
      String(streams ?? '—'),
      carrier ?? '—',
    ])
    const columns = ['link to', 'class', 'rtt', 'rate', 'next 10 s', 'security', 'streams', 'carrier']
    output.lines(formatTable(columns, rows), '  ')
  }
  printProblems(problems, output, '  ')
  if (flags.error !== undefined && problems === undefined) output.line(yellow(`  flags: ${flags.error}`))
  if (flags.flags.forceV1Mode) output.line(yellow('  flags: everything is forced to v1 behaviour'))
  output.line()
}

/** The forecast of a link's rate. Nodes of older versions do not report one. */
function forecastText(forecast: LinkForecast | undefined): string {
  const { p10, p90 } = forecast?.capacityBytesPerSecond ?? { p10: 0, p90: 0 }
  return p90 > 0 ? `${formatBytes(p10)} to ${formatByteRate(p90)}` : '—'
}
