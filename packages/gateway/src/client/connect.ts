// The client of a class's sockets. It runs in browsers, so it uses nothing of Node.
import { standInOf } from '@dwcp/program/internal/wire'
import { Connection, type ConnectOptions, type SocketEntry, type SocketFeedOptions } from './connection.js'

/** A feed of a session. Each loop over it begins with the oldest event that the feed has kept, and then waits for more. */
export interface SocketFeed<Event> extends AsyncIterable<Event> {
  /** Gives the events with their positions. */
  entries(options?: SocketFeedOptions): AsyncIterable<SocketEntry<Event>>
}

/** What a client gets for one member of a session. */
export type SocketMember<Member> = Member extends { readonly [Symbol.toStringTag]: 'Feed'; push(event: infer Event): void }
  ? SocketFeed<Event>
  : Member extends (...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Awaited<Result>>
    : never

/** A session as its client sees it: its methods, which return promises, and its feeds. */
export type Connected<Session> = {
  readonly [Name in keyof Session as [SocketMember<Session[Name]>] extends [never]
    ? never
    : Exclude<Name, `_${string}` | 'closed' | 'fetch' | 'upgraded' | 'then' | 'toJSON' | symbol>]: SocketMember<Session[Name]>
}

const connections = new WeakMap<object, Connection>()

/**
 * Joins an object, and gives its session. The client reconnects by itself, to each of the URLs in turn. Each call is carried out once and
 * in order, and each event arrives once and in order.
 *
 * @throws An error with `code`, if the class refuses or no gateway answers within `timeoutMs`.
 */
export function connect<Session = Record<string, (...args: unknown[]) => unknown>>(
  urls: string | URL | readonly (string | URL)[],
  options?: ConnectOptions,
): Promise<Connected<Session>>
export async function connect(urls: string | URL | readonly (string | URL)[], options: ConnectOptions = {}): Promise<object> {
  const connection = new Connection([urls].flat(), options)
  await connection.opened
  const memberOf = (name: string): unknown =>
    Object.assign((...args: unknown[]) => connection.call(name, args), {
      entries: (given: SocketFeedOptions = {}) => ({ [Symbol.asyncIterator]: () => connection.follow(name, given, (entry) => entry) }),
      [Symbol.asyncIterator]: () => connection.follow(name, {}, ({ event }) => event),
    })
  const session = standInOf(memberOf)
  connections.set(session, connection)
  return session
}

/** Leaves. The class hears `closed()`, loops over feeds end, and calls without a result fail. */
export function disconnect(session: object): void {
  connections.get(session)?.close()
}
