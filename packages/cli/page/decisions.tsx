import type { VNode } from 'preact'
import { textIn } from './job-text.js'
import { Panel } from './panel.js'
import type { Polled } from './polling.js'
import { WorkloadLink } from './route.js'
import { Time } from './time.js'
import type { Answer, View } from './view.js'

const VERBS = new Map([
  ['migrate', 'move'],
  ['fleet-migrate', 'move'],
  ['jobs.cancel', 'cancel'],
])
const CANCELLED = ['ERR_CLI_INTERRUPTED', 'ERR_CORE_CANCELLED']
/** What the codes mean with which orders commonly fail. */
const MEANINGS = new Map([
  ['ERR_OWNERSHIP_EPOCH', 'the name was taken, or the workload had moved or was replaced'],
  ['ERR_CORE_UNKNOWN_WORKLOAD', 'no such workload was running'],
  ['ERR_CORE_UNKNOWN_NODE', 'the fleet had no such node'],
  ['ERR_CORE_NO_ROOM', 'no node could take the workload'],
  ['ERR_CORE_NO_ANSWER', 'a node did not answer'],
  ['ERR_CORE_DENIED', 'the caller lacked the right'],
  ['ERR_CORE_DATA_AT_RISK', 'it could have lost data'],
  ['ERR_CORE_SNAPSHOT', 'the snapshot or its name was refused'],
  ['ERR_MACHINE_SNAPSHOT', 'the snapshot or its name was refused'],
  ['ERR_MIGRATION_NOT_CONVERGING', 'the workload could not be copied within its downtime'],
])

/** Shows records of the audit log, the newest first. */
export function Decisions({ view, polled }: { readonly view: View; readonly polled: Polled<Answer<'audit.list'>> }): VNode {
  const records = polled.value?.records
  const names = new Set(view.rows.map(({ name }) => name))
  return (
    <Panel title="Decisions" failure={polled.failure} empty={records ? records.length === 0 && 'Nothing was decided or changed yet.' : ''}>
      <div class="timeline">
        {records?.toReversed().map((record) => {
          const { serial, time, who, error } = record
          const what = VERBS.get(record.what) ?? record.what
          const subject = record.subject ?? (what.endsWith('drain') ? record.node : '')
          const hasFailed = error !== undefined && !CANCELLED.includes(error)
          const text = textOf(record, what)
          return (
            <article
              key={`${serial} ${subject}`}
              class={hasFailed || what === 'halt' ? 'gone' : who === 'loop' || error ? '' : 'datacenter'}
            >
              <p class="row">
                <b>{what}</b> {names.has(subject) && !what.endsWith('drain') ? <WorkloadLink name={subject} /> : <span>{subject}</span>}{' '}
                <span class="muted">by {who}</span>
                <span class="muted end">
                  <Time at={time} />
                </span>
              </p>
              {text && <p class={hasFailed ? 'toned' : 'muted'}>{text}</p>}
            </article>
          )
        })}
      </div>
    </Panel>
  )
}

/** The log has only the code of an error, since its message may repeat a payload. */
function textOf({ details = {}, error, why }: Answer<'audit.list'>['records'][number], what: string): string | undefined {
  const [from, node, to = node] = ['from', 'node', 'to'].map((field) => textIn(details[field]))
  const course = what === 'move' && to !== undefined ? `${from === undefined ? '' : ` from ${from}`} to ${to}` : ''
  if (error === undefined) return course && from !== undefined && node !== undefined ? `It moves${course}: ${why}` : why
  if (CANCELLED.includes(error)) return `The ${course ? 'move' : 'command'}${course} was cancelled.`
  const failed = `The ${course ? 'move' : 'command'}${course} has failed`
  if (MEANINGS.has(error)) return `${failed}, since ${MEANINGS.get(error)} (${error}).`
  if (/^[A-Z][A-Z\d_]+$/.test(error)) return `${failed} with the error code ${error}.`
  return course ? `${failed}: ${error}` : error
}
