import type { VNode } from 'preact'
import { Panel } from './panel.js'
import type { Polled } from './polling.js'
import { WorkloadLink } from './route.js'
import { Time } from './time.js'
import type { Answer, View } from './view.js'

/** Shows records of the audit log, the newest first. */
export function Decisions({ view, polled }: { readonly view: View; readonly polled: Polled<Answer<'audit.list'>> }): VNode {
  const records = polled.value?.records
  const names = new Set(view.rows.map(({ name }) => name))
  return (
    <Panel title="Decisions" failure={polled.failure} empty={records ? records.length === 0 && 'Nothing was decided or changed yet.' : ''}>
      <div class="timeline">
        {records?.toReversed().map(({ serial, time, who, what, subject = '', why, error }) => (
          <article
            key={`${serial} ${subject}`}
            class={error !== undefined || what === 'halt' ? 'gone' : who === 'loop' ? '' : 'datacenter'}
          >
            <p class="row">
              <b>{what}</b> {names.has(subject) ? <WorkloadLink name={subject} /> : <span>{subject}</span>}{' '}
              <span class="muted">by {who}</span>
              <span class="muted end">
                <Time at={time} />
              </span>
            </p>
            {(error ?? why) && <p class={error === undefined ? 'muted' : 'toned'}>{error ?? why}</p>}
          </article>
        ))}
      </div>
    </Panel>
  )
}
