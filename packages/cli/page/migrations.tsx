import type { FleetMigrationReport, FleetWorkload } from '@dwcp/core'
import type { VNode } from 'preact'
import type { DashboardState } from '../src/dashboard/dashboard-state.js'
import { phaseText } from '../src/migration-text.js'
import { formatBytes, formatDuration } from '../src/units.js'
import { WorkloadLink } from './route.js'
import { Time } from './time.js'

export function Migrations({ state: { fleet, migrations } }: { readonly state: DashboardState }): VNode {
  const running = fleet.workloads.flatMap(({ id, node, migration }) => (migration ? [{ id, node, migration }] : []))
  return (
    <section aria-label="Migrations">
      <div class="heading">
        <h2>Migrations</h2>
      </div>
      {running.length + migrations.length === 0 && <p class="empty">Nothing has moved since the dashboard started.</p>}
      <div class="scroll" role="log" aria-label="Migrations" aria-relevant="additions" tabindex={migrations.length > 0 ? 0 : -1}>
        {running.map(({ id, node, migration }) => (
          <article key={`${node}/${id}`}>
            <p class="row">
              <span class="badge migration">moving</span> <WorkloadLink name={id} /> {node} → {migration.to}
            </p>
            <p class="muted">{progressText(migration)}</p>
          </article>
        ))}
        {migrations.map(({ workload, from, to, epoch, endedAtMs, hasMoved, report }) => (
          <article key={`${workload}/${epoch}/${to}`}>
            <p class="row">
              <span class={`badge ${hasMoved ? 'alive' : 'suspect'}`}>{hasMoved ? 'moved' : 'given up'}</span>{' '}
              <WorkloadLink name={workload} /> {from} → {to}
              <span class="muted end">
                <Time at={endedAtMs} />
              </span>
            </p>
            {report && <Report report={report} />}
          </article>
        ))}
      </div>
    </section>
  )
}

export function progressText(migration: NonNullable<FleetWorkload['migration']>): string {
  return `${phaseText(migration)}, ${formatBytes(migration.ackedBytes)} arrived`
}

export function Report({ report: { wireBytes, totalMs, pausedMs, placement } }: { readonly report: FleetMigrationReport }): VNode {
  return (
    <>
      <p class="muted">{`It sent ${formatBytes(wireBytes)} in ${formatDuration(totalMs)} and paused for ${formatDuration(pausedMs)}.`}</p>
      {placement && <p class="muted">Why there: {placement.reason}</p>}
    </>
  )
}
