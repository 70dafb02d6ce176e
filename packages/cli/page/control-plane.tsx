import type { VNode } from 'preact'
import { PEER_COLUMNS, peerCells } from '../src/specs/peer-text.js'
import { api } from './connection.js'
import { Panel } from './panel.js'
import { usePolled } from './polling.js'
import { Table } from './table.js'

const MAX_ROWS = 200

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
  const rows = [
    ...(rollout ? [['rollout', `${rollout.state}, at ${step}${rollout.reason ? `: ${rollout.reason}` : ''}`]] : []),
    ...Object.entries(value?.flags ?? {}).map(([name, setting]) => [name, String(setting)]),
    ...(value?.nodes ?? []).flatMap(({ id, state, v1 = [] }) => {
      if (state !== 'obeys') return [[`node ${id}`, state === 'older' ? 'runs a version without fleet flags' : 'does not answer']]
      return v1.length === 0 ? [] : [[`node ${id}`, `behaves as v1 in ${v1.join(', ')}`]]
    }),
  ]
  return (
    <Panel title="Flags" failure={failure} empty={rows.length === 0 && 'No flag is set for the fleet.'}>
      <table>
        <tbody>
          {rows.slice(0, MAX_ROWS).map(([name, text]) => (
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
