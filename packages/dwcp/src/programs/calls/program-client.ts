import {
  checkArray,
  checkNumber,
  checkObject,
  checkOneOf,
  checkSignal,
  checkString,
  LinkedAbort,
  sleep,
  withoutUndefined,
} from '@dwcp/base'
import { type Clock, DwcpError, isDwcpError, MAX_MESSAGE_BYTES, type WorkloadId } from '@dwcp/interface/internal'
import {
  decodeFeedEvents,
  decodeResult,
  encodeCall,
  encodeFeedRead,
  encodeHttpRequest,
  type FeedEvents,
  standInOf,
} from '@dwcp/program/internal/wire'
import { isUnavailable } from '../../client/refusals.js'
import { checkName } from '../../client/requester.js'
import { RETRY_MS } from '../../limits.js'
import type { FeedEntry, FeedOptions, ProgramCalls, ProgramClient, ProgramTarget, Remote, RemoteOptions } from './program-types.js'
import { openResponse, toResponse } from './response-pieces.js'
import type { ShardRouter } from './shard-router.js'
import { SharedWaits } from './shared-waits.js'

/** The keys of the options, beside `signal` and `timeoutMs`. */
const RARE_OPTIONS: readonly PropertyKey[] = ['tenant', 'traceparent', 'encoding', 'caller', 'isExpected', 'outlasts']
/** The base of a URL that has only a path. */
const ORIGIN = 'http://localhost'

/** Makes the part of a client or a node that calls classes. */
export function createProgramClient(router: Pick<ShardRouter, 'send' | 'knownShardOf'>, clock: Clock): ProgramClient {
  const waits = new SharedWaits(router)
  const programs: ProgramCalls = {
    async call(target, method, args, options = {}) {
      checkMember(target, method, options)
      checkArray('args', args)
      const { encoding } = options
      if (encoding !== undefined) checkOneOf('encoding', encoding, ['typed', 'json'])
      const request = encodeCall({ object: target.object, method, args, encoding })
      const answer = router.send(target, request, options)
      return decodeResult(await (request.length > MAX_MESSAGE_BYTES ? answer.catch(explainSize) : answer))
    },
    async fetch(target, request, options = {}) {
      checkMember(target, 'fetch', options)
      checkObject('request', request)
      const answer = await router.send(target, encodeHttpRequest({ ...request, object: target.object }), options)
      return openResponse(answer, { router, clock, target, timeoutMs: options.timeoutMs })
    },
    async bounds(target, feed, options = {}) {
      checkMember(target, feed, options)
      // The refusal of a position that no feed reaches names both ends, and brings no events along.
      const answer = await router.send(target, encodeFeedRead({ object: target.object, feed, from: Number.MAX_SAFE_INTEGER }), options)
      try {
        const { from } = decodeFeedEvents(answer)
        return { oldest: from, next: from }
      } catch (error) {
        if (!isDwcpError(error, 'ERR_PROGRAM_FEED_GAP')) throw error
        return { oldest: Number(error.details['oldest']), next: Number(error.details['next']) }
      }
    },
    follow(target, feed, options = {}) {
      checkMember(target, feed, options)
      checkFeedOptions(options)
      return stoppable(options.signal, (signal) => follow(target, feed, { ...options, signal }))
    },
  }

  async function* follow(target: ProgramTarget, feed: string, options: FeedOptions & { signal: AbortSignal }): AsyncGenerator<FeedEntry> {
    const { from = 'oldest', signal } = options
    // A position may be held for long, and so would not show in time whether the program is there.
    if (typeof from === 'number') await programs.bounds(target, feed, options)
    let position = from
    // Ends when the reader stops, or with an error.
    for (;;) {
      const given: FeedEvents | undefined =
        typeof position === 'number'
          ? await awaitEvents(target, { feed, from: position }, signal)
          : decodeFeedEvents(await router.send(target, encodeFeedRead({ object: target.object, feed, from: position }), options))
      if (given === undefined) continue
      const { from: first, events } = given
      position = first
      for (const event of events) {
        signal.throwIfAborted()
        yield { position: position++, event }
      }
    }
  }

  /** Gives nothing if the reader should ask again, as after an upgrade. Reading changes nothing, so it outlasts a program's troubles. */
  async function awaitEvents(
    target: ProgramTarget,
    read: { feed: string; from: number },
    signal: AbortSignal,
  ): Promise<FeedEvents | undefined> {
    try {
      const events = await waits.wait(target, read, signal)
      if (events !== undefined) return { from: read.from, events }
      const answer = await router.send(target, encodeFeedRead({ ...read, object: target.object }), { signal, timeoutMs: Infinity })
      return answer.length === 0 ? undefined : decodeFeedEvents(answer)
    } catch (error) {
      if (!isPassing(error)) throw error
      await sleep(clock, RETRY_MS, signal)
      return undefined
    }
  }

  function program<Class>(workload: WorkloadId, object?: string | RemoteOptions, options?: RemoteOptions): Remote<Class>
  function program(workload: WorkloadId, object?: string | RemoteOptions, given?: RemoteOptions): object {
    if (given === undefined && areOptions(object)) return program(workload, undefined, object)
    if (object !== undefined) checkString('the name of an object', object)
    const options = given === undefined ? {} : given
    const target = { workload, object }
    checkMember(target, '', options)
    return standInOf((name) => memberOf(programs, { target, name }, options))
  }
  return { program, programs }
}

