import { types } from 'node:util'
import { checkArray, checkNumber, checkObject, checkOneOf, checkSignal, checkString, LinkedAbort, withoutUndefined } from '@dwcp/base'
import type { Clock, WorkloadId } from '@dwcp/interface'
import { checkName } from '../client/requester.js'
import type { ClassCalls } from './class-calls.js'
import type { FeedEntry, FeedOptions, ProgramCalls, ProgramClient, ProgramTarget, Remote, RemoteOptions } from './program-types.js'
import type { ShardRouter } from './shard-router.js'

/** `await` and `JSON.stringify` look for these, and must not call the program. */
const NO_MEMBERS: readonly string[] = ['then', 'toJSON']
/** The base of a URL that has only a path. */
const ORIGIN = 'http://localhost'
const WITHOUT_BODY: readonly number[] = [204, 205, 304]

/** Makes the part of a client or a node that calls classes. The code that encodes calls is loaded at the first one. */
export function createProgramClient(router: ShardRouter, clock: Clock): ProgramClient {
  let loaded: ClassCalls | undefined
  let loading: Promise<ClassCalls> | undefined
  /** How many calls wait for the code. No later call may overtake them. */
  let waiting = 0
  function use<Input, Result>(input: Input, work: (calls: ClassCalls, input: Input) => Promise<Result>): Promise<Result> {
    if (loaded !== undefined && waiting === 0) return work(loaded, input)
    const copy = copyOf(input)
    waiting++
    loading ??= import('./class-calls.js').then(({ ClassCalls }) => (loaded = new ClassCalls(router, clock)))
    return loading.then((calls) => {
      waiting--
      return work(calls, copy)
    })
  }
  const programs: ProgramCalls = {
    async call(target, method, args, options = {}) {
      checkMember(target, method, options)
      checkArray('args', args)
      if (options.encoding !== undefined) checkOneOf('encoding', options.encoding, ['typed', 'json'])
      return use(args, (calls, given) => calls.call(target, method, given, options))
    },
    async fetch(target, request, options = {}) {
      checkMember(target, 'fetch', options)
      checkObject('request', request)
      return use(request, (calls, given) => calls.fetch(target, given, options))
    },
    async bounds(target, feed, options = {}) {
      checkMember(target, feed, options)
      return use(undefined, (calls) => calls.bounds(target, feed, options))
    },
    follow(target, feed, options = {}) {
      checkMember(target, feed, options)
      checkFeedOptions(options)
      return stoppable(options.signal, async function* (signal) {
        yield* await use(undefined, async (calls) => calls.follow(target, feed, { ...options, signal }))
      })
    },
  }
  function program<Class>(workload: WorkloadId, object?: string | RemoteOptions, options?: RemoteOptions): Remote<Class>
  function program(workload: WorkloadId, object?: string | RemoteOptions, options: RemoteOptions = {}): object {
    if (typeof object === 'object') return program(workload, undefined, object)
    const target = { workload, object }
    checkMember(target, '', options)
    return new Proxy(target, {
      get: (_target, name) =>
        typeof name === 'symbol' || NO_MEMBERS.includes(name) ? undefined : memberOf(programs, { target, name }, options),
    })
  }
  return { program, programs }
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
        { method, url, headers: [...request.headers], body },
        { ...options, signal: abort.signal },
      )
      return new Response(WITHOUT_BODY.includes(answer.status) ? null : Buffer.from(answer.body), answer)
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

/** Copies the data of a call that has to wait, since its caller may change it. `structuredClone` would turn a URL into `{}`. */
function copyOf<Value>(value: Value, copies?: Map<unknown, unknown>): Value
function copyOf(value: unknown, copies = new Map<unknown, unknown>()): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (copies.has(value)) return copies.get(value)
  if (types.isDate(value) || types.isAnyArrayBuffer(value) || ArrayBuffer.isView(value)) return structuredClone(value)
  const isPlain = Object.getPrototypeOf(value) === Object.prototype
  const copy = types.isMap(value)
    ? new Map()
    : types.isSet(value)
      ? new Set()
      : Array.isArray(value)
        ? [...value]
        : isPlain
          ? { ...value }
          : value
  copies.set(value, copy)
  if (types.isMap(value) && types.isMap(copy)) for (const [key, item] of value) copy.set(copyOf(key, copies), copyOf(item, copies))
  else if (types.isSet(value) && types.isSet(copy)) for (const item of value) copy.add(copyOf(item, copies))
  else if (copy !== value) for (const [key, item] of Object.entries(value)) Reflect.set(copy, key, copyOf(item, copies))
  return copy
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
