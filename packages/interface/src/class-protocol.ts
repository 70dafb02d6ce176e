// The protocol of classes: what clients, gateways and the node ask of a class, and the limits that all of them keep.
// It has two implementations: the runtime inside a class with a shared heap, and the node's shard for a class whose objects sleep.
// `classCompliance` of @dwcp/compliance tests both. This file is bundled into every class, so it imports nothing.
//
// A message is one letter and UTF-8 text, which a zero byte and a raw body may follow. The text of a request is a list.
// An answer begins with J or D for a value in JSON or in the typed encoding, with E for an error, and with X for effects.
// The answer to H or O begins with H, and those to F and W begin with their own letter. B begins a piece of a body.

/** The first letter of each kind of request. */
export const CLASS_REQUEST = {
  /** A call in JSON, whose result is JSON too: the object, the method and the arguments. */
  jsonCall: 'J',
  /** The same, but the result keeps its types. */
  plainCall: 'P',
  /** A call whose arguments and result keep their types. */
  typedCall: 'D',
  /** A call of `fetch`: the object, the HTTP method, the URL and the headers. */
  http: 'H',
  /** The same for a visitor, whom a method of the class must let in first. */
  visit: 'O',
  /** One read of a feed: the object, the feed and the position. */
  feedRead: 'F',
  /** All reads of one client, as {@link FeedWaits}. */
  feedWaits: 'W',
  /** The names of objects: a prefix, the name to begin after, and how many. */
  names: 'N',
  /** A request that only the node may send, or a message between a shard and the heap of an object. */
  node: '!',
} as const

/** The answers that are always the same text. */
export const CLASS_ANSWER = {
  /** The session or the link that a gateway has named does not exist. */
  unknown: 'Jnull',
  /** A gateway's batch has been carried out, now or before. */
  batchDone: 'Jtrue',
  /** No read of the client is over. Its reads go on waiting. */
  noReadIsOver: 'W[]',
  /** The reads of the client were forgotten, so it must send all of them again. */
  sendReadsAgain: 'Wnull',
} as const

/** A request or an answer of a class has at most this many bytes, head and body together. @public */
export const MAX_MESSAGE_BYTES: number = 1 << 20
/** How many characters the name of an object may have. Gateways and readers hold the names of methods and feeds to it too. */
export const MAX_OBJECT_NAME_LENGTH = 1024
/** The lane of a named caller that stands for an idempotency key, and asks only once. A workload remembers those longer than their answers. */
export const KEY_LANE: number = 2 ** 31 - 1
/** How many characters of events, notices or names one answer takes. With escapes and UTF-8, each needs at most three bytes. */
export const MAX_ANSWER_LENGTH = 300_000
/** How many bytes of effects one answer takes. The rest of it is for the incarnation and the brackets. */
export const MAX_EFFECTS_BYTES: number = MAX_MESSAGE_BYTES - 64
/** What an effect takes in that answer beside its fields and its body: its id, its lane and the length of the body. */
export const EFFECT_NUMBERS_BYTES = 48
/** How much text of notices a link may leave unconfirmed. One that is further behind is dropped, and its clients resume from the feeds. */
export const MAX_UNCONFIRMED_LENGTH: number = 16 << 20
/** How often silent gateways are looked for. Silence is counted in sweeps, so that the time in which no node ran the class ends nothing. */
export const LINK_SWEEP_MS = 10_000
/** How many sweeps a link outlasts without a request. Each sweep answers its poll, so a gateway that lives asks again. */
export const LINK_SILENT_SWEEPS = 3
/** How many bytes of a streamed body one message takes. */
export const MAX_PIECE_BYTES: number = 256 << 10
/** How many bytes a streamed body may have. */
export const MAX_STREAM_BYTES: number = 1 << 30
/** How long a body may be streamed. */
export const STREAM_TIMEOUT_MS = 3_600_000
/** How long a class holds a request for the next piece of its response. Then it gives an empty one. */
export const BODY_POLL_MS = 20_000
/** The method whose calls read the response of a class in pieces. As a call, such a read passes the shard of any version. */
export const BODY_METHOD = '_dwcp.body'
/** The functions of the node with which a class reads and cancels the response of its `fetch`. An older node refuses them as unknown. */
export const DOWNLOAD_FUNCTION = { read: '_dwcp.read', cancel: '_dwcp.cancel' } as const
/** How many characters the id of a client, a link or a session may have. */
const MAX_ID_LENGTH = 64

