import type { FleetMember, NodeResources } from '@dwcp/core'
import type { VNode } from 'preact'
import { countOf as countNodes, talliesOf, wordsOf } from '../src/connection/fleet-counts.js'
import type { WorkloadRow } from '../src/dashboard/workload-rows.js'
import { tallyText } from '../src/terminal/large-lists.js'
import { right } from '../src/terminal/table.js'
import { formatBytes } from '../src/terminal/units.js'
import { useFocus } from './focus.js'
import { conditionOf, formatCores, reserved } from './node-details.js'
import { usePaged } from './paging.js'
import { Bar, Panel, State } from './panel.js'
import { hrefOf } from './route.js'
import { Table } from './table.js'
import type { View } from './view.js'

interface AllNodesProps {
  readonly view: View
  readonly selected: string | undefined
  readonly onSelect: (node: string) => void
}

interface NodeTableProps {
  readonly nodes: readonly FleetMember[]
  readonly countOf: (node: FleetMember) => number
  readonly nameOf: (id: string) => VNode
}

const MAX_ROWS = 8
const collator = new Intl.Collator('en', { numeric: true })

/** Lists the nodes that are not healthy, and then the others by name. If not all fit, those with the most workloads are shown. */
export function NodeList({ view: { fleet, rows } }: { readonly view: View }): VNode {
  const countOf = workloadCounter(rows)
  const sorted = inOrder(fleet.nodes, (node) => (fleet.nodes.length > MAX_ROWS ? countOf(node) : 0))
  const nameOf = (id: string): VNode => (
    <a class="name" href={hrefOf('nodes', id)}>
      {id}
    </a>
  )
  return (
    <Panel title="Nodes" note={sorted.length > MAX_ROWS && <a href={hrefOf('nodes')}>All {countNodes(talliesOf(fleet))} nodes</a>}>
      <NodeTable nodes={sorted.slice(0, MAX_ROWS)} countOf={countOf} nameOf={nameOf} />
    </Panel>
  )
}

/** Counts the nodes of a large fleet, and lists them page by page. Those that are not healthy come first. */
export function AllNodes({ view: { fleet, rows }, selected, onSelect }: AllNodesProps): VNode {
  const textOf = (node: FleetMember): string =>
    [node.id, conditionOf(node), ...Object.entries(node.labels).map((pair) => pair.join('='))].join(' ')
  const { shown, filter, search, pager } = usePaged(
    'nodes',
    inOrder(fleet.nodes, () => 0),
    textOf,
    'name, state or label',
  )
  const nameOf = (id: string): VNode => (
    <label class="name">
      <input type="radio" name="node" checked={id === selected} onChange={() => onSelect(id)} /> {id}
    </label>
  )
  useFocus('match', filter)
  const note = [tallyText(wordsOf(talliesOf(fleet), conditionOf)), search]
  return (
    <Panel title="Nodes" note={note} empty={shown.length === 0 && 'No node matches the filter.'} footer={pager}>
      <NodeTable nodes={shown} countOf={workloadCounter(rows)} nameOf={nameOf} />
    </Panel>
  )
}

function NodeTable({ nodes, countOf, nameOf }: NodeTableProps): VNode {
  const share = (node: FleetMember, resource: keyof NodeResources, format: (value: number) => string): VNode => (
    <td>
      {node.capacity && node.state !== 'gone' && (
        <span class="share">
          <Bar part={reserved(node, resource)} whole={node.capacity[resource]} /> {format(reserved(node, resource))}
          <span class="muted">of {format(node.capacity[resource])}</span>
        </span>
      )}
    </td>
  )
  return (
    <Table columns={['Name', 'State', 'Cores reserved', 'Memory reserved', right('Workloads')]}>
      {nodes.map((node) => (
        <tr key={node.id}>
          <td>{nameOf(node.id)}</td>
          <td>
            <State state={conditionOf(node)} />
          </td>
          {share(node, 'cpuMilli', formatCores)}
          {share(node, 'memoryBytes', formatBytes)}
          <td class="number">
            <a href={hrefOf('on', node.id)} aria-label={`${countOf(node)} on ${node.id}`}>
              {countOf(node)}
            </a>
          </td>
        </tr>
      ))}
    </Table>
  )
}

function workloadCounter(rows: readonly WorkloadRow[]): (node: FleetMember) => number {
  const counts = new Map<string | undefined, number>()
  for (const { node } of rows) counts.set(node, (counts.get(node) ?? 0) + 1)
  return ({ id }) => counts.get(id) ?? 0
}

function inOrder(nodes: readonly FleetMember[], weightOf: (node: FleetMember) => number): readonly FleetMember[] {
  // The nodes that are gone may be many, and are among the problems.
  const rankOf = (node: FleetMember): number => (conditionOf(node) === 'alive' ? 2 : node.state === 'gone' ? 1 : 0)
  return nodes.toSorted(
    (one, other) => rankOf(one) - rankOf(other) || weightOf(other) - weightOf(one) || collator.compare(one.id, other.id),
  )
}
