import type { VNode } from 'preact'
import { PEER_COLUMNS, peerCells } from '../src/commands/peers/peer-text.js'
import { formatCount } from '../src/terminal/units.js'
import { api } from './connection.js'
import { Panel } from './panel.js'
import { usePolled } from './polling.js'
import { Table } from './table.js'

/** If more nodes do the same, they share a row. */
const NODES_NAMED_MAX = 20

/** Shows the other clusters, and what the catalogue says of them. */
export function Peers({ isLive }: { readonly isLive: boolean }): VNode {
  const { value, failure } = usePolled((options) => api.call('peer.list', {}, options), isLive)
  return (
    <Panel title="Peers" failure={failure} empty={value === undefined && ''}>
      <Table columns={['Cluster', 'State', ...PEER_COLUMNS, 'Link']}>
        {value?.peers.map((peer) => (
          <tr key={peer.name}>
            <td>
              <b>{peer.name}</b>
            </td>
            <td>
              <span class={`badge ${peer.isLinked ? 'alive' : 'gone'}`}>{peer.isLinked ? 'linked' : 'unlinked'}</span>
            </td>
            {peerCells(peer).map((cell, index) => (
              <td key={PEER_COLUMNS[index]}>{cell}</td>
            ))}
            <td class="muted prose">{peer.why}</td>
          </tr>
        ))}
      </Table>
    </Panel>
  )
}

/** Shows the flags of the fleet, and the nodes that do not simply run v3. */
export function FleetFlags({ isLive, hasGroup }: { readonly isLive: boolean; readonly hasGroup: boolean }): VNode {
  const { value, failure } = usePolled((options) => api.call('flags', {}, options), isLive)
  const rollout = usePolled((options) => api.call('flags.rollout-status', {}, options), isLive && hasGroup).value?.rollout
  const step = `step ${(rollout?.step ?? 0) + 1} of ${rollout?.steps.length}`
  const unusual = new Map<string, readonly string[]>()
  for (const { id, state, v1 = [] } of value?.nodes ?? []) {
    if (state === 'obeys' && v1.length === 0) continue
    const text = { obeys: `behaves as v1 in ${v1.join(', ')}`, older: 'runs a version without fleet flags', silent: 'does not answer' }[
      state
    ]
    unusual.set(text, [...(unusual.get(text) ?? []), id])
  }
  const rows = [
    ...(rollout ? [['rollout', `${rollout.state}, at ${step}${rollout.reason ? `: ${rollout.reason}` : ''}`]] : []),
    ...Object.entries(value?.flags ?? {}).map(([name, setting]) => [name, String(setting)]),
    ...[...unusual].flatMap(([text, ids]) =>
      ids.length > NODES_NAMED_MAX
        ? [[`${formatCount(ids.length)} nodes, such as ${ids[0]}`, `each ${text}`]]
        : ids.map((id) => [`node ${id}`, text]),
    ),
  ]
  return (
    <Panel title="Flags" failure={failure} empty={rows.length === 0 && 'No flag is set for the fleet.'}>
      <table>
        <tbody>
          {rows.map(([name, text]) => (
            <tr key={name}>
              <td>
                <b>{name}</b>
              </td>
              <td class="prose">{text}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Panel>
  )
}
