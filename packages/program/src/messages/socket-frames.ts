// What a gateway and a class tell each other about sockets. It travels as JSON, in calls of one reserved method.
// A link joins one gateway to one shard. A slot is the gateway's number of a socket, and a watch is a link's number of a feed.

/** The reserved method. No class can offer it, since it begins with `_`. @public */
export const SOCKETS_METHOD = '_dwcp.sockets'

/** The arguments of that method. `join` and `find` give the shard's identity, and null stands for an unknown session or link. @public */
export type SocketRequest =
  | readonly [kind: 'join', session: string, method: string, isPlain: boolean, url: string, headers: [string, string][]]
  | readonly [kind: 'find', session: string]
  | readonly [kind: 'send', link: string, batch: number, orders: readonly SocketOrder[]]
  | readonly [kind: 'poll', link: string, from: number]

/** What a socket has done. `fail` stands in for a call that has stopped the program. @public */
export type SocketOrder =
  | readonly [kind: 'attach', slot: number, session: string]
  | readonly [kind: 'detach', slot: number, hasLeft: boolean]
  | readonly [kind: 'call', slot: number, number: number, method: string, args: string, received: readonly number[]]
  | readonly [kind: 'fail', slot: number, number: number]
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
