import { writeAddress } from '@dwcp/base'
import type { FleetMember, NodeResources, RelayedLink } from '@dwcp/core'
import type { VNode } from 'preact'
import type { FleetView } from '../src/fleet/fleet-view.js'
import { formatBytes, formatCount } from '../src/units.js'

export const conditionOf = ({ state, isDraining }: FleetMember): string => (state === 'alive' && isDraining ? 'draining' : state)
export const formatCores = (cpuMilli: number): string => formatCount(cpuMilli / 1000)

export function reserved({ capacity, free }: FleetMember, resource: keyof NodeResources): number {
  return capacity && free ? capacity[resource] - free[resource] : 0
}

export function Totals({ fleet: { nodes, workloads, group, down = [], problems = [] } }: { readonly fleet: FleetView }): VNode {
  const stopped = workloads.filter(({ durable }) => durable?.condition === 'failed' || durable?.condition === 'recovering').length
  const deviating = problems.filter(({ kind, workload }) => kind === 'spec' && workload !== undefined).length
  const isCut = problems.some(({ kind, workload }) => kind === 'spec' && workload === undefined)
  const moving = workloads.filter(({ migration }) => migration !== undefined).length
  return (
    <dl class="totals">
      <Share name="Nodes alive" part={nodes.filter(({ state }) => state === 'alive').length} whole={nodes.length} format={formatCount} />
      <div>
        <dt>Workloads</dt>
        <dd>
          <b>{formatCount(workloads.length - stopped)}</b> {moving > 0 ? `with ${moving} moving` : 'running'}{' '}
          {down.length + stopped > 0 && <span class="badge gone">{down.length + stopped} down</span>}{' '}
          {deviating > 0 && <span class="badge suspect">{`${deviating}${isCut ? '+' : ''} not as declared`}</span>}
        </dd>
      </div>
      {group && (
        <div>
          <dt>Group</dt>
          <dd>
            <b>{group.voters.filter((id) => group.answering.includes(id)).length}</b> of {group.voters.length} voters answer{' '}
            <span class={`badge ${group.hasMajority ? 'alive' : 'gone'}`}>
              {group.hasMajority ? `${group.leader} leads` : 'no majority'}
            </span>
          </dd>
        </div>
      )}
      <Reservations nodes={nodes.filter(({ state }) => state !== 'gone')} />
    </dl>
  )
}

export function NodeDetails({ node, fleet }: { readonly node: FleetMember; readonly fleet: FleetView }): VNode {
  const names = fleet.workloads.filter((workload) => workload.node === node.id).map(({ id }) => id)
  const peerIn = ({ from, to }: Pick<RelayedLink, 'from' | 'to'>): readonly string[] =>
    from === node.id ? [to] : to === node.id ? [from] : []
  const relayed = (fleet.relayed ?? []).flatMap((link) => peerIn(link).map((peer) => `${peer} by ${link.relay}`))
  const unreachable = (fleet.unreachable ?? []).flatMap(peerIn)
  return (
    <div class="details">
      <div class="row">
        <h3>{node.id}</h3>
        <span class={`badge ${conditionOf(node)}`}>{conditionOf(node)}</span>
        {node.isHidden && <span class="badge">hidden</span>}
        <span class="muted">{node.address && writeAddress(node.address)}</span>
        {Object.entries(node.labels).map(([key, value]) => (
          <span key={key} class="badge">{`${key}=${value}`}</span>
        ))}
        {node.reputation < 1 && <span class="badge">reputation {node.reputation.toFixed(2)}</span>}
      </div>
      {node.gossips ? (
        <dl>
          <Names title="Runs" names={names} />
          {relayed.length > 0 && <Names title="Relayed links to" names={relayed} />}
          {unreachable.length > 0 && <Names title="Cannot reach" names={unreachable} />}
          {node.capacity && <Reservations nodes={[node]} />}
        </dl>
      ) : (
        <p class="muted">This node runs an older version, which does not report its capacity or its workloads.</p>
      )}
    </div>
  )
}

function Names({ title, names }: { readonly title: string; readonly names: readonly string[] }): VNode {
  return (
    <div>
      <dt>{title}</dt>
      <dd>
        <b>{names.slice(0, 5).join(', ') || 'nothing'}</b> {names.length > 5 && `and ${names.length - 5} more`}
      </dd>
    </div>
  )
}

function Reservations({ nodes }: { readonly nodes: readonly FleetMember[] }): VNode {
  const sums = (resource: keyof NodeResources): { readonly part: number; readonly whole: number } => ({
    part: nodes.reduce((sum, node) => sum + reserved(node, resource), 0),
    whole: nodes.reduce((sum, node) => sum + (node.capacity?.[resource] ?? 0), 0),
  })
  return (
    <>
      <Share name="Cores reserved" {...sums('cpuMilli')} format={formatCores} />
      <Share name="Memory reserved" {...sums('memoryBytes')} format={formatBytes} />
    </>
  )
}

function Share(props: {
  readonly name: string
  readonly part: number
  readonly whole: number
  readonly format: (value: number) => string
}): VNode {
  const { name, part, whole, format } = props
  return (
    <div>
      <dt>{name}</dt>
      <dd>
        <b>{format(part)}</b> of {format(whole)}
        <span class="bar">
          <span style={{ width: `${(100 * part) / (whole || 1)}%` }} />
        </span>
      </dd>
    </div>
  )
}
