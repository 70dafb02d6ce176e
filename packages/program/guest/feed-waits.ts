// Lets all readers of a client wait with one request. Nothing of it outlasts an upgrade or 20 s: the client then sends its reads again.
import { CLASS_ANSWER, type FeedWait, isFeedWaits, MAX_ANSWER_LENGTH } from '@dwcp/interface/internal'
import { Feed } from '../src/feed.js'
import { answer, type Held, Refusal } from './calls.js'
import { LONGEST_WAIT_MS, oldestOf, onPush, textsFrom } from './feeds.js'
import { feedOf, isOnTrial, objects } from './objects.js'
import { addTimer, dropTimer } from './timers.js'

interface Client {
  readonly id: string
  readonly timer: number
  readonly waiting: Map<Feed<never>, FeedWait[]>
  /** Their events are copied only when they are sent, so that many readers of one feed take no room. */
  ready: FeedWait[]
  held: Held | undefined
}

const clients = new Map<string, Client>()

onPush.push((feed) => {
  if (clients.size === 0) return
  clients.forEach((client) => {
    const reads = client.waiting.get(feed)
    if (reads === undefined) return
    client.waiting.delete(feed)
    // The answer follows the code that pushes, so that it has all of that code's events.
    if (client.ready.length === 0) queueMicrotask(() => client.ready.length > 0 && send(client))
    for (const read of reads) client.ready.push(read)
  })
})

export function waitForFeeds(held: Held, list: readonly unknown[]): void {
  if (!isFeedWaits(list)) throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'this is no list of reads')
  const [id, hasEarlier, reads] = list
  if (hasEarlier && !clients.has(id)) return answer(held, CLASS_ANSWER.sendReadsAgain)
  const client = clients.get(id) ?? addClient(id)
  if (client.held !== undefined) answer(client.held, CLASS_ANSWER.noReadIsOver)
  client.held = undefined
  for (const read of reads) {
    const feed = feedFor(read)
    if (feed?.next !== read[3]) client.ready.push(read)
    else if (client.waiting.get(feed)?.push(read) === undefined) client.waiting.set(feed, [read])
  }
  if (client.ready.length === 0 && held.ticket === -1) {
    drop(client)
    throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'too many calls and readers wait; ask again later', { isFull: true })
  }
  client.held = held
  if (client.ready.length > 0 || client.waiting.size === 0) send(client)
}

function addClient(id: string): Client {
  const timer = addTimer(() => drop(client), { owner: 'runtime', dueMs: Date.now() + LONGEST_WAIT_MS }).id
  const client: Client = { id, timer, waiting: new Map(), ready: [], held: undefined }
  clients.set(id, client)
  return client
}

function drop(client: Client): void {
  clients.delete(client.id)
  dropTimer(client.timer)
  if (client.held !== undefined) answer(client.held, CLASS_ANSWER.sendReadsAgain)
  client.held = undefined
}

/** Gives nothing where the read would fail or run a constructor. It is then sent alone, and cannot harm the others. */
export function feedFor([, name, field, from]: FeedWait): Feed<never> | undefined {
  const object = objects.get(name)
  if (object === undefined || isOnTrial(object)) return undefined
  try {
    const feed = feedOf(object, field)
    Feed.renumber(feed)
    return from >= oldestOf(feed) && from <= feed.next ? feed : undefined
  } catch {
    return undefined
  }
}

function send(client: Client): void {
  const { held, ready } = client
  if (held === undefined) return
  const ended: string[] = []
  let length = 0
  for (const read of ready) {
    const feed = feedFor(read)
    const text = JSON.stringify(feed === undefined ? [read[0]] : [read[0], textsFrom(feed, read[3])])
    length += text.length + 1
    if (length > MAX_ANSWER_LENGTH && ended.length > 0) break
    ended.push(text)
  }
  client.ready = ready.slice(ended.length)
  client.held = undefined
  if (client.ready.length + client.waiting.size === 0) drop(client)
  answer(held, `W[${ended.join()}]`)
}
