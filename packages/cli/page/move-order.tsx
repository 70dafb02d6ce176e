import type { FleetMember } from '@dwcp/core'
import type { WorkloadRow } from '../src/dashboard/workload-rows.js'
import { formatBytes } from '../src/terminal/units.js'
import { api } from './connection.js'
import { moveSentences } from './job-text.js'
import { conditionOf } from './node-details.js'
import type { Order } from './order-dialog.js'
import { targetOf } from './orders.js'

/** How many of the nodes that could not take the workload are named. */
const REFUSALS_MAX = 20

/** Gives the order that moves a workload away from the node on which it is now. */
export function moveOrder(row: WorkloadRow): Order {
  return {
    verb: 'Move',
    subject: `${row.name} from ${row.node}`,
    isJob: true,
    fields: ({ fleet }) => (
      <>
        <label>
          Target
          {fleet.isPage ? (
            <input name="to" defaultValue="auto" required />
          ) : (
            <select name="to">
              <option value="auto">auto (the best place)</option>
              {fleet.nodes
                .filter(({ id }) => id !== row.node)
                .map((node) => (
                  <option key={node.id} value={node.id} disabled={conditionOf(node) !== 'alive'}>{`${node.id} (${roomText(node)})`}</option>
                ))}
            </select>
          )}
        </label>
        <label>
          <input type="checkbox" name="exceedDowntime" /> Finish even if the pause exceeds its budget
        </label>
      </>
    ),
    async give({ form, key, options }) {
      const to = form.get('to')
      // A form leaves out an option that was disabled after it was chosen.
      if (typeof to !== 'string') throw new Error('That node takes no workloads any more, so nothing was done.')
      const exceedDowntime = form.has('exceedDowntime')
      const report = await api.call('fleet-migrate', { ...targetOf(row), to, exceedDowntime, key }, options)
      const refusals = Object.entries(report.placement?.refused ?? {})
      return [
        ...moveSentences(report),
        ...(report.placement ? [`Why there: ${report.placement.reason}`] : []),
        ...refusals.slice(0, REFUSALS_MAX).map(([node, reason]) => `Not ${node}: ${reason}`),
        ...(refusals.length > REFUSALS_MAX ? [`Nor ${refusals.length - REFUSALS_MAX} other nodes.`] : []),
      ]
    },
  }
}

function roomText(node: FleetMember): string {
  return conditionOf(node) === 'alive' && node.free ? `${formatBytes(node.free.memoryBytes)} free` : conditionOf(node)
}
