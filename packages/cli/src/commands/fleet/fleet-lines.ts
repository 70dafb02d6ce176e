import { writeAddress } from '@dwcp/base'
import type { FleetMember, FleetWorkload, NodeResources, RelayedLink } from '@dwcp/core'
import type { NodeTally } from '@dwcp/core/internal'
import { countedStatuses, talliesOf, wordsOf } from '../../connection/fleet-counts.js'
import type { FleetView } from '../../connection/fleet-view.js'
import { toneOf } from '../../dashboard/spec-tones.js'
import { firstOfEach, moreLines, tallyText } from '../../terminal/large-lists.js'
import { groupText } from '../../terminal/problems.js'
import { type Column, formatTable, right } from '../../terminal/table.js'
import { formatByteRate, formatBytes, formatCount, restartsText } from '../../terminal/units.js'
import { copiesText, offText } from '../../terminal/workload-text.js'

/** A line of the table of workloads. Unrelated disks have no status. */
interface WorkloadEntry {
  readonly status?: string
  readonly cells: readonly string[]
}

type NodeState = Omit<NodeTally, 'count'>

const UNRELATED = 'with unrelated disks'
/** A fleet with more nodes or workloads than these is summed up. */
const SMALL_FLEET = { nodes: 50, workloads: 200 }
/** A summary has the whole of a list that is no longer than this. */
export const SHORT_LIST_MAX = 20
/** How many nodes or workloads of one state, or problems of one kind, a summary names. */
const NAMED_MAX = 5
/** How many links are named for one relay. `--json` has all of them. */
const LINKS_NAMED_MAX = 8
const NODE_COLUMNS = ['node', 'address', 'state', 'version', 'link', right('free cores'), right('free memory'), 'labels']
const WORKLOAD_COLUMNS = ['workload', 'node', right('cores'), right('memory'), '']

/** What `dwcp fleet` prints. Unless `isWhole`, it counts the long lists of a large fleet, and names what needs attention. */
export function fleetLines(view: FleetView, isWhole: boolean): readonly string[] {
  const { name, self, nodes, group, problems = [], relayed = [] } = view
  const workloads = workloadEntries(view)
  const relays = relayRows(relayed)
  const tallies = talliesOf(view)
  const states = wordsOf(tallies, ({ state }) => state)
  const counted = countedStatuses(view)
  const statuses = counted ? [...counted, ...(view.unrelatedDisks ?? []).map(() => UNRELATED)] : workloads.map(statusOf)
  const isLarge = !isWhole && (states.length > SMALL_FLEET.nodes || statuses.length > SMALL_FLEET.workloads)
  const isSummed = (list: readonly unknown[]): boolean => isLarge && list.length > SHORT_LIST_MAX
  const told = isSummed(problems) ? firstOfEach(problems, ({ kind }) => kind, NAMED_MAX) : problems
  const paragraphs = [
    [
      `fleet ${name}, as ${self} sees it: ${states.filter((state) => state === 'alive').length} of ${states.length} alive`,
      ...(group === undefined ? [] : [`group: ${groupText(group)}`]),
      ...(isSummed(states) ? nodeSummary(view, tallies) : nodeTable(nodes, view)),
    ],
    isSummed(relays)
      ? [`${formatCount(relayed.length)} links go through ${formatCount(relays.length)} relays`]
      : tableOf(['relay', 'relayed links'], relays),
    workloads.length === 0 ? ['no workloads'] : isSummed(statuses) ? workloadSummary(workloads, statuses) : workloadTable(workloads),
    [
      ...(isSummed(problems)
        ? [
            `problems: ${tallyText(
              problems.map(({ kind }) => kind),
              ' of the kind ',
            )}`,
          ]
        : []),
      ...told.map(({ message }) => `! ${message}`),
      ...moreLines(problems, told, 'problems'),
    ],
    isLarge ? ['This is a summary: "dwcp fleet --all" lists everything.'] : [],
  ]
  return paragraphs.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).slice(1)
}

const tableOf = (columns: readonly Column[], rows: readonly (readonly string[])[]): readonly string[] =>
  rows.length === 0 ? [] : formatTable(columns, rows)

const nodeTable = (nodes: readonly FleetMember[], view: FleetView): readonly string[] =>
  tableOf(
    NODE_COLUMNS,
    nodes.map((node) => nodeRow(node, view)),
  )

const workloadTable = (workloads: readonly WorkloadEntry[]): readonly string[] =>
  tableOf(
    WORKLOAD_COLUMNS,
    workloads.map(({ cells }) => cells),
  )

