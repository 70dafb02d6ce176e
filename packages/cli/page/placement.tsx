import type { VNode } from 'preact'
import type { WorkloadRow } from '../src/dashboard/workload-rows.js'
import { Panel } from './panel.js'
import { hrefOf } from './route.js'
import { Table } from './table.js'
import type { View } from './view.js'

const MAX_ROWS = 200

interface PlacementProps {
  readonly view: View
  readonly row: WorkloadRow
  /** What the loop says of each member. */
  readonly reasons: Readonly<Record<string, string>> | undefined
}

/** Shows the owner of a workload, its keepers, and what the other members could do for it. */
export function Placement({ view: { fleet, isTenant }, row: { node: owner, copies }, reasons = {} }: PlacementProps): VNode {
  const { keepers = [], wanted = 0 } = copies ?? {}
  const states = new Map(fleet.nodes.map(({ id, state }) => [id, state]))
  const whys = new Map(Object.entries(reasons))
  const ids = [...new Set([...(owner === undefined ? [] : [owner]), ...keepers, ...whys.keys()])]
  const count = wanted > 0 && (
    <span class={`badge ${keepers.length < wanted ? 'suspect' : 'alive'}`}>{`${keepers.length} of ${wanted} copies`}</span>
  )
  return (
    <Panel title="Copies" note={count} empty={ids.length === 0 && 'No node has it.'}>
      <Table columns={['Node', 'Role', ...(whys.size > 0 ? ['Why'] : [])]}>
        {ids.slice(0, MAX_ROWS).map((id) => {
          const state = states.get(id) ?? (fleet.isPage ? undefined : 'gone')
          return (
            <tr key={id}>
              <td>
                <a class="name" href={hrefOf('nodes', id)}>
                  {id}
                </a>{' '}
                {state && state !== 'alive' && !isTenant && <span class={`badge ${state}`}>{state}</span>}
              </td>
              <td>
                {id === owner ? <span class="badge datacenter">owner</span> : keepers.includes(id) && <span class="badge">replica</span>}
              </td>
              {whys.size > 0 && <td class="muted prose">{whys.get(id)}</td>}
            </tr>
          )
        })}
      </Table>
    </Panel>
  )
}
