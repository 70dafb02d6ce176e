import type { FleetMember, NodeResources } from '@dwcp/core'
import type { VNode } from 'preact'
import { right } from '../src/table.js'
import { formatBytes } from '../src/units.js'
import { conditionOf, formatCores, reserved } from './node-details.js'
import { Bar, Panel, State } from './panel.js'
import { hrefOf } from './route.js'
import { Table } from './table.js'
import type { View } from './view.js'

const MAX_ROWS = 8

/** Lists the nodes that are not well, and then the others by name. If not all fit, those with the most workloads are shown. */
export function NodeList({ view: { fleet } }: { readonly view: View }): VNode {
  const counts = new Map<string, number>()
  for (const { node } of fleet.workloads) counts.set(node, (counts.get(node) ?? 0) + 1)
  const countOf = ({ id }: FleetMember): number => counts.get(id) ?? 0
  const weightOf = (node: FleetMember): number => (fleet.nodes.length > MAX_ROWS ? countOf(node) : 0)
  const sorted = fleet.nodes.toSorted(
    (one, other) =>
      Number(one.state === 'alive') - Number(other.state === 'alive') ||
      weightOf(other) - weightOf(one) ||
      one.id.localeCompare(other.id, 'en', { numeric: true }),
  )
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
    <Panel title="Nodes" note={sorted.length > MAX_ROWS && <a href={hrefOf('nodes')}>All {sorted.length} nodes</a>}>
      <Table columns={['Name', 'State', 'Cores reserved', 'Memory reserved', right('Workloads')]}>
        {sorted.slice(0, MAX_ROWS).map((node) => (
          <tr key={node.id}>
            <td>
              <a class="name" href={hrefOf('nodes', node.id)}>
                {node.id}
              </a>
            </td>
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
    </Panel>
  )
}
