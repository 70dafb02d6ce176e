import type { Group } from '@dwcp/acp'
import { sleepUntilAborted } from '@dwcp/base'
import type { Clock, Logger } from '@dwcp/interface'
import { isLargeGroup, membersOf } from '../certificates/group-members.js'
import type { Network } from '../links/network.js'

const LARGE_GROUP_PAUSE_MS = 2000

/** Marks the links to the other members of a group as used, so that they are measured and get parallel streams. */
export function useMemberLinks(
  group: Group,
  { links, transport }: Network,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Disposable {
  const closing = new AbortController()
  const { signal } = closing
  let isDue = false
  /** Links change in bursts, and each pass goes through all members. */
  const mark = (): void => {
    if (!isLargeGroup(group)) return markNow()
    if (isDue) return
    isDue = true
    void sleepUntilAborted(clock, LARGE_GROUP_PAUSE_MS, signal).then(() => {
      isDue = false
      if (!signal.aborted) markNow()
    })
  }
  const markNow = (): void => {
    const others = membersOf(group).filter((member) => member !== group.id)
    const { incoming } = group.status().members
    const isLarge = isLargeGroup(group)
    // The log and its snapshots travel over these links. Hundreds of them are not worth probes and parallel streams.
    const measured = !isLarge ? others : incoming.includes(group.id) ? incoming : []
    for (const member of measured) if (member !== group.id) links.use(member)
    if (isLarge) for (const member of others) links.expectCopies(member)
  }
  const followLinks = async (): Promise<void> => {
    for await (const { kind } of transport.peers({ signal })) if (kind !== 'path') mark()
  }
  const followMembers = async (): Promise<void> => {
    for await (const _ of group.changes()) if (!signal.aborted) mark()
  }
  // These loops end with the transport and the group. Nothing has to wait for them.
  for (const following of [followLinks(), followMembers()])
    following.catch((error: unknown) => signal.aborted || logger.error({ error }, 'the links to new members are no longer measured'))
  return { [Symbol.dispose]: () => closing.abort() }
}
