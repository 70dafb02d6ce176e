// The modules and globals of one thread.
import { hash } from 'node:crypto'
import * as channels from 'node:diagnostics_channel'
import { createRequire } from 'node:module'
import { constants } from 'node:os'
import { posix } from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import {
  crc32,
  deflateRawSync,
  inflateRawSync,
  type ZstdOptions,
  constants as zlibConstants,
  zstdCompressSync,
  zstdDecompressSync,
} from 'node:zlib'
import { type Context, orMissing } from './context.js'
import { cryptoOf } from './crypto-module.js'
import { dgramOf } from './dgram-module.js'
import { HOME } from './file-table.js'
import { fsOf, fsPromisesOf } from './fs-module.js'
import { netOf } from './net-module.js'
import { OWN_GLOBALS, PURE_MODULES } from './pure.js'
import { socketError } from './system-error.js'
import { Timer, timerPromisesOf, timersOf } from './timers.js'
import { tlsOf } from './tls-module.js'

/** What a thread gets from its process. */
export interface OwnParts {
  readonly process: object
  readonly workerThreads: object
  /** When the process has started. */
  readonly originMs: number
  /** The simulator's own global, through which a bundle offers its entries and calls its hooks. */
  readonly simulated: object
}

export type Require = (name: string) => Readonly<Record<string, unknown>>
export type Globals = Readonly<Record<string, unknown>> & { readonly require: Require }

interface Engine {
  readonly Module: new (bytes: Uint8Array) => object
  readonly Instance: new (module: object, imports: object) => { readonly exports: Readonly<Record<string, unknown>> }
}

const realRequire = createRequire(import.meta.url)
const engine: Engine = Reflect.get(globalThis, 'WebAssembly')
/** Reading a clock takes time, so that a loop which waits for it ends. */
const CLOCK_READING_MS = 0.000_05
/** Node's own functions would start from the real working directory. */
const PATH = {
  ...posix,
  resolve: (...paths: string[]) => posix.resolve(HOME, ...paths),
  relative: (from: string, to: string) => posix.relative(posix.resolve(HOME, from), posix.resolve(HOME, to)),
}
const MODULES_KEPT = 16
const compiled = new Map<string, object>()
let channelSets = 0

