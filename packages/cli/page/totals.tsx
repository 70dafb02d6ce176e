import type { VNode } from 'preact'
import { countedStatuses, countOf, talliesOf } from '../src/connection/fleet-counts.js'
import { isDown, toneOf } from '../src/dashboard/spec-tones.js'
import { isAtRisk, isRunning } from '../src/dashboard/workload-rows.js'
import { formatCount } from '../src/terminal/units.js'
import { BackupTotal, StoreTotal } from './backups.js'
import { Share } from './node-details.js'
import { Fact } from './panel.js'
import type { View } from './view.js'

/** The figures at the top of the overview. */
export function Totals({ view }: { readonly view: View }): VNode {
  const { group } = view.fleet
  const tallies = talliesOf(view.fleet)
  const nodes = countOf(tallies)
  const alive = countOf(tallies.filter(({ state }) => state === 'alive'))
  const counted = countedStatuses(view.fleet)?.map((status) => ({ name: '', status, state: status }))
  // The counts of a large fleet lack the workloads that are only declared.
  const rows = counted ? [...counted, ...view.rows.filter(({ node, status }) => node === undefined && status === 'pending')] : view.rows
  const counts = new Map<string, number>()
  for (const { state } of rows) counts.set(state, (counts.get(state) ?? 0) + 1)
  const down = rows.filter(({ status }) => isDown(status)).length
  const atRisk = counted ? (counts.get('degraded') ?? 0) : rows.filter(isAtRisk).length
  return (
    <dl class="totals">
      <Fact name="Workloads">
        <b>{formatCount(rows.filter(isRunning).length)}</b> of {formatCount(rows.length)} running{' '}
        <span class="row">
          {Array.from(counts, ([state, count]) => {
            const tone = toneOf(state) === 'alive' ? '' : toneOf(state)
            return state !== 'running' && <span key={state} class={`badge ${tone}`}>{`${formatCount(count)} ${state}`}</span>
          })}
        </span>
      </Fact>
      {down + atRisk > 0 && (
        <Fact name="Needs attention">
          <span class="row">
            {down > 0 && <span class="badge gone" title="They answer nothing.">{`${formatCount(down)} down`}</span>}{' '}
            {atRisk > 0 && <span class="badge suspect" title="They lack a copy.">{`${formatCount(atRisk)} at risk`}</span>}
          </span>
        </Fact>
      )}
      {nodes > 0 && <Share name="Nodes alive" part={alive} tone={alive < nodes ? 'suspect' : 'alive'} whole={nodes} format={formatCount} />}
      {group && (
        <Fact name="Group">
          <b>{group.voters.filter((id) => group.answering.includes(id)).length}</b> of {group.voters.length} voters answer{' '}
          <span class="row">
            <span class={`badge ${group.hasMajority ? 'alive' : 'gone'}`}>
              {group.hasMajority ? `${group.leader} leads` : 'no majority'}
            </span>
          </span>
        </Fact>
      )}
      {!view.isTenant && <BackupTotal overview={view.overview.value} />}
      <StoreTotal overview={view.overview.value} />
    </dl>
  )
}
