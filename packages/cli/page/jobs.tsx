import type { Job } from '@dwcp/core'
import type { VNode } from 'preact'
import { api } from './connection.js'
import { courseOf, sentencesOf, stateOfJob, textIn } from './job-text.js'
import { cancelOrder } from './order-dialog.js'
import { usePaged } from './paging.js'
import { Panel } from './panel.js'
import { usePolled } from './polling.js'
import { hrefOf, WorkloadLink } from './route.js'
import { Elapsed, Time } from './time.js'
import type { View } from './view.js'

interface JobsProps {
  readonly view: View
  readonly workload?: string
  readonly node?: string
}

const LATEST = 20
const LISTED_MAX = 500
const INCIDENTS = ['loss', 'failover'] as const
const TONES = {
  running: 'migration',
  succeeded: 'alive',
  failed: 'gone',
  cancelled: 'draining',
  interrupted: 'suspect',
  incomplete: 'suspect',
}

const isIncident = ({ kind }: Job): boolean => INCIDENTS.some((one) => one === kind)
const runningFirst = (jobs: readonly Job[]): readonly Job[] =>
  jobs.toSorted((one, other) => Number(other.state === 'running') - Number(one.state === 'running'))

/** Shows the latest jobs of the fleet, or those of a workload or a node together with its incidents. */
export function Jobs({ view, workload, node }: JobsProps): VNode {
  const { value, failure } = usePolled((options) => api.call('jobs.list', { workload, node, limit: LATEST }, options), view.isLive)
  const jobs = runningFirst(value?.jobs ?? []).filter((job) => (workload ?? node) !== undefined || !isIncident(job))
  return (
    <Panel
      title={node === undefined ? 'Jobs' : `Jobs of ${node}`}
      note={<a href={hrefOf('jobs')}>All jobs</a>}
      failure={failure}
      empty={value === undefined ? '' : jobs.length === 0 && 'No job has run in the last day.'}
    >
      <Timeline view={view} jobs={jobs.slice(0, LISTED_MAX)} />
    </Panel>
  )
}

/** Shows the latest failovers and losses, if there are any. They are asked for by kind, so that no other job pushes them out. */
export function Incidents({ view }: { readonly view: View }): VNode | null {
  const { value = [] } = usePolled(
    (options) => Promise.all(INCIDENTS.map((kind) => api.call('jobs.list', { kind, limit: LATEST }, options))),
    view.isLive,
  )
  const jobs = value.flatMap((answer) => answer.jobs).toSorted((one, other) => other.startedMs - one.startedMs)
  if (jobs.length === 0) return null
  return (
    <Panel title="Incidents" note="of the last day">
      <Timeline view={view} jobs={jobs} />
    </Panel>
  )
}

/** Lists jobs and incidents, with a filter. */
export function JobsPage({ view }: { readonly view: View }): VNode {
  const { value, failure } = usePolled((options) => api.call('jobs.list', { limit: LISTED_MAX }, options), view.isLive)
  const jobs = runningFirst(value?.jobs ?? [])
  const textOf = (job: Job): string => [job.id, job.kind, job.workload, job.node, stateOfJob(job), courseOf(job, view.fleet)].join(' ')
  const { shown, search, pager } = usePaged('jobs', jobs, textOf, 'kind, name or state')
  const whyNone = jobs.length > 0 ? 'No job matches the filter.' : 'No job has run in the last day.'
  return (
    <div class="listing">
      <Panel
        title="Jobs and incidents"
        note={search}
        failure={failure}
        empty={value === undefined ? '' : shown.length === 0 && whyNone}
        footer={pager}
      >
        <Timeline view={view} jobs={shown} />
      </Panel>
    </div>
  )
}

function Timeline({ view, jobs }: { readonly view: View; readonly jobs: readonly Job[] }): VNode {
  return (
    <div class="timeline">
      {jobs.map((job) => (
        <Entry key={job.id} view={view} job={job} />
      ))}
    </div>
  )
}

function Entry({ view, job }: { readonly view: View; readonly job: Job }): VNode {
  const { id, kind, node, startedMs, user, workload } = job
  const state = stateOfJob(job)
  const uid = textIn(job.result?.['uid'] ?? job.args['uid'])
  const isOfFormer = uid !== undefined && view.rows.some((row) => row.name === workload && (row.uid ?? uid) !== uid)
  const tone = kind === 'loss' ? 'gone' : kind === 'failover' ? 'suspect' : TONES[state]
  const mayCancel = state === 'running' && view.isLive && (workload === undefined ? view.mayDrain : view.mayDeploy(workload))
  return (
    <article class={tone} title={`Job ${id}${user === undefined ? '' : `, ordered by ${user}`}`}>
      <p class="row">
        <b>{kind}</b>{' '}
        {workload === undefined ? (
          <a class="name" href={hrefOf('nodes', node)}>
            {node}
          </a>
        ) : (
          <WorkloadLink name={workload} />
        )}{' '}
        <span>{kind === 'loss' ? `on ${node}` : courseOf(job, view.fleet)}</span> {!isIncident(job) && <span class="badge">{state}</span>}{' '}
        <span class="muted end">{state === 'running' ? <Elapsed sinceMs={startedMs} /> : <Time at={startedMs} />}</span>
      </p>
      <p class={state === 'failed' ? 'toned' : 'muted'}>{sentencesOf(job, view.fleet).join(' ')}</p>
      {isOfFormer && <p class="muted">This job concerned a former workload of that name.</p>}
      {mayCancel && (
        <p>
          <button
            type="button"
            aria-label={`Cancel the ${kind} of ${workload ?? node}`}
            onClick={() => view.onOrder(cancelOrder(job, view))}
          >
            Cancel…
          </button>
        </p>
      )}
    </article>
  )
}
