import { messageOf } from '@dwcp/base'
import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { byUrgency, toneOf } from '../src/dashboard/spec-tones.js'
import { PEER_COLUMNS, peerCells } from '../src/specs/peer-text.js'
import { api } from './connection.js'
import { clockTime } from './rate-chart.js'
import { Table } from './table.js'

interface Polled<T> {
  readonly value?: T
  readonly failure?: string
}

const POLL_MS = 2000
/** Without a majority, the store does not answer. */
const TIMEOUT_MS = 8000
const MAX_ROWS = 200

/** Asks again and again while the node is live. After a failure it keeps the last answer. */
function usePolled<T>(ask: (options: { readonly signal: AbortSignal }) => Promise<T>, isLive: boolean): Polled<T> {
  const [polled, setPolled] = useState<Polled<T>>({})
  useEffect(() => {
    let isWanted = isLive
    const poll = async (): Promise<void> => {
      if (!isWanted) return
      const signal = AbortSignal.timeout(TIMEOUT_MS)
      await ask({ signal }).then(
        (value) => setPolled({ value }),
        (error: unknown) => setPolled((last) => ({ ...last, failure: signal.aborted ? 'the node gives no answer' : messageOf(error) })),
      )
      window.setTimeout(() => void poll(), POLL_MS)
    }
    void poll()
    return () => void (isWanted = false)
  }, [isLive])
  return polled
}

interface PanelProps {
  readonly title: string
  readonly note?: string | undefined
  readonly failure: string | undefined
  /** What to say in place of the children, if there are none. */
  readonly empty: string | false
  readonly children: VNode | readonly VNode[]
}

function Panel({ title, note, failure, empty, children }: PanelProps): VNode {
  return (
    <section aria-label={title}>
      <div class="heading">
        <h2>{title}</h2>
        <span class="muted">{failure === undefined ? note : `Not up to date: ${failure}`}</span>
      </div>
      {empty === false ? (
        <div class="scroll" role="group" aria-label={title} tabindex={0}>
          {children}
        </div>
      ) : (
        <p class="empty">{failure === undefined ? empty : ''}</p>
      )}
    </section>
  )
}

/** Shows what a group was told to run, and what it has decided. */
export function Declared({ isLive }: { readonly isLive: boolean }): VNode {
  const { value, failure } = usePolled(
    async (options) => ({ ...(await api.call('spec.list', {}, options)), ...(await api.call('audit.list', { limit: 50 }, options)) }),
    isLive,
  )
  const { specs = [], records = [], isPaused } = value ?? {}
  // What needs attention comes first, since the list is cut.
  const shown = specs.toSorted(byUrgency).slice(0, MAX_ROWS)
  const note = isPaused ? 'The loop is paused.' : specs.length > MAX_ROWS ? `dwcp get lists all ${specs.length}.` : undefined
  return (
    <>
      <Panel title="Specs" note={note} failure={failure} empty={specs.length === 0 && 'Nothing is declared. Try: dwcp apply'}>
        <Table columns={['Name', 'Kind', 'State', 'Node', 'Why']}>
          {shown.map(({ kind, name, state, node, why }) => (
            <tr key={`${kind}/${name}`}>
              <td>
                <b>{name}</b>
              </td>
              <td>{kind}</td>
              <td>
                <span class={`badge ${toneOf(state)}`}>{state}</span>
              </td>
              <td>{node}</td>
              <td class="muted prose">{why}</td>
            </tr>
          ))}
        </Table>
      </Panel>
      <Panel title="Decisions" failure={failure} empty={records.length === 0 && 'Nothing was decided or changed yet.'}>
        {records.toReversed().map(({ serial, time, who, what, subject, why, error }) => (
          <article key={serial}>
            <p class="row">
              <span class={`badge ${error ? 'gone' : ''}`}>{what}</span> <b>{subject}</b> <span class="muted">by {who}</span>
              <time class="muted end">{clockTime(new Date(time).getTime())}</time>
            </p>
            {(error ?? why) && <p class="muted">{error ?? why}</p>}
          </article>
        ))}
      </Panel>
      {specs.some(({ kind }) => kind === 'peer') && <Peers isLive={isLive} />}
    </>
  )
}

/** Shows the other clusters, and what the catalogue says of them. */
function Peers({ isLive }: { readonly isLive: boolean }): VNode {
  const { value, failure } = usePolled((options) => api.call('peer.list', {}, options), isLive)
  return (
    <Panel title="Peers" failure={failure} empty={value === undefined && ''}>
      <Table columns={['Cluster', 'State', ...PEER_COLUMNS, 'Link']}>
        {value?.peers.map((peer) => (
          <tr key={peer.name}>
            <td>
              <b>{peer.name}</b>
            </td>
            <td>
              <span class={`badge ${peer.isLinked ? 'alive' : 'gone'}`}>{peer.isLinked ? 'linked' : 'unlinked'}</span>
            </td>
            {peerCells(peer).map((cell, index) => (
              <td key={PEER_COLUMNS[index]}>{cell}</td>
            ))}
            <td class="muted prose">{peer.why}</td>
          </tr>
        ))}
      </Table>
    </Panel>
  )
}

/** Shows the flags of the fleet, and the nodes that do not simply run v3. */
export function FleetFlags({ isLive, hasGroup }: { readonly isLive: boolean; readonly hasGroup: boolean }): VNode {
  const { value, failure } = usePolled((options) => api.call('flags', {}, options), isLive)
  const rollout = usePolled((options) => api.call('flags.rollout-status', {}, options), isLive && hasGroup).value?.rollout
  const step = `step ${(rollout?.step ?? 0) + 1} of ${rollout?.steps.length}`
  const rows = [
    ...(rollout ? [['rollout', `${rollout.state}, at ${step}${rollout.reason ? `: ${rollout.reason}` : ''}`]] : []),
    ...Object.entries(value?.flags ?? {}).map(([name, setting]) => [name, String(setting)]),
    ...(value?.nodes ?? []).flatMap(({ id, state, v1 = [] }) => {
      if (state !== 'obeys') return [[`node ${id}`, state === 'older' ? 'runs a version without fleet flags' : 'does not answer']]
      return v1.length === 0 ? [] : [[`node ${id}`, `behaves as v1 in ${v1.join(', ')}`]]
    }),
  ]
  return (
    <Panel title="Flags" failure={failure} empty={rows.length === 0 && 'No flag is set for the fleet.'}>
      <table>
        <tbody>
          {rows.slice(0, MAX_ROWS).map(([name, text]) => (
            <tr key={name}>
              <td>
                <b>{name}</b>
              </td>
              <td class="prose">{text}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Panel>
  )
}
