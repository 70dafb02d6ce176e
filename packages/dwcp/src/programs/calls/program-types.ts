import type { WorkloadId } from '@dwcp/interface'
import type { WorkloadRequestOptions } from '../../client/requester.js'

/** One object of a program that was built from a class. */
export interface ProgramTarget {
  readonly workload: WorkloadId
  /** The object is made at its first call. @defaultValue the main object, whose name is `''` */
  readonly object?: string | undefined
}

/** The options of a call. */
export interface ProgramCallOptions extends WorkloadRequestOptions {
  /** `typed` carries `Date`, `Map`, `Set`, `BigInt`, `undefined` and bytes as what they are. @defaultValue 'typed' */
  readonly encoding?: 'typed' | 'json'
}

/** The options of a reader of a feed. */
export interface FeedOptions {
  /** The position of the first event. `next` skips the events that the feed has already. @defaultValue 'oldest' */
  readonly from?: number | 'oldest' | 'next'
  /** Ends the reading, which then throws `signal.reason`. */
  readonly signal?: AbortSignal
  /** How long to wait for the program's first answer, in ms. After that, the reader waits for it without a limit. @defaultValue 30000 */
  readonly timeoutMs?: number
}

/** An event with its position in its feed. The first event has position 0. */
export interface FeedEntry<Event = unknown> {
  readonly position: number
  readonly event: Event
}

/** A request to the method `fetch` of a class. */
export interface ProgramRequest {
  readonly method: string
  readonly url: string
  readonly headers: [string, string][]
  readonly body?: Uint8Array | undefined
  /**
   * Makes it the request of a stranger, whom the method `check` must let in first. A new object that refuses is not kept. With `feed`,
   * `fetch` is not called, and the status 100 says that the visitor may read that feed `from` a position on.
   */
  readonly visit?: { readonly check: string; readonly feed?: string | undefined; readonly from?: number | undefined } | undefined
  /** Lets the class answer in pieces. The caller must then read or cancel `rest`. @defaultValue the whole body, of at most 1 MiB */
  readonly streams?: boolean | undefined
}

/** The response of the method `fetch` of a class. */
export interface ProgramResponse {
  readonly status: number
  readonly statusText: string
  readonly headers: [string, string][]
  readonly body: Uint8Array
  /** What follows `body`, if the request had `streams` and the class has not finished. Each read asks the class for one piece. */
  readonly rest?: ReadableStream<Uint8Array>
  /** How many bytes `body` and `rest` have together, if the class knows that in advance. */
  readonly lengthBytes?: number | undefined
}

/**
 * Reaches classes by the names of their members. Each method finds the object's shard, and throws what `request` does, or
 * `ERR_PROGRAM_NO_MEMBER`, `ERR_PROGRAM_THREW` and the other `ERR_PROGRAM_*`.
 */
export interface ProgramCalls {
  /** Calls a method once, and gives its result. */
  call(target: ProgramTarget, method: string, args: readonly unknown[], options?: ProgramCallOptions): Promise<unknown>
  /** Passes an HTTP request to the method `fetch`. */
  fetch(target: ProgramTarget, request: ProgramRequest, options?: WorkloadRequestOptions): Promise<ProgramResponse>
  /** Gives the positions of the oldest event that a feed has kept, and of its next one. */
  bounds(target: ProgramTarget, feed: string, options?: WorkloadRequestOptions): Promise<{ readonly oldest: number; readonly next: number }>
  /** Gives each event once and in order, through moves, restarts and upgrades. A reader that falls behind gets `ERR_PROGRAM_FEED_GAP`. */
  follow(target: ProgramTarget, feed: string, options?: FeedOptions): AsyncIterable<FeedEntry>
}

/** A feed of a class, as a client sees it. Each loop over it begins with the oldest event that the feed has kept, and then waits for more. */
export interface RemoteFeed<Event> extends AsyncIterable<Event> {
  /** Gives the events with their positions. To go on where an earlier reader has stopped, begin one after its last position. */
  entries(options?: FeedOptions): AsyncIterable<FeedEntry<Event>>
}

type RemoteMember<Name, Member> = Member extends { readonly [Symbol.toStringTag]: 'Feed'; push(event: infer Event): void }
  ? RemoteFeed<Event>
  : Member extends (...args: infer Args) => infer Result
    ? Name extends 'fetch'
      ? (input: string | URL | Request, init?: RequestInit) => Promise<Response>
      : (...args: Args) => Promise<Awaited<Result>>
    : never

type Hidden = `_${string}` | 'upgraded' | 'then' | 'toJSON' | symbol

/** An object of a class, as a client sees it: its methods, which return promises, and its feeds. */
export type Remote<Class> = {
  readonly [Name in keyof Class as [RemoteMember<Name, Class[Name]>] extends [never] ? never : Exclude<Name, Hidden>]: RemoteMember<
    Name,
    Class[Name]
  >
}

/** The options of all calls through one {@link Remote}. */
export type RemoteOptions = Omit<WorkloadRequestOptions, 'caller'>

/** Calls the programs that were built from classes (docs/classes/write-a-class.md). */
export interface ProgramClient {
  /**
   * Gives the main object of a program, or the one of that name. It costs no request, so make one for each set of options. Calls are
   * carried out once, and begin in their order. An error of a method arrives as `ERR_PROGRAM_THREW`, with its name, message and stack.
   *
   * @throws TypeError if the name of the object is no string.
   */
  program<Class = Record<string, (...args: unknown[]) => unknown>>(workload: WorkloadId, options?: RemoteOptions): Remote<Class>
  program<Class = Record<string, (...args: unknown[]) => unknown>>(
    workload: WorkloadId,
    object: string | undefined,
    options?: RemoteOptions,
  ): Remote<Class>
  /** The same without types, for gateways and tools. */
  readonly programs: ProgramCalls
}

/** What a function of `effects` gets as `this`. */
export interface EffectContext {
  /** The program that has called. */
  readonly workload: WorkloadId
  /** The same in each repetition of this call, and in no other call. */
  readonly idempotencyKey: string
  /** Aborts when the time is up, or the program has left this node. */
  readonly signal: AbortSignal
}

/** What the classes on a node may do outside of themselves. Each node that may run a program needs the same options. */
export interface EffectOptions {
  /**
   * The hosts that `fetch` may reach: `example.com` on any port, `example.com:8443`, `*.example.com` for all below it, or one origin such
   * as `https://example.com`. It also limits the `allow` of each machine that no file defines. @defaultValue none
   */
  readonly allowFetch?: readonly string[]
  /** The functions that classes call through `effects()`. A call is repeated if its program moves or restarts before it has the result. */
  readonly effects?: Readonly<Record<string, (this: EffectContext, ...args: never[]) => unknown>>
  /** How long a function may take, and a `fetch` for its head and for each further piece, in ms. @defaultValue 60000 */
  readonly effectTimeoutMs?: number
  /** How many of them are under way at once for one workload. Further ones wait. A body that nobody reads does not count. @defaultValue 64 */
  readonly maxOpenEffects?: number
  /** How large the body of a `fetch` may be that a class reads while it arrives. @defaultValue 1 GiB */
  readonly maxStreamBytes?: number
  /** How long such a body may take in all, in ms. @defaultValue 3600000 */
  readonly streamTimeoutMs?: number
}
