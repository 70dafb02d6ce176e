import { writeAddress } from '@dwcp/base'
import type { FleetMember, NodeResources, RelayedLink } from '@dwcp/core'
import type { ComponentChildren, VNode } from 'preact'
import { formatBytes, formatCount } from '../src/terminal/units.js'
import { Bar } from './panel.js'
import { hrefOf } from './route.js'
import type { View } from './view.js'

type Room = Pick<FleetMember, 'capacity' | 'free'>

export const conditionOf = ({ disk, state, isDraining }: Pick<FleetMember, 'disk' | 'isDraining' | 'state'>): string =>
  state !== 'alive' ? state : disk ? `disk ${disk}` : isDraining ? 'draining' : state
export const formatCores = (cpuMilli: number): string => formatCount(cpuMilli / 1000)

export function reserved({ capacity, free }: Room, resource: keyof NodeResources): number {
  return capacity && free ? capacity[resource] - free[resource] : 0
}

/** Shows a node with what it has. The children are the buttons of its commands. */
export function NodeDetails(props: { readonly node: FleetMember; readonly view: View; readonly children: ComponentChildren }): VNode {
  const { node, view, children } = props
  const { fleet, rows } = view
  const own = rows.filter((row) => row.node === node.id)
  const running = own.flatMap(({ hosted, isAtRest, name }) => (hosted && !isAtRest ? [name] : []))
  const resting = own.flatMap(({ isAtRest, name }) => (isAtRest ? [name] : []))
  const replicas = rows.flatMap((row) => (row.node !== node.id && row.copies?.keepers.includes(node.id) ? [row.name] : []))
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
        <a class="end" href={hrefOf('on', node.id)}>
          Its workloads
        </a>
        {children}
      </div>
      <dl>
        <Names title="Runs" names={running} />
        {resting.length > 0 && <Names title="Stopped" names={resting} />}
        {replicas.length > 0 && <Names title="Has replicas of" names={replicas} />}
        {relayed.length > 0 && <Names title="Relayed links to" names={relayed} />}
        {unreachable.length > 0 && <Names title="Cannot reach" names={unreachable} />}
        {node.capacity && <Reservations nodes={[node]} />}
      </dl>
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

/** Shows how much of these nodes is reserved. */
export function Reservations({ nodes }: { readonly nodes: readonly Room[] }): VNode {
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

/** Shows a part of a whole, with a bar. */
export function Share(props: {
  readonly name: string
  readonly part: number
  readonly whole: number
  readonly tone?: string
  readonly format: (value: number) => string
}): VNode {
  const { name, part, whole, tone = '', format } = props
  return (
    <div>
      <dt>{name}</dt>
      <dd>
        <b>{format(part)}</b> of {format(whole)}
        <Bar part={part} whole={whole} tone={tone} />
      </dd>
    </div>
  )
}
