import { writeAddress } from '@dwcp/base'
import type { FleetMember, FleetWorkload, RelayedLink } from '@dwcp/core'
import type { Command } from '../command.js'
import type { FleetView } from '../control/fleet-view.js'
import { addDirectoryFlag, type DirectoryFlags } from '../control/node-flags.js'
import { isFleetView, reachFleet } from '../control/reach-fleet.js'
import { listenForInterruption } from '../interruption.js'
import { copiesText, offText } from '../node/workload-text.js'
import { checkProblems, groupText } from '../problems.js'
import { formatTable, right } from '../table.js'
import { formatBytes } from '../units.js'

interface FleetFlags extends DirectoryFlags {
  readonly watch?: boolean
  readonly check?: boolean
}

/** How many links are named for one relay. `--json` has all of them. */
const LINKS_NAMED_MAX = 8

export function addFleetCommand(program: Command): void {
  addDirectoryFlag(program.command('fleet'))
    .summary('list the nodes and workloads of the whole fleet')
    .description(
      'Lists the nodes of the fleet with their state and free room, what runs where, and what is wrong, as a node of this user sees them.',
    )
    .option('--watch', 'print the lists again whenever they change, until Ctrl-C')
    .option('--check', 'fail unless all is well')
    .conflicts('watch')
    .json('print one JSON object; with --watch, one on each line')
    .action(async ({ dir, check, watch = false }: FleetFlags, { output }: Command) => {
      using signal = listenForInterruption({ isWatching: watch })
      let shown = ''
      const print = (view: FleetView): void => {
        output.record(view)
        const lines = fleetLines(view)
        if (lines.join('\n') === shown) return
        if (watch && output.live) output.clear()
        else if (shown !== '') output.line()
        output.lines(lines)
        shown = lines.join('\n')
      }
      using node = await reachFleet(dir)
      const { caller, view } = node
      try {
        if (watch) {
          const { withStatuses } = await import('../control/older-statuses.js')
          await caller.call('fleet-watch', {}, { signal, onEvent: (event) => isFleetView(event) && print(withStatuses(event)) })
        } else print(view)
        if (check) checkProblems(view.self, view.problems)
      } catch (error) {
        if (!signal.aborted) throw error
      }
    })
}

function fleetLines(view: FleetView): readonly string[] {
  const { name, self, nodes, workloads, off = [], unrelatedDisks = [], group, down = [], problems = [], relayed = [] } = view
  // One that moves while it is off is among the workloads.
  const resting = off.filter(({ id, kind }) => !workloads.some((one) => one.id === id && one.kind === kind))
  const rows = [
    ...[...down, ...(view.unloaded ?? [])].map(({ id, node, status }) => [id, node, '—', '—', status]),
    ...workloads.map(workloadRow),
    ...resting.map((one) => [one.id, one.node, '—', '—', `${one.status}; ${offText(one)}`]),
    ...unrelatedDisks.map(({ id, node, sizeBytes }) => [
      id,
      node,
      '—',
      '—',
      `${formatBytes(sizeBytes)} of unrelated disks, which no start uses`,
    ]),
  ]
  return [
    `fleet ${name}, as ${self} sees it: ${nodes.filter(({ state }) => state === 'alive').length} of ${nodes.length} alive`,
    ...(group === undefined ? [] : [`group: ${groupText(group)}`]),
    ...formatTable(
      ['node', 'address', 'state', 'version', 'link', right('free cores'), right('free memory'), 'labels'],
      nodes.map((node) => nodeRow(node, view)),
    ),
    '',
    ...(relayed.length === 0 ? [] : [...formatTable(['relay', 'relayed links'], relayRows(relayed)), '']),
    ...(rows.length === 0 ? ['no workloads'] : formatTable(['workload', 'node', right('cores'), right('memory'), ''], rows)),
    ...(problems.length === 0 ? [] : ['', ...problems.map(({ message }) => `! ${message}`)]),
  ]
}

function nodeRow(member: FleetMember, view: FleetView): readonly string[] {
  const { id, address, state, disk, isDraining, isHidden, gossips, version, domain = 'trusted', capacity, free, labels } = member
  const hasRoom = state !== 'gone' && free !== undefined && capacity !== undefined
  return [
    id,
    address === undefined ? '—' : writeAddress(address),
    `${state}${isHidden ? ', hidden' : ''}${isDraining ? ', draining' : ''}${disk ? `, disk ${disk}` : ''}${domain === 'trusted' ? '' : `, ${domain}`}${gossips ? '' : ', older version'}`,
    version ?? '—',
    linkText(member, view),
    hasRoom ? `${free.cpuMilli / 1000} of ${capacity.cpuMilli / 1000}` : '—',
    hasRoom ? `${formatBytes(free.memoryBytes)} of ${formatBytes(capacity.memoryBytes)}` : '—',
    Object.entries(labels)
      .map((pair) => pair.join('='))
      .join(','),
  ]
}

/** The link of the node that was asked to a member. */
function linkText({ id, mode, state }: FleetMember, { self, relayed = [], unreachable = [] }: FleetView): string {
  const isOwn = ({ from, to }: Pick<RelayedLink, 'from' | 'to'>): boolean => (from === self && to === id) || (from === id && to === self)
  if (unreachable.some(isOwn)) return 'unreachable'
  if (mode === undefined || state === 'gone') return '—'
  const relay = relayed.find(isOwn)?.relay
  return relay === undefined ? mode : `${mode}, relayed by ${relay}`
}

function relayRows(links: readonly RelayedLink[]): readonly (readonly string[])[] {
  return [...new Set(links.map(({ relay }) => relay))].sort().map((relay) => {
    const pairs = links.filter((link) => link.relay === relay).map(({ from, to }) => `${from} ↔ ${to}`)
    const more = pairs.length - LINKS_NAMED_MAX
    return [relay, `${pairs.slice(0, LINKS_NAMED_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`]
  })
}

function workloadRow({
  id,
  node,
  status,
  demand: { cpuMilli, memoryBytes },
  durable,
  kind,
  migration,
  condition,
}: FleetWorkload): readonly string[] {
  const notes = [
    status,
    kind,
    condition?.name === status ? undefined : condition?.name,
    durable && `copies ${copiesText(durable)}`,
    migration && `to ${migration.to}: ${migration.phase === 'stopped' ? 'last round' : migration.phase}`,
  ]
  return [
    id,
    node,
    cpuMilli > 0 ? String(cpuMilli / 1000) : '—',
    memoryBytes > 0 ? formatBytes(memoryBytes) : '—',
    notes.filter(Boolean).join('; '),
  ]
}
