import type { VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { isMovable, type WorkloadRow } from '../src/dashboard/workload-rows.js'
import { right } from '../src/terminal/table.js'
import { formatBytes } from '../src/terminal/units.js'
import { copiesText } from '../src/terminal/workload-text.js'
import { useFocus } from './focus.js'
import { moveOrder } from './move-order.js'
import { formatCores } from './node-details.js'
import { usePaged } from './paging.js'
import { Panel, State } from './panel.js'
import { WorkloadLink } from './route.js'
import { Table } from './table.js'
import type { View } from './view.js'

interface WorkloadsProps {
  readonly view: View
  readonly rows: readonly WorkloadRow[]
  readonly title?: string
}

/** Lists workloads, a page at a time. */
export function Workloads({ view: { isLive, mayMove, onOrder }, rows, title = 'Workloads' }: WorkloadsProps): VNode {
  const { shown, filter, search, pager } = usePaged('workloads', rows, ({ name, node = '', state }) => `${name} ${node} ${state}`)
  useFocus('match', filter)
  const moved = useRef<string | undefined>(undefined)
  // Around a move a workload may be listed nowhere, also after the dialog has closed. The focus that its row loses goes to its next one.
  useLayoutEffect(() => {
    if (moved.current === undefined || document.activeElement !== document.body) return
    const button = [...document.querySelectorAll('button')].find(({ value }) => value === moved.current)
    button?.focus({ preventScroll: true })
  })
  const move = (row: WorkloadRow): void => {
    moved.current = row.name
    addEventListener('pointerdown', () => (moved.current = undefined), { once: true })
    onOrder(moveOrder(row))
  }
  const whyNone = rows.length > 0 ? 'No workload matches the filter.' : 'Nothing runs here yet. Try: dwcp start hash-chain'
  return (
    <Panel title={title} note={search} empty={shown.length === 0 && whyNone} footer={pager}>
      <Table columns={['Name', 'State', 'Node', 'Copies', right('Cores'), right('Memory'), '']}>
        {shown.map((row, index) => {
          const { name, node, state, why, hosted, copies } = row
          const canMove = isLive && hosted?.migration === undefined
          return (
            <tr key={shown.findIndex((other) => other.name === name) === index ? name : `${node}/${name}`}>
              <td>
                <WorkloadLink name={name} />
              </td>
              <td title={why}>
                <State state={state} />
              </td>
              <td>
                {node} {hosted?.migration && <span class="badge migration">→ {hosted.migration.to}</span>}
              </td>
              {hosted ? (
                <>
                  <td class="muted">{copies && copiesText(copies)}</td>
                  <td class="number">{formatCores(hosted.demand.cpuMilli)}</td>
                  <td class="number">{formatBytes(hosted.demand.memoryBytes)}</td>
                </>
              ) : (
                <td class="muted cut" colSpan={3} title={why}>
                  {copies ? copiesText(copies) : why}
                </td>
              )}
              <td class="number">
                {mayMove && isMovable(row) && (
                  <button
                    type="button"
                    value={name}
                    aria-label={`Move ${name}`}
                    aria-disabled={!canMove}
                    onClick={() => canMove && move(row)}
                  >
                    Move…
                  </button>
                )}
              </td>
            </tr>
          )
        })}
      </Table>
    </Panel>
  )
}
