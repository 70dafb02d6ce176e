import { messageOf } from '@dwcp/base'
import type { FleetMember, FleetMigrationReport, FleetWorkload } from '@dwcp/core'
import type { VNode } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { FleetView } from '../src/control/fleet-view.js'
import { formatBytes } from '../src/units.js'
import { api } from './connection.js'
import { progressText, Report } from './migrations.js'
import { conditionOf } from './node-details.js'

interface MoveProps {
  readonly workload: FleetWorkload
  readonly fleet: FleetView
  readonly onClose: () => void
}

interface Attempt {
  readonly isRunning?: boolean
  readonly report?: FleetMigrationReport
  readonly failure?: string
}

/** How many of the nodes that could not take the workload are named. */
const REFUSALS_MAX = 20

/** Closing the dialog gives up a migration that still runs, as Ctrl-C does in `dwcp migrate`. */
export function MoveDialog({ workload, fleet, onClose }: MoveProps): VNode {
  const dialog = useRef<HTMLDialogElement>(null)
  const [cancel] = useState(() => new AbortController())
  const [to, setTo] = useState('auto')
  const [exceedDowntime, setExceedDowntime] = useState(false)
  const [{ isRunning = false, report, failure }, setAttempt] = useState<Attempt>({})
  useLayoutEffect(() => {
    dialog.current?.showModal()
    return () => cancel.abort()
  }, [])
  const move = async (): Promise<void> => {
    setAttempt({ isRunning: true })
    setAttempt({ report: await api.call('fleet-migrate', { workload: workload.id, to, exceedDowntime }, { signal: cancel.signal }) })
  }
  const proceed = (): void => {
    if (report) dialog.current?.close()
    else if (!isRunning) move().catch((error: unknown) => setAttempt({ failure: messageOf(error) }))
  }
  const migration = fleet.workloads.find(({ id }) => id === workload.id)?.migration
  const refusals = Object.entries(report?.placement?.refused ?? {})
  return (
    <dialog ref={dialog} aria-labelledby="move-title" onClose={onClose}>
      <h2 id="move-title">
        Move {workload.id} from {workload.node}
      </h2>
      <label hidden={report !== undefined}>
        Target
        <select value={to} disabled={isRunning} onChange={(event) => setTo(event.currentTarget.value)}>
          <option value="auto">auto (the best place)</option>
          {fleet.nodes
            .filter(({ id }) => id !== workload.node)
            .map((node) => (
              <option key={node.id} value={node.id} disabled={conditionOf(node) !== 'alive'}>{`${node.id} (${roomText(node)})`}</option>
            ))}
        </select>
      </label>
      <p hidden={report !== undefined}>
        <label>
          <input type="checkbox" disabled={isRunning} onChange={(event) => setExceedDowntime(event.currentTarget.checked)} /> Finish even if
          the pause exceeds its budget
        </label>
      </p>
      <div role="status">
        {isRunning && <p>Moving… {migration && progressText(migration)}</p>}
        {failure && <p class="trouble">{failure}</p>}
        {report && (
          <>
            <p>
              <b>{`${workload.id} now runs on ${report.to}.`}</b>
            </p>
            <Report report={report} />
            {refusals.slice(0, REFUSALS_MAX).map(([node, reason]) => (
              <p key={node} class="muted">{`Not ${node}: ${reason}`}</p>
            ))}
            {refusals.length > REFUSALS_MAX && <p class="muted">{`Nor ${refusals.length - REFUSALS_MAX} other nodes.`}</p>}
          </>
        )}
      </div>
      <div class="row">
        <button type="button" class="primary" aria-disabled={isRunning} onClick={proceed}>
          {report ? 'Done' : 'Move'}
        </button>
        {!report && (
          <button type="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
        )}
      </div>
    </dialog>
  )
}

function roomText(node: FleetMember): string {
  return conditionOf(node) === 'alive' && node.free ? `${formatBytes(node.free.memoryBytes)} free` : conditionOf(node)
}