/** What the node asks of a class. The body of `result` is the outcome of the effect, and that of `trapped` is the class's last note. */
type NodeRequest =
  | readonly [kind: 'effects', after: number, maxMemoryBytes?: number]
  | readonly [kind: 'result', effect: number]
  | readonly [kind: 'env', change?: object]
  | readonly [kind: 'drain', stage: number]
  | readonly [kind: 'trapped']

/** One reader's place in a feed. `read` is its client's number for it. */
export type FeedWait = readonly [read: number, object: string, feed: string, from: number]

/**
 * The reads that have begun since a client's last such request to a shard. The request takes the place of that one, so all readers of a
 * client hold a single request. `hasEarlier` says that reads of former requests still wait.
 *
 * @public
 */
export type FeedWaits = readonly [client: string, hasEarlier: boolean, reads: readonly FeedWait[]]

// A link joins one gateway to one shard. A slot is the gateway's number of a socket, and a watch is a link's number of a feed.

/** The method whose JSON calls carry the requests of gateways. No class can offer it, since it begins with `_`. @public */
export const SOCKETS_METHOD = '_dwcp.sockets'

/** The arguments of that method. `join` and `find` give the shard's identity, and null stands for an unknown session or link. @public */
export type SocketRequest =
  | readonly [kind: 'join', session: string, method: string, isPlain: boolean, url: string, headers: [string, string][]]
  | readonly [kind: 'find', session: string]
  | readonly [kind: 'send', link: string, batch: number, orders: readonly SocketOrder[]]
  | readonly [kind: 'poll', link: string, from: number]

/** What a socket has done. `fail` stands in for a call that was refused or has stopped the program. @public */
export type SocketOrder =
  | readonly [kind: 'attach', slot: number, session: string]
  | readonly [kind: 'detach', slot: number, hasLeft: boolean]
  | readonly [kind: 'call', slot: number, number: number, method: string, args: string, received: readonly number[]]
  | readonly [kind: 'fail', slot: number, number: number, reason?: string, received?: readonly number[]]
  | readonly [kind: 'keep', slot: number, awaited: readonly number[]]
  | readonly [kind: 'follow', slot: number, reader: number, feed: string, from: number | 'oldest' | 'next']
  | readonly [kind: 'message', slot: number, data: string, isBase64: boolean]

/**
 * What a class has for the sockets of a link. A page has one event on each line, and its watch is 0 while more pages follow.
 * The answer to a poll is the position of the first notice, and the notices.
 *
 * @public
 */
export type SocketNotice =
  | readonly [kind: 'event', watch: number, text: string, position: number]
  | readonly [kind: 'result', slot: number, text: string, number: number]
  | readonly [kind: 'page', slot: number, text: string, reader: number, from: number, watch: number]
  | readonly [kind: 'end', slot: number, reason: string, isFinal: boolean]

/** Gives the text of a request of the node, up to its body. */
export function nodeRequestHead(...request: NodeRequest): string {
  return CLASS_REQUEST.node + JSON.stringify(request)
}

/** Gives the answer without effects, which ends a request for them that another one has replaced. */
export function noEffectsAnswer(incarnation: string): string {
  return `X["${incarnation}",[]]`
}

/** Tells whether a value can be the name of an object. */
export function isObjectName(value: unknown): value is string {
  return typeof value === 'string' && value.length <= MAX_OBJECT_NAME_LENGTH
}

/** Tells whether a value can be the id of a client, a link or a session. */
export function isCallerId(value: unknown): value is string {
  return typeof value === 'string' && value.length <= MAX_ID_LENGTH
}

/** Tells whether a list is a client's reads. */
export function isFeedWaits(list: readonly unknown[]): list is FeedWaits {
  const reads = list[2]
  return isCallerId(list[0]) && Array.isArray(reads) && reads.every(isFeedWait)
}

/** Tells whether a list is a `send` or a `poll` of a gateway. Of each order, only the kind and the slot are checked. */
export function isLinkRequest(list: readonly unknown[]): list is Extract<SocketRequest, { 0: 'send' | 'poll' }> {
  const orders = list[3]
  if (!isCallerId(list[1]) || !isCount(list[2])) return false
  return list[0] === 'poll' || (list[0] === 'send' && Array.isArray(orders) && orders.every(isOrder))
}

function isFeedWait(read: unknown): boolean {
  if (!Array.isArray(read) || read.length !== 4) return false
  return isCount(read[0]) && isObjectName(read[1]) && isObjectName(read[2]) && typeof read[3] === 'number'
}

function isOrder(order: unknown): boolean {
  return Array.isArray(order) && typeof order[0] === 'string' && isCount(order[1])
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) >= 0
}