/** The size that a node names is not that of the arguments. */
function explainSize(error: unknown): never {
  if (!isDwcpError(error, 'ERR_WORKLOAD_LIMIT')) throw error
  const why = 'a call travels as text, in which bytes take a third more: send it in parts, or as the body of a fetch'
  throw new DwcpError(error.code, `${error.message}; ${why}`, { details: error.details })
}

/** An id that is an object must not pass for options, or all ids would lead to the main object. */
function areOptions(value: unknown): value is RemoteOptions {
  if (typeof value !== 'object' || value === null) return false
  if ('signal' in value || 'timeoutMs' in value) return true
  // Unlike a comparison with Object.prototype, this knows the plain objects of another realm.
  const isPlain = Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) === null
  return isPlain && Reflect.ownKeys(value).every((key) => RARE_OPTIONS.includes(key))
}

function isPassing(error: unknown): boolean {
  if (!isDwcpError(error)) return false
  return error.retryable || isUnavailable(error) || error.code.startsWith('ERR_WORKLOAD_') || error.details['isFull'] === true
}

/** A client has no class at run time, so each member can be used both as a method and as a feed. */
function memberOf(programs: ProgramCalls, { target, name }: { target: ProgramTarget; name: string }, options: RemoteOptions): unknown {
  if (name === 'fetch')
    return async (input: string | URL | Request, init?: RequestInit): Promise<Response> => {
      const request = new Request(typeof input === 'string' ? new URL(input, ORIGIN) : input, init)
      const { method, url } = request
      const body = request.body === null ? undefined : new Uint8Array(await request.arrayBuffer())
      using abort = new LinkedAbort(options.signal, request.signal)
      const answer = await programs.fetch(
        target,
        { method, url, headers: [...request.headers], body, streams: true },
        { ...options, signal: abort.signal },
      )
      return toResponse(answer, request, options.signal)
    }
  const entries = (given: FeedOptions = {}): AsyncIterable<FeedEntry> =>
    programs.follow(target, name, { ...withoutUndefined({ signal: options.signal, timeoutMs: options.timeoutMs }), ...given })
  const events = (): AsyncIterator<unknown> =>
    stoppable(options.signal, async function* (signal) {
      for await (const { event } of entries({ signal })) yield event
    })[Symbol.asyncIterator]()
  return Object.assign((...args: unknown[]) => programs.call(target, name, args, options), { entries, [Symbol.asyncIterator]: events })
}

/** The `return` of a generator waits for its open `next`, which may take for ever. This one ends it. */
function stoppable<Value>(given: AbortSignal | undefined, generate: (signal: AbortSignal) => AsyncIterable<Value>): AsyncIterable<Value> {
  return {
    [Symbol.asyncIterator]() {
      const stop = new AbortController()
      const values = (async function* (): AsyncGenerator<Value, void> {
        using abort = new LinkedAbort(given, stop.signal)
        try {
          yield* generate(abort.signal)
        } catch (error) {
          if (!stop.signal.aborted) throw error
        }
      })()
      const end = (): Promise<IteratorResult<Value>> => {
        stop.abort()
        return values.return()
      }
      return { next: () => values.next(), return: end }
    },
  }
}

function checkMember(target: ProgramTarget, name: string, options: object): void {
  checkObject('target', target)
  checkName('workload', target.workload)
  if (target.object !== undefined) checkString('object', target.object)
  checkString('the name of a method or feed', name)
  checkObject('options', options)
}

function checkFeedOptions({ from = 'oldest', signal, timeoutMs = 0 }: FeedOptions): void {
  if (from !== 'oldest' && from !== 'next' && !(Number.isSafeInteger(from) && from >= 0))
    throw new RangeError(`from must be 'oldest', 'next' or a position from 0 on, not ${from}`)
  checkSignal(signal)
  checkNumber('timeoutMs', timeoutMs, { min: 0, max: Infinity })
}
