import type { FleetMember } from '@dwcp/core'
import { api } from './connection.js'
import { drainSentences, someOf } from './job-text.js'
import type { Order } from './order-dialog.js'
import type { View } from './view.js'

/** Lists the orders that empty a node and open it again. Without a group, a node drains only itself. */
export function drainOrders({ fleet, hasGroup, mayDrain, rows }: View, { id: node, isDraining, state }: FleetMember): readonly Order[] {
  if (!mayDrain || state === 'gone' || (!hasGroup && node !== fleet.self)) return []
  const names = rows.flatMap((row) => (row.node === node ? [row.name] : []))
  const drain: Order = {
    verb: 'Drain',
    subject: node,
    isJob: true,
    preview: async () => [
      `Its workloads, its replicas and its snapshots move to other nodes.${names.length > 0 ? ` It now has ${someOf(names)}.` : ''}`,
      'It takes no new ones until the drain is undone, or the node is restarted.',
    ],
    give: async ({ key, options }) => drainSentences(node, await api.call('drain', { node, key }, options)),
  }
  const undo: Order = {
    verb: 'Undo the drain',
    subject: `of ${node}`,
    give: () => api.call('undrain', { node }).then(() => `${node} takes workloads and copies again.`),
  }
  return isDraining ? [drain, undo] : [drain]
}
