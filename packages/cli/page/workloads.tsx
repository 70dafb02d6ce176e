import type { FleetWorkload } from '@dwcp/core'
import type { VNode } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { FleetView } from '../src/fleet/fleet-view.js'
import { copiesText } from '../src/node/workload-text.js'
import { right } from '../src/table.js'
import { formatBytes } from '../src/units.js'
import { MoveDialog } from './move-dialog.js'
import { formatCores } from './node-details.js'
import { Table } from './table.js'

const MAX_ROWS = 200
const TONES: Readonly<Record<string, string>> = { running: 'alive', failed: 'gone' }

export function Workloads({ fleet, isLive }: { readonly fleet: FleetView; readonly isLive: boolean }): VNode {
  const [filter, setFilter] = useState('')
  const [moving, setMoving] = useState<FleetWorkload | undefined>(undefined)
  const section = useRef<HTMLElement>(null)
  const isMatch = ({ id, node }: Pick<FleetWorkload, 'id' | 'node'>): boolean =>
    `${id} ${node}`.toLowerCase().includes(filter.toLowerCase())
  const matches = fleet.workloads.filter(isMatch)
  const down = fleet.down?.filter(isMatch) ?? []
  // The workload's row may have been replaced while it moved, and then the browser cannot give the focus back.
  const close = (): void => {
    const button = [...(section.current?.querySelectorAll('button') ?? [])].find(({ value }) => value === moving?.id)
    const target = button ?? section.current?.querySelector('input')
    target?.focus()
    setMoving(undefined)
  }
  return (
    <section aria-label="Workloads" ref={section}>
      <div class="heading">
        <h2>Workloads</h2>
        <input
          type="search"
          aria-label="Filter workloads"
          placeholder="Filter by name or node"
          onInput={(event) => setFilter(event.currentTarget.value)}
        />
      </div>
      {matches.length + down.length === 0 ? (
        <p class="empty">{filter === '' ? 'Nothing runs yet. Try: dwcp start hash-chain' : 'No workload matches the filter.'}</p>
      ) : (
        <div class="scroll">
          <Table columns={['Name', 'Node', 'State', right('Cores'), right('Memory'), '']}>
            {down.slice(0, MAX_ROWS).map(({ id, node }) => (
              <tr key={`down/${node}/${id}`}>
                <td>
                  <b>{id}</b>
                </td>
                <td>{node}</td>
                <td colSpan={4}>
                  <span class="badge gone">down</span>
                </td>
              </tr>
            ))}
            {matches.slice(0, MAX_ROWS).map((workload, index) => {
              const { id, node, demand, durable, migration } = workload
              const condition = workload.condition?.name ?? durable?.condition ?? 'running'
              const canMove = isLive && migration === undefined
              return (
                <tr key={matches[index - 1]?.id === id ? `${node}/${id}` : id}>
                  <td>
                    <b>{id}</b>
                  </td>
                  <td>
                    {node} {migration && <span class="badge migration">→ {migration.to}</span>}
                  </td>
                  <td>
                    <span class={`badge ${TONES[condition] ?? 'suspect'}`}>{condition}</span>{' '}
                    {durable && <span class="muted">copies {copiesText(durable)}</span>}
                  </td>
                  <td class="number">{formatCores(demand.cpuMilli)}</td>
                  <td class="number">{formatBytes(demand.memoryBytes)}</td>
                  <td class="number">
                    <button
                      type="button"
                      value={id}
                      aria-label={`Move ${id}`}
                      aria-disabled={!canMove}
                      onClick={() => canMove && setMoving(workload)}
                    >
                      Move…
                    </button>
                  </td>
                </tr>
              )
            })}
          </Table>
          {matches.length > MAX_ROWS && <p class="empty">The filter finds the other {matches.length - MAX_ROWS}.</p>}
        </div>
      )}
      {moving && <MoveDialog workload={moving} fleet={fleet} onClose={close} />}
    </section>
  )
}
