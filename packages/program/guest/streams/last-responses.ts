// A shard finds a heap only by the name of its object. So the heap of a deleted object keeps that name, as one on trial does, until the
// `fetch` that has deleted it has sent its last piece. A call that comes meanwhile makes its new object in this heap.
import { Feed } from '../../src/feed.js'
import { afterAnswer, type Held } from '../calls.js'
import { home, tellShard } from '../home.js'

/** The unanswered calls of `fetch` that have deleted their object. */
const lastCalls = new Set<Held>()

/** Keeps the heap in reach for the call that is about to delete its object. */
export function keepInReach(call: Held | undefined, hasObject: () => boolean): void {
  if (!home.isOwn || call?.takesPieces !== true || call.isAnswered) return
  lastCalls.add(call)
  afterAnswer(call, () => {
    lastCalls.delete(call)
    if (!hasObject()) tellGone()
  })
}

/** Tells the shard that the object of this heap was deleted. */
export function tellGone(): void {
  tellShard(['gone', Feed.start])
  if (lastCalls.size > 0) tellShard(['trial'])
}