export function globalsOf(context: Context, own: OwnParts): Globals {
  const { pool, random, thread } = context
  const { host, simulation } = thread
  const performance = performanceOf(context, own.originMs)
  const timers = timersOf(thread)
  const lookup = (name: string, options?: { all?: boolean }): Promise<unknown> =>
    pool.compute(thread, simulation.costs.fileCall, () => {
      const address = /^[\d.]+$/.test(name) ? name : name === 'localhost' ? '127.0.0.1' : context.network.find(host, name)?.address
      if (address === undefined) throw socketError('ENOTFOUND', 'getaddrinfo', name)
      return options?.all ? [{ address, family: 4 }] : { address, family: 4 }
    })
  const inPool =
    (convert: (bytes: Uint8Array, options: ZstdOptions) => Buffer) =>
    (bytes: Uint8Array, options: ZstdOptions, done: (error: unknown, result?: Buffer) => void): void =>
      // oxlint-disable-next-line promise/no-callback-in-promise -- Node's function takes a callback.
      void pool.compute(thread, simulation.costs.fileCall, () => convert(bytes, options)).then((result) => done(null, result), done)
  const makers: Readonly<Record<string, () => object>> = {
    crypto: () => cryptoOf(context),
    dgram: () => dgramOf(context),
    diagnostics_channel: () => channelsOf(context),
    'dns/promises': () => ({ lookup }),
    fs: () => fsOf(context),
    'fs/promises': () => fsPromisesOf(context),
    net: () => netOf(context),
    os: () => osOf(context),
    path: () => ({ ...PATH }),
    perf_hooks: () => ({ performance }),
    process: () => own.process,
    // Node's own `buffer` reads through a Blob, which takes a turn of the real event loop.
    'stream/consumers': () => ({
      text,
      buffer: async (pieces: AsyncIterable<Uint8Array>) => Buffer.concat(await Readable.from(pieces).toArray()),
    }),
    timers: () => ({ ...timers }),
    'timers/promises': () => timerPromisesOf(thread),
    tls: () => tlsOf(context),
    v8: () => ({ setFlagsFromString: () => undefined }),
    // DWCP uses a context only to give one call a limit of real time.
    vm: () => ({ createContext: () => ({}), runInContext: (_: 'run()', { run }: { run: () => unknown }) => run() }),
    worker_threads: () => own.workerThreads,
    zlib: () => ({
      constants: zlibConstants,
      crc32,
      deflateRawSync,
      inflateRawSync,
      zstdCompress: inPool(zstdCompressSync),
      zstdDecompress: inPool(zstdDecompressSync),
    }),
  }
  const modules = new Map<string, ReturnType<Require>>()
  const require: Require = (id) => {
    const name = id.replace('node:', '')
    const made = modules.get(name) ?? (PURE_MODULES.includes(name) ? realRequire(name) : orMissing(thread, name, makers[name]?.() ?? {}))
    modules.set(name, made)
    return made
  }
  const wallMs = (): number => Math.floor(host.wallMs + thread.owedMs)
  const timeout = (ms: number): AbortSignal => {
    const controller = new AbortController()
    new Timer(thread, ms, () => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'))).unref()
    return controller.signal
  }
  const provided: Record<string, unknown> = {
    ...timers,
    require,
    performance,
    process: own.process,
    simulated: own.simulated,
    crypto: require('node:crypto'),
    __random: () => random.unit(),
    Date: new Proxy(Date, {
      construct: (_, values) => (values.length > 0 ? Reflect.construct(Date, values) : new Date(wallMs())),
      get: (_, key) => (key === 'now' ? wallMs : Reflect.get(Date, key)),
    }),
    AbortSignal: new Proxy(AbortSignal, {
      get: (_, key) => (key === 'timeout' ? timeout : key === 'any' ? anySignal : Reflect.get(AbortSignal, key)),
    }),
    // No other thread runs meanwhile, so a wait can only time out.
    Atomics: Object.create(Atomics, { wait: { value: () => 'timed-out' } }),
    // A library adds to it.
    Reflect: Object.create(Reflect),
    WeakRef: StrongRef,
    WebAssembly: webAssemblyOf(context),
  }
  const missing = orMissing<Record<string, unknown>>(thread, 'globalThis', {})
  for (const name of OWN_GLOBALS) provided[name] ??= missing[name]
  const globals = Object.setPrototypeOf(provided, globalThis)
  return Object.defineProperties(globals, { global: { value: globals }, globalThis: { value: globals } })
}

const dependents = new WeakMap<AbortSignal, AbortController[]>()

/** Node's own `AbortSignal.any` keeps a signal that has listeners in a global set, and with it the whole run after its end. */
function anySignal(sources: readonly AbortSignal[]): AbortSignal {
  const controller = new AbortController()
  for (const source of sources) {
    const others = dependents.get(source) ?? []
    if (source.aborted) controller.abort(source.reason)
    else if (others.push(controller) === 1) source.addEventListener('abort', () => others.forEach((each) => each.abort(source.reason)))
    dependents.set(source, others)
  }
  return controller.signal
}

/** When the garbage collector runs does not follow from the seed. */
class StrongRef {
  readonly deref: () => object

  constructor(target: object) {
    this.deref = () => target
  }
}

function performanceOf({ thread }: Context, originMs: number): object {
  const now = (): number => {
    thread.spend(CLOCK_READING_MS)
    return thread.freeAtMs - originMs
  }
  return orMissing(thread, 'performance', {
    now,
    timeOrigin: thread.host.wallMs - thread.simulation.nowMs + originMs,
    eventLoopUtilization(before = { active: 0, idle: 0 }) {
      const idle = now() - thread.busyMs - before.idle
      const active = thread.busyMs - before.active
      return { active, idle, utilization: active / (active + idle) }
    },
  })
}

function osOf({ thread: { host } }: Context): object {
  const entryOf = (address: string, internal: boolean): object[] => [{ address, family: 'IPv4', internal, cidr: `${address}/8` }]
  return {
    constants,
    availableParallelism: () => host.cores,
    totalmem: () => 16 * 2 ** 30,
    freemem: () => 12 * 2 ** 30,
    endianness: () => 'LE',
    tmpdir: () => '/tmp',
    homedir: () => HOME,
    hostname: () => host.name,
    uptime: () => host.simulation.nowMs / 1000,
    networkInterfaces: () => ({ lo: entryOf('127.0.0.1', true), eth0: entryOf(host.address, false) }),
  }
}

/** Node's channels belong to the real process, so each thread gets names of its own. Otherwise the nodes would hear each other. */
function channelsOf({ resources }: Context): object {
  const prefix = `simulated ${++channelSets} `
  const channel = (name: string): channels.Channel => channels.channel(prefix + name)
  const steps = ['start', 'end', 'asyncStart', 'asyncEnd', 'error']
  return {
    channel,
    tracingChannel: (name: string) =>
      channels.tracingChannel(Object(Object.fromEntries(steps.map((step) => [step, channel(`tracing:${name}:${step}`)])))),
    subscribe(name: string, listener: channels.ChannelListener) {
      channels.subscribe(prefix + name, listener)
      resources.add({ release: () => channels.unsubscribe(prefix + name, listener) })
    },
    unsubscribe: (name: string, listener: channels.ChannelListener) => channels.unsubscribe(prefix + name, listener),
  }
}

/** V8 would compile on other threads, and answer at a real time. A module is compiled once for all, and charged each time. */
function webAssemblyOf({ thread }: Context): object {
  const { costs } = thread.simulation
  const compile = (bytes: Uint8Array): object => {
    const key = hash('sha1', bytes)
    const module = compiled.get(key) ?? new engine.Module(bytes)
    thread.spend(costs.compiledByte * bytes.length)
    compiled.delete(key)
    compiled.set(key, module)
    if (compiled.size > MODULES_KEPT) compiled.delete(compiled.keys().next().value ?? '')
    return module
  }
  const instantiate = (module: object, imports: object): object => {
    const { exports } = new engine.Instance(module, imports)
    const { step } = exports
    const charged = typeof step === 'function' && ((...values: unknown[]) => (thread.spend(costs.programCall), step(...values)))
    return { exports: charged ? { ...exports, step: charged } : exports }
  }
  return Object.create(engine, {
    Module: { value: new Proxy(engine.Module, { construct: (_, [bytes]) => compile(bytes) }) },
    Instance: { value: new Proxy(engine.Instance, { construct: (_, [module, imports]) => instantiate(module, imports) }) },
    compile: { value: async (bytes: ArrayBuffer) => compile(new Uint8Array(bytes)) },
    instantiate: { value: async (module: object, imports: object) => instantiate(module, imports) },
  })
}
