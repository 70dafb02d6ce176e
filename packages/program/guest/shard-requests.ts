// Carries out what a shard asks of the heap of one object. docs/internals/wire/sleepers.md has the requests.
import { type FeedWait, MAX_ANSWER_LENGTH } from '@dwcp/interface/internal'
import { Feed } from '../src/feed.js'
import { answer, type Held, turn } from './calls.js'
import { startClock } from './clock.js'
import { makeMainObject } from './early-requests.js'
import { changeEnv, describeEnv, envStatus, type StoredEnv, takeEnv } from './env.js'
import { feedFor } from './feed-waits.js'
import { onPush, textsFrom } from './feeds.js'
import { home, tellShard } from './home.js'
import { COLLECT, host } from './host.js'
import { numbering } from './outbox.js'
import { rewind } from './rewind.js'
import { links } from './sockets/links.js'
import { dropLink } from './sockets/sessions.js'
import { serveOrder } from './sockets/socket-requests.js'
import { hastenTimer } from './timers.js'
import { hasTimerOfSetUp, methodsAtWork, upgradeRules } from './upgrade/work.js'

/** Whether readers wait in the shard for a feed of this object. */
let hasReaders = false

onPush.push(() => {
  if (hasReaders) tellShard(['pushed'])
  hasReaders = false
})

/** Each gives the text of its answer, or nothing. */
const REQUESTS: Readonly<Record<string, (...values: never[]) => string | void>> = {
  begin(name: string, incarnation: string, feedStart: number, firstPosition: number) {
    home.isOwn = turn.hasStarted = true
    home.name = name
    numbering.incarnation = incarnation
    Feed.start = feedStart
    Feed.firstPosition = firstPosition
    startClock()
  },
  make: makeMainObject,
  takeEnv: (stored: StoredEnv) => takeEnv(stored),
  changeEnv(change: object | null) {
    if (change !== null) changeEnv(change)
    tellShard(['env', envStatus.stored ?? null])
    return JSON.stringify(describeEnv())
  },
  rewind,
  collect: () => host(COLLECT),
  rules: () => JSON.stringify(upgradeRules()),
  atWork: (upgradedMs: number) => JSON.stringify(methodsAtWork(upgradedMs)),
  setsUp: () => String(hasTimerOfSetUp()),
  hasten: (lastedMs: number, atMs: number) => String(hastenTimer(lastedMs, atMs)),
  reads: checkReads,
  order: serveOrder,
  unlink(id: string, silentSweeps: number) {
    const link = links.get(id)
    if (link !== undefined) dropLink(Object.assign(link, { silentSweeps }))
  },
}

/** @returns false if it is no request of a shard. */
export function serveShard(held: Held, list: unknown[]): boolean {
  const what = String(list[0])
  const serve = (home.isOwn || !turn.hasStarted) && Object.hasOwn(REQUESTS, what) ? REQUESTS[what] : undefined
  if (serve === undefined) return false
  const text: string | void = Reflect.apply(serve, undefined, list.slice(1))
  answer(held, `J${text ?? ''}`)
  return true
}

/** Gives the outcome of as many reads as one answer holds. That of a read which has to wait is null. */
function checkReads(reads: readonly FeedWait[]): string {
  const outcomes: string[] = []
  let length = 0
  for (const read of reads) {
    const feed = feedFor(read)
    const waits = feed?.next === read[3]
    const text = JSON.stringify(waits ? null : feed === undefined ? [read[0]] : [read[0], textsFrom(feed, read[3])])
    length += text.length + 1
    if (length > MAX_ANSWER_LENGTH && outcomes.length > 0) break
    hasReaders ||= waits
    outcomes.push(text)
  }
  return `[${outcomes.join()}]`
}