function nodeSummary(view: FleetView, tallies: readonly NodeTally[]): readonly string[] {
  const present = tallies.filter(({ state }) => state !== 'gone')
  const sum = (part: 'free' | 'capacity', resource: keyof NodeResources): number =>
    present.reduce((total, node) => total + (node[part]?.[resource] ?? 0), 0)
  const cores = `${formatCount(sum('free', 'cpuMilli') / 1000)} of ${formatCount(sum('capacity', 'cpuMilli') / 1000)} cores`
  const memory = `${formatBytes(sum('free', 'memoryBytes'))} of ${formatBytes(sum('capacity', 'memoryBytes'))}`
  const isUnwell = ({ state, disk, isDraining }: NodeState): boolean => state !== 'alive' || disk !== undefined || isDraining
  const named = firstOfEach(view.nodes.filter(isUnwell), stateText, NAMED_MAX)
  return [
    `nodes: ${tallyText(wordsOf(tallies, stateText))}`,
    `versions: ${tallyText(
      wordsOf(present, ({ version = 'an unknown version' }) => version),
      ' on ',
    )}`,
    `free: ${cores}, ${memory}`,
    ...nodeTable(named, view),
    ...moreLines(wordsOf(tallies.filter(isUnwell), stateText), named, 'nodes that need attention'),
  ]
}

const statusOf = ({ status = UNRELATED }: WorkloadEntry): string => status

function workloadSummary(workloads: readonly WorkloadEntry[], statuses: readonly string[]): readonly string[] {
  const isUnwell = (status: string): boolean => toneOf(status) !== 'alive'
  const named = firstOfEach(
    workloads.filter((one) => isUnwell(statusOf(one))),
    statusOf,
    NAMED_MAX,
  )
  return [
    `workloads: ${tallyText(statuses)}`,
    ...workloadTable(named),
    ...moreLines(statuses.filter(isUnwell), named, 'workloads that need attention'),
  ]
}

function workloadEntries({ workloads, off = [], unrelatedDisks = [], down = [], unloaded = [] }: FleetView): readonly WorkloadEntry[] {
  const unhosted = ({ id, node }: Pick<FleetWorkload, 'id' | 'node'>, note: string): readonly string[] => [id, node, '—', '—', note]
  // One that moves while it is off is among the workloads.
  const resting = off.filter(({ id, kind }) => !workloads.some((one) => one.id === id && one.kind === kind))
  return [
    ...[...down, ...unloaded].map((one) => ({ status: one.status, cells: unhosted(one, one.status) })),
    ...workloads.map((one) => ({ status: one.status, cells: workloadRow(one) })),
    ...resting.map((one) => ({ status: one.status, cells: unhosted(one, `${one.status}; ${offText(one)}`) })),
    ...unrelatedDisks.map((one) => ({ cells: unhosted(one, `${formatBytes(one.sizeBytes)} of unrelated disks, which no start uses`) })),
  ]
}

function nodeRow(member: FleetMember, view: FleetView): readonly string[] {
  const { id, address, state, version, capacity, free, labels } = member
  const hasRoom = state !== 'gone' && free !== undefined && capacity !== undefined
  return [
    id,
    address === undefined ? '—' : writeAddress(address),
    stateText(member),
    version ?? '—',
    linkText(member, view),
    hasRoom ? `${free.cpuMilli / 1000} of ${capacity.cpuMilli / 1000}` : '—',
    hasRoom ? `${formatBytes(free.memoryBytes)} of ${formatBytes(capacity.memoryBytes)}` : '—',
    Object.entries(labels)
      .map((pair) => pair.join('='))
      .join(','),
  ]
}

function stateText({ state, disk, isDraining, isHidden, domain = 'trusted' }: NodeState): string {
  return `${state}${isHidden ? ', hidden' : ''}${isDraining ? ', draining' : ''}${disk ? `, disk ${disk}` : ''}${domain === 'trusted' ? '' : `, ${domain}`}`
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
  restarts,
  whyEmulated,
  bridge,
  pending,
  standby,
}: FleetWorkload): readonly string[] {
  const notes = [
    status,
    kind,
    whyEmulated && 'emulated',
    bridge && `${bridge.mac} on ${bridge.name}`,
    condition?.name === status ? undefined : condition?.name,
    restartsText(restarts),
    pending && 'change pending',
    durable && `copies ${copiesText(durable)}`,
    standby &&
      `standby on ${standby.to}: ${standby.state === 'ready' ? `ready, ${formatByteRate(standby.bytesPerSecond)}` : standby.state}`,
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
