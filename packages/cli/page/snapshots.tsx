import type { VNode } from 'preact'
import type { WorkloadRow } from '../src/dashboard/workload-rows.js'
import { formatBytes } from '../src/terminal/units.js'
import { api } from './connection.js'
import { textIn } from './job-text.js'
import { type Order, OrderButtons } from './order-dialog.js'
import { expectationsOf } from './orders.js'
import { Panel } from './panel.js'
import { usePolled } from './polling.js'
import { Time } from './time.js'
import type { Answer, View } from './view.js'

type Snapshot = Answer<'snapshot.list'>['snapshots'][number]

/** Lists the snapshots of a machine, the newest first. */
export function Snapshots({ view, row }: { readonly view: View; readonly row: WorkloadRow }): VNode {
  const { value, failure } = usePolled((options) => api.call('snapshot.list', { workload: row.name }, options), view.isLive)
  const { snapshots = [], unanswered = [] } = value ?? {}
  const mayDeploy = view.mayDeploy(row.name)
  return (
    <Panel
      title="Snapshots"
      note={mayDeploy && <OrderButtons view={view} orders={[takeOrder(row)]} />}
      failure={failure ?? (unanswered.length > 0 ? `no list has come from ${unanswered.join(', ')}` : undefined)}
      empty={snapshots.length === 0 && (value ? 'It has no snapshot.' : '')}
    >
      <ul class="entries">
        {snapshots.toReversed().map((one) => (
          <li key={`${one.node}/${one.name}`}>
            <div>
              <p>
                <b>{one.name}</b> {one.description} {one.isOfFormerDisks && <span class="badge suspect">of a deleted machine</span>}
              </p>
              <p class="muted">
                <Time at={one.time} />, {formatBytes(one.storedBytes)} on {one.node}
                {one.stays && `, where it stays, since ${one.stays}`}
              </p>
              {one.problem && <p class="gone toned">It is damaged: {one.problem}</p>}
            </div>
            {mayDeploy && !one.problem && !one.isOfFormerDisks && <OrderButtons view={view} orders={[restoreOrder(row, one)]} />}
          </li>
        ))}
      </ul>
    </Panel>
  )
}

function takeOrder(row: WorkloadRow): Order {
  return {
    verb: 'Take a snapshot',
    subject: `of ${row.name}`,
    isJob: true,
    preview: async () => ['A snapshot has the disks of this moment, and no memory. It has one copy, so it is no backup.'],
    keepsForm: true,
    fields: (_view, refused) => (
      <>
        <label>
          Name{' '}
          <input
            type="text"
            name="name"
            defaultValue={textIn(refused?.get('name'))}
            placeholder="the time in UTC"
            autocomplete="off"
            spellcheck={false}
          />
        </label>
        <label>
          Description{' '}
          <input type="text" name="description" defaultValue={textIn(refused?.get('description'))} maxLength={256} autocomplete="off" />
        </label>
      </>
    ),
    async give({ form, key, options }) {
      const typed = (field: string): string | undefined => textIn(form.get(field))?.trim() || undefined
      const args = { ...expectationsOf(row), name: typed('name'), description: typed('description'), key }
      const { name, node, notes, storedBytes } = await api.call('snapshot.take', args, options)
      return [`The snapshot ${name} is taken: ${formatBytes(storedBytes)} on ${node}.`, ...notes]
    },
  }
}

function restoreOrder(row: WorkloadRow, { name, node: on, time }: Snapshot): Order {
  const args = { ...expectationsOf(row), name, on }
  return {
    verb: 'Restore',
    subject: row.name,
    isJob: true,
    destroysState: true,
    preview: async () => [
      ...(await api.call('snapshot.restore', { ...args, dryRun: true })).effects,
      'All that it has written since is lost.',
    ],
    async give({ key, options }) {
      const { snapshots } = await api.call('snapshot.list', { workload: row.name })
      if (snapshots.some((one) => one.name === name && one.node === on && one.time !== time))
        throw new Error(`Another snapshot has taken the name ${name} since you were asked, so nothing was done.`)
      const { isRunning, node, notes } = await api.call('snapshot.restore', { ...args, key }, options)
      return [`${row.name} has the disks of ${name}, and ${isRunning ? 'runs' : 'is off'} on ${node}.`, ...notes]
    },
  }
}
