import type { VNode } from 'preact'
import { changeText, withShortDigests } from './history-text.js'
import type { Order } from './order-dialog.js'
import { rollbackOrder } from './orders.js'
import { Panel } from './panel.js'
import type { Polled } from './polling.js'
import { Time } from './time.js'
import type { Answer } from './view.js'

interface HistoryProps {
  readonly polled: Polled<Answer<'spec.history'>>
  /** Absent if the viewer may give no order. */
  readonly onOrder: ((order: Order) => void) | undefined
}

/** Shows the revisions of a spec, the newest first. */
export function History({ polled: { value, failure }, onOrder }: HistoryProps): VNode {
  return (
    <Panel title="History" failure={failure} empty={value === undefined && ''}>
      <div class="timeline">
        {value?.revisions.toReversed().map((revision) => {
          const { number, time, who, rollbackTo, isCurrent, changes, halt, isProgramGone } = revision
          return (
            <article key={number} class={halt === undefined ? (isCurrent ? 'alive' : '') : 'gone'}>
              <p class="row">
                <b>Revision {number}</b> {isCurrent && <span class="badge">current</span>} {who && <span class="muted">by {who}</span>}
                <span class="muted end">{time && <Time at={time} />}</span>
              </p>
              {rollbackTo !== undefined && <p class="muted">It is a rollback to revision {rollbackTo}.</p>}
              {changes.map((change) => (
                <p key={change.key} class="muted">
                  <code>{changeText(change)}</code>
                </p>
              ))}
              {halt && <p class="toned">{withShortDigests(halt)}</p>}
              {isProgramGone && <p class="muted">Its program is no longer stored.</p>}
              {onOrder && !isCurrent && !isProgramGone && (
                <p>
                  <button type="button" onClick={() => onOrder(rollbackOrder(value.name, revision))}>
                    Return to revision {number}…
                  </button>
                </p>
              )}
            </article>
          )
        })}
      </div>
    </Panel>
  )
}
