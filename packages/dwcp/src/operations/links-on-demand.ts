// Idle sessions close, and the members of a large group keep none with each other. So a missing link says nothing until it was dialled.
import type { NodeId } from '@dwcp/interface'
import type { OperationContext } from './entry/operation.js'

const LINK_MS = 5000

export const isLinked = (id: NodeId, { context, node }: OperationContext): boolean =>
  context.network.isConnected(id) || node.links(id)[0]?.up === true

/** Dials those of these nodes that gossip counts as alive, and waits until each is linked or is doubted. */
export async function linkLive(names: readonly NodeId[], { context: { network }, fleet: { view }, node }: OperationContext): Promise<void> {
  const isMissing = (id: NodeId): boolean => id !== node.id && view.member(id)?.state === 'alive' && !network.isConnected(id)
  for (const id of new Set(names)) if (isMissing(id)) network.greetings.dial(id)
  await view.until(() => !names.some(isMissing), LINK_MS)
}
