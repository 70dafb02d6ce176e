// The leader of a Raft group leads the loop too. It stands in the same line as all candidates, so released versions wait behind it. But
// its key has a fixed name, and the group's next leader overwrites that. Nobody has to wait for its lease, which can therefore be long.
import type { Kv, Lock } from '@dwcp/core/consensus'
import { deleteLive, isAtRevision, LIVE } from '../store/store.js'
import type { Parts } from './parts.js'

/** A place in the line. While it is the first, its key has `token` as its revision. */
export type Place = Pick<Lock, 'release' | 'signal' | 'token'>

export const ELECTION = 'dwcp/control'
export const LINE: string = `election/${encodeURIComponent(ELECTION)}/`
const SEAT = `${LINE}seat`
/** Names the holder in the mirror of each member. */
const HOLDER = 'seat'
/** The lease ends a seat only if no member is left that knows of seats. */
const TTL_MS = 60_000

/** Whether the group's leader should take the seat. */
export const expectsSeat = ({ node }: Parts): boolean => node.group.status().protocol === 'raft'

/** Whether somebody has the seat, and the group is not known to have another leader. */
export function isSeatHeld({ node, store }: Parts): boolean {
  const holder = store.get(HOLDER)?.value
  return holder !== undefined && holder === (node.group.status().leader ?? holder)
}

/** Takes the seat from whoever has it, and waits until no candidate stands before it. */
export async function takeSeat(kv: Kv, self: string, signal: AbortSignal): Promise<Place> {
  const lease = await kv.lease({ ttlMs: TTL_MS, signal })
  try {
    const steps = [
      { put: SEAT, value: self, lease },
      { put: LIVE + HOLDER, value: JSON.stringify(self), lease },
    ]
    const { revision: token } = await kv.txn(steps, { signal })
    await untilFirst(kv, AbortSignal.any([signal, lease.signal]))
    return { token, signal: lease.signal, release: () => lease.revoke() }
  } catch (error) {
    // Without a majority there would be no answer.
    lease.revoke().catch(() => undefined)
    throw error
  }
}

/** Takes the seat of a former leader out of the line, unless it has been taken anew. */
export async function clearSeat({ store }: Parts, signal: AbortSignal): Promise<void> {
  const { revision } = store.get(HOLDER) ?? {}
  if (revision === undefined) return
  await (await store.kv).txn([{ delete: SEAT }, deleteLive(HOLDER)], { if: [isAtRevision(LIVE + HOLDER, revision)], signal })
}

/** It also ends if the seat is gone. */
async function untilFirst(kv: Kv, signal: AbortSignal): Promise<void> {
  // This runs once for each change of the line, until no older key is left.
  for (;;) {
    const { entries, revision } = await kv.range({ prefix: LINE }, { keysOnly: true, signal })
    const own = entries.find(({ key }) => key === SEAT)?.createRevision ?? 0
    if (entries.every(({ createRevision }) => createRevision >= own)) return
    for await (const _ of kv.watch({ prefix: LINE }, { from: revision + 1, signal })) break
  }
}
