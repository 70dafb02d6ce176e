import { isDate, isUint8Array } from 'node:util/types'
import { checkFunction, checkInteger, checkNumber, checkObject, checkString, unlessAborted } from '@dwcp/base'
import { DwcpError, isDwcpError, systemClock } from '@dwcp/interface'
import { buildProgram } from '@dwcp/program'
import { decodeFeedEvents, decodeResult, encodeEnv, encodeFeedRead, encodeNamesRead } from '@dwcp/program/internal/wire'
import { moduleTraits } from '@dwcp/wasm/internal'
import { createProgramClient } from '../programs/calls/program-client.js'
import type { Remote } from '../programs/calls/program-types.js'
import { toResponse } from '../programs/calls/response-pieces.js'
import { TestHost } from './test-host.js'
import { connect } from './test-session.js'
import type { ConnectOptions, TestProgram, TestProgramOptions } from './test-types.js'

const WORKLOAD = 'test'

/**
 * Builds a class and runs it in this thread, in the engine that a node uses. Its clock stands still until the test turns it, and its
 * effects reach only the stand-ins in `options`. `file` may also be a module that `buildProgram` has made, which saves the build.
 *
 * @throws `ERR_PROGRAM_BUILD`, and `ERR_WORKLOAD_TRAPPED` if the constructor throws. A class that uses `env` logs that instead, and
 * fails its calls, as on a node.
 * @example
 * ```ts
 * import { testProgram } from '@dwcp/core/testing'
 * const cart = await testProgram<{ add(item: string): number }>('cart.ts', { effects: { charge: () => 'paid' } })
 * await cart.main.add('tea')
 * await cart.crash()
 * await cart.advance(60_000)
 * ```
 */
export function testProgram<Class = Record<string, (...args: unknown[]) => unknown>>(
  file: string | URL | Uint8Array,
  options?: TestProgramOptions,
): Promise<TestProgram<Class>>
export async function testProgram(file: string | URL | Uint8Array, options: TestProgramOptions = {}): Promise<object> {
  checkOptions(options)
  const host = new TestHost(await moduleOf(file, options), options, encodeEnv({ settings: options.env ?? {} }))
  const client = createProgramClient(
    { send: (_target, payload, { signal }) => unlessAborted(signal, host.request(payload)), knownShardOf: ({ workload }) => workload },
    systemClock,
  )
  const object = (name: string): Remote<object> => client.program<object>(WORKLOAD, name, {})
  await host.settle()
  return {
    main: object(''),
    object,
    logs: host.logs,
    get nowMs() {
      return host.nowMs
    },
    objects: () => namesOf(host),
    events: (feed: string, { object: name = '' } = {}) => eventsOf(host, name, feed),
    async fetch(input: string | URL | Request, init?: RequestInit) {
      const request = new Request(typeof input === 'string' ? new URL(input, 'http://localhost') : input, init)
      const { method, url, signal } = request
      const check = options.objects
      const name = /^\/objects\/([^/]+)/.exec(new URL(url).pathname)?.[1]
      const isVisit = check !== undefined && (name !== undefined || options.publicMain !== true)
      const sent = { method, url, headers: [...request.headers], body: new Uint8Array(await request.arrayBuffer()), streams: true }
      const target = { workload: WORKLOAD, object: isVisit ? decodeURIComponent(name ?? '') : '' }
      const answer = await client.programs.fetch(target, { ...sent, visit: isVisit ? { check } : undefined }, { signal })
      return toResponse(answer, request)
    },
    async connect(method: string, given: ConnectOptions = {}) {
      checkString('method', method)
      checkObject('options', given)
      return connect(host, method, given)
    },
    async advance(ms: number) {
      checkInteger('ms', ms, { min: 0 })
      await host.advance(ms)
    },
    async setEnv(settings: Readonly<Record<string, string | null>>) {
      checkEnv(settings)
      decodeResult(await host.request(encodeEnv({ settings })))
    },
    async crash({ downMs = 0 } = {}) {
      checkInteger('downMs', downMs, { min: 0 })
      await host.crash(downMs)
    },
    upgrade: async (next: string | URL | Uint8Array) => host.upgrade(await moduleOf(next, options)),
  }
}

function checkOptions(options: TestProgramOptions): void {
  checkObject('options', options)
  const { env = {}, now = 0, effects = {}, programs = {}, fetch = () => {}, objects = '' } = options
  checkEnv(env)
  checkNumber('now', isDate(now) ? now.getTime() : now, { min: 0, max: 8.64e12 })
  checkFunction('fetch', fetch)
  checkString('objects', objects)
  checkObject('programs', programs)
  const tables = Object.entries(programs).map(([name, methods]) => [`programs.${name}`, methods] as const)
  for (const [what, table] of [['effects', effects] as const, ...tables]) {
    checkObject(what, table)
    for (const [name, each] of Object.entries(table)) checkFunction(`${what}.${name}`, each)
  }
}

function checkEnv(env: Readonly<Record<string, string | null>>): void {
  checkObject('env', env)
  for (const [name, value] of Object.entries(env)) if (value !== null) checkString(`env.${name}`, value)
}

async function moduleOf(file: string | URL | Uint8Array, options: TestProgramOptions): Promise<Uint8Array> {
  if (!isUint8Array(file)) return buildProgram(file, options)
  if (moduleTraits(file).source === undefined) throw new DwcpError('ERR_CORE_UNSUPPORTED', 'this module was not built from a class')
  return file
}

async function namesOf(host: TestHost): Promise<string[]> {
  const all: string[] = []
  for (let left = 1; left > 0;) {
    const answer = await host.request(encodeNamesRead({ prefix: '', after: all.at(-1) ?? '', limit: 10_000 }))
    const { names, count }: { names: string[]; count: number } = Object(decodeResult(answer))
    all.push(...names)
    left = count - names.length
  }
  return all
}

async function eventsOf(host: TestHost, object: string, feed: string): Promise<unknown[]> {
  const read = async (from: number): Promise<readonly unknown[]> =>
    decodeFeedEvents(await host.request(encodeFeedRead({ object, feed, from }))).events
  // The refusal of this position names both ends of the feed, and makes no object.
  const { oldest, next }: { oldest: number; next: number } = await read(-1).then(Object, (error: unknown) =>
    isDwcpError(error, 'ERR_PROGRAM_FEED_GAP') ? error.details : Promise.reject(error),
  )
  const events: unknown[] = []
  while (oldest + events.length < next) events.push(...(await read(oldest + events.length)))
  return events
}
