import type { VNode } from 'preact'
import { formatBytes } from '../src/terminal/units.js'
import { Share } from './node-details.js'
import { Fact, Panel, State } from './panel.js'
import { Table } from './table.js'
import { Time } from './time.js'
import type { Answer, View } from './view.js'

type Overview = Answer<'control.overview'>
type Backup = Overview['backups'][number]

const MAX_ROWS = 200

const stateOf = ({ error, isOverdue, kind, time }: Backup): string =>
  error !== undefined ? 'failed' : isOverdue ? 'overdue' : time === undefined ? 'waiting' : kind === 'drill' ? 'passed' : 'written'

/** Shows the size of the group's store. An etcd has none here. */
export function StoreTotal({ overview }: { readonly overview: Overview | undefined }): VNode | null {
  return overview?.store ? <Share name="Store" part={overview.store.bytes} whole={overview.store.bytesMax} format={formatBytes} /> : null
}

/** Shows the age of the newest backup of the whole cluster, and how many backups or drills have failed. */
export function BackupTotal({ overview }: { readonly overview: Overview | undefined }): VNode | null {
  if (overview === undefined) return null
  const times = overview.backups.flatMap(({ kind, succeeded, tenant }) => (kind === 'backup' && !tenant && succeeded ? [succeeded] : []))
  const newest = times.toSorted().at(-1)
  const badge = (state: string, tone: string): VNode | false => {
    const count = overview.backups.filter((one) => stateOf(one) === state).length
    return count > 0 && <span class={`badge ${tone}`}>{`${count} ${state}`}</span>
  }
  return (
    <Fact name="Last backup">
      <b>{newest === undefined ? 'none' : <Time at={newest} asAge />}</b>{' '}
      <span class="row">
        {newest === undefined && <span class="badge suspect">no backup</span>} {badge('failed', 'gone')} {badge('overdue', 'suspect')}
      </span>
    </Fact>
  )
}

/** Lists each schedule, and the last backups and drills that were ordered by hand. */
export function Backups({ view: { overview } }: { readonly view: View }): VNode {
  const backups = overview.value?.backups.toSorted((one, other) => Number(!one.error) - Number(!other.error))
  const empty = backups === undefined ? '' : backups.length === 0 && 'No backup was taken yet. Try: dwcp backup run --to DIRECTORY'
  return (
    <Panel title="Backups" failure={overview.failure} empty={empty}>
      <Table columns={['Schedule', 'State', 'Of', 'Last success', 'Last attempt']}>
        {backups?.slice(0, MAX_ROWS).map((backup) => (
          <tr key={JSON.stringify([backup.kind, backup.schedule, backup.tenant])}>
            <td>{backup.schedule === undefined ? `a ${backup.kind} by hand` : <b>{backup.schedule}</b>}</td>
            <td>
              <State state={stateOf(backup)} />
            </td>
            <td>{backup.tenant ?? 'the cluster'}</td>
            <td class="prose">
              {backup.succeeded === undefined ? 'never' : <Time at={backup.succeeded} asAge />} <code>{backup.succeededIn}</code>
            </td>
            <td class="prose">
              {backup.time === undefined ? '—' : <Time at={backup.time} />} <code>{backup.place}</code>
              {backup.error && <p class="gone toned">{backup.error}</p>}
            </td>
          </tr>
        ))}
      </Table>
    </Panel>
  )
}
