import { EventEmitter } from 'node:events'
import { posix } from 'node:path'
import { PassThrough } from 'node:stream'
import { compileFunction } from 'node:vm'
import { type Globals, globalsOf } from './builtins.js'
import { type Context, orMissing } from './context.js'
import { FileTable, HOME, resolvePath } from './file-table.js'
import type { Host } from './host.js'
import type { Network } from './network.js'
import { Pool } from './pool.js'
import { ReplayedCalls } from './replayed-calls.js'
import { socketError } from './system-error.js'
import { Handle, Thread } from './thread.js'

/** Code whose top-level variables lie in slots, of which each thread has its own. */
export interface Program {
  readonly slotCount: number
  /** Makes these the slots that the code uses from now on. */
  enter(slots: unknown[] | undefined): void
  /** Evaluates the code, which puts its entries into `simulated.entries`. */
  boot(globals: Globals): void
  /** The content of a file that is installed with it. */
  installed(path: string): Uint8Array | undefined
}

/** What the code of a thread can reach. */
export interface Inside {
  readonly globals: Globals
  /** Evaluates an entry of the program, and resolves to its exports. The caller says what those are. */
  load<Exports>(entry: string): Promise<Exports>
}

export interface ProcessOptions {
  readonly program?: Program | undefined
  /** The words after the name of the command. */
  readonly words?: readonly string[]
  /** All of its standard input. */
  readonly input?: string | undefined
  readonly onOutput?: (text: string, stream: 'stdout' | 'stderr') => void
  /** What the program finds as `simulated.hooks`. */
  readonly hooks?: object
  /** Called at the moment of its end, which may be in the middle of an event. Others await `exited`. */
  readonly onEnd?: () => void
  main(inside: Inside): unknown
}

/** How a process has ended: with a code, or by a signal. A power cut counts as `SIGPWR`. */
export interface Exit {
  readonly code?: number
  readonly signal?: string
}

interface Spawned {
  readonly thread: Thread
  readonly inside: Inside
  readonly calls: ReplayedCalls | undefined
  readonly slots: unknown[]
}

interface SpawnOptions {
  readonly workerThreads: object
  readonly isText?: boolean
  readonly onIdle: () => void
  readonly onCrash: (error: unknown) => void
}

const texts = new Map<string, (require: unknown) => void>()

/** A process of Node on a simulated host. An error that nobody catches in it fails the run, and so does a warning. */
export class Process {
  readonly host: Host
  readonly pid: number
  readonly startedMs: number
  readonly exited: Promise<Exit>
  exit: Exit | undefined
  readonly #network: Network
  readonly #options: ProcessOptions
  readonly #shared: Pick<Context, 'files' | 'pool' | 'resources'>
  readonly #threads = new Set<Thread>()
  readonly #events = new EventEmitter()
  readonly #object: { exitCode?: number | undefined }
  readonly #main: Spawned
  #onExit: (exit: Exit) => void = () => undefined

  constructor(network: Network, host: Host, options: ProcessOptions) {
    const { simulation } = host
    this.host = host
    this.pid = host.nextPid()
    this.startedMs = simulation.nowMs
    this.exited = new Promise((resolve) => (this.#onExit = resolve))
    this.#network = network
    this.#options = options
    const generated = (path: string): Uint8Array | undefined =>
      path.startsWith('/proc/') ? host.kernelFile(path) : options.program?.installed(path)
    this.#shared = { files: new FileTable(host.disk, generated), pool: new Pool(), resources: new Set() }
    this.#object = this.#processObject()
    this.#main = this.#spawn({
      workerThreads: { parentPort: null, isMainThread: true },
      onIdle: () => this.#finish(),
      onCrash: (error) => simulation.fail('crash', `a process on ${host.name} has crashed: ${String(error)}`, error),
    })
    host.processes.set(this.pid, this)
    this.#begin(this.#main, simulation.costs.process, () => options.main(this.#main.inside))
  }

  /** Runs `task` as an event of the main thread. It rejects if the process ends first. */
  call<Result>(task: (inside: Inside) => Result | Promise<Result>): Promise<Result> {
    const { simulation } = this.host
    return new Promise((resolve, reject) => {
      const ending = { release: () => simulation.later(0, () => reject(new Error(`the process on ${this.host.name} has ended`))) }
      const run = async (): Promise<void> => {
        const outcome = (async () => task(this.#main.inside))()
        await outcome.catch(() => undefined)
        this.#shared.resources.delete(ending)
        simulation.later(0, () => resolve(outcome))
      }
      if (this.exit) ending.release()
      this.#shared.resources.add(ending)
      this.#main.thread.post('io', () => void run())
    })
  }

  /** Reads something from the program's objects at once, even if the process is frozen. `read` must start no work. */
  peek<Result>(read: () => Result): Result {
    this.#options.program?.enter(this.#main.slots)
    return read()
  }

  /** A signal for which it has no listener ends it. */
  signal(name: string): void {
    if (name === 'SIGKILL' || this.#events.listenerCount(name) === 0) this.end(name)
    else this.#main.thread.post('io', () => this.#events.emit(name, name))
  }

  end(how: string | number): void {
    if (this.exit) return
    const exit = (this.exit = typeof how === 'string' ? { signal: how } : { code: how })
    for (const thread of this.#threads) thread.isDead = true
    for (const resource of this.#shared.resources) resource.release()
    this.#shared.files.closeAll()
    this.host.processes.delete(this.pid)
    this.#options.onEnd?.()
    this.host.simulation.later(this.#main.thread.owedMs, () => this.#onExit(exit))
  }

  wake(): void {
    for (const thread of this.#threads) thread.wake()
  }

  #finish(): void {
    this.#events.emit('exit')
    this.end(this.#object.exitCode ?? 0)
  }

  /** The start of a thread takes its time before any of its code runs. */
  #begin({ inside, thread }: Spawned, costMs: number, run: () => unknown, isText = false): void {
    const boot = (): void => {
      if (!isText) this.#options.program?.boot(inside.globals)
      run()
    }
    thread.post('io', () => {
      thread.spend(costMs)
      thread.post('io', boot)
    })
  }

  #spawn({ isText, onCrash, onIdle, workerThreads }: SpawnOptions): Spawned {
    const { host } = this
    const { hooks, program } = this.#options
    const slots = Array.from<unknown>({ length: isText ? 0 : (program?.slotCount ?? 0) })
    const thread = new Thread({
      host,
      enter: () => program?.enter(slots),
      isFrozen: () => host.isFrozen || host.isThrottled,
      onIdle,
      onCrash,
    })
    const calls = isText ? new ReplayedCalls(thread) : undefined
    const random = host.random.stream(`thread ${host.random.uint32()}`)
    const simulated: { hooks: unknown; entries?: Readonly<Record<string, () => unknown>> } = { hooks }
    const Worker = new Proxy(EventEmitter, { construct: (_, [source, options]) => this.#startWorker(thread, source, options) })
    const globals = globalsOf(
      { ...this.#shared, thread, random, network: this.#network, blocking: calls },
      { process: this.#object, workerThreads: { ...workerThreads, Worker }, originMs: this.startedMs, simulated },
    )
    const load = async <Exports>(name: string): Promise<Exports> => {
      const entry = simulated.entries?.[name]
      if (entry === undefined) throw host.simulation.fail('not simulated', `the program has no entry ${name}`)
      return Object(await entry())
    }
    this.#threads.add(thread)
    return { thread, calls, slots, inside: { globals, load } }
  }

  #startWorker(parent: Thread, source: string | URL, options: { eval?: boolean; workerData?: unknown } = {}): EventEmitter {
    const { costs } = parent.simulation
    const worker = new EventEmitter()
    const parentPort = new EventEmitter()
    const handle = new Handle(parent)
    let exited: Promise<number> | undefined
    const terminate = (code = 1): Promise<number> => {
      thread.isDead = true
      this.#threads.delete(thread)
      return (exited ??= new Promise((resolve) =>
        deliver(thread, parent, () => {
          handle.set(false)
          worker.emit('exit', code)
          resolve(code)
        }),
      ))
    }
    const onCrash = (error: unknown): void => {
      deliver(thread, parent, () => worker.emit('error', error))
      void terminate()
    }
    const onIdle = (): void => void (parentPort.listenerCount('message') === 0 && terminate(0))
    const workerThreads = { parentPort, isMainThread: false, workerData: structuredClone(options.workerData) }
    const spawned = this.#spawn({ workerThreads, isText: options.eval === true, onIdle, onCrash })
    const { calls, inside, thread } = spawned
    const inWorker = (event: () => void): void => (calls ? calls.run(event) : event())
    // As in Node, messages wait until the thread listens for them.
    const early: unknown[] = []
    const receive = (message: unknown): void =>
      parentPort.listenerCount('message') === 0 || early.length > 0
        ? void early.push(message)
        : inWorker(() => parentPort.emit('message', message))
    parentPort.once('newListener', () =>
      thread.post('io', () => {
        for (const message of early.splice(0)) thread.post('io', () => receive(message))
      }),
    )
    const sender =
      (from: Thread, to: Thread, take: (message: unknown) => void) =>
      (message: unknown, transfer: ArrayBuffer[] = []) => {
        if (from === thread && calls?.isWaiting) return
        const copy = structuredClone(message, { transfer })

        deliver(from, to, () => take(copy))
      }
    Object.assign(parentPort, { postMessage: sender(thread, parent, (message) => worker.emit('message', message)) })
    const text = String(source)
    const runText = (): void => {
      const script = texts.get(text) ?? Object(compileFunction(text, ['require']))
      texts.set(text, script)
      inWorker(() => script(inside.globals.require))
    }
    this.#begin(spawned, costs.thread, calls ? runText : () => inside.load(posix.basename(resolvePath(source))), calls !== undefined)
    handle.set(true)
    const ref = (): void => handle.setRef(true)
    const unref = (): void => handle.setRef(false)
    return Object.assign(worker, { postMessage: sender(parent, thread, receive), terminate: () => terminate(), ref, unref })
  }

  #processObject(): { exitCode?: number | undefined } {
    const { host } = this
    const { input = '', onOutput, words = [] } = this.#options
    const streamOf = (name: 'stdout' | 'stderr'): object =>
      Object.assign(new EventEmitter(), { write: (text: string | Uint8Array) => (onOutput?.(Buffer.from(text).toString(), name), true) })
    const listening = (method: 'on' | 'once' | 'off') => (name: string, listener: () => void) => (
      this.#events[method](name, listener), object
    )
    const kill = (pid: number, signal: number | string): void => {
      if (!host.processes.has(pid)) throw socketError('ESRCH', 'kill')
      if (signal !== 0) host.simulation.fail('not simulated', 'process.kill is not simulated for a signal')
    }
    const object = {
      pid: this.pid,
      platform: 'linux',
      arch: 'x64',
      // The addon has threads, sockets and files of its own.
      env: { HOME, DWCP_NATIVE: 'off' },
      argv: ['node', 'dwcp', ...words],
      execArgv: [],
      execPath: '/usr/bin/node',
      version: process.version,
      versions: process.versions,
      exitCode: undefined,
      defaultApp: undefined,
      stdin: new PassThrough().end(input),
      stdout: streamOf('stdout'),
      stderr: streamOf('stderr'),
      nextTick: process.nextTick.bind(process),
      on: listening('on'),
      once: listening('once'),
      off: listening('off'),
      cwd: () => HOME,
      geteuid: () => 0,
      constrainedMemory: () => 0,
      kill,
      // DWCP reports a broken invariant so.
      emitWarning: (warning: unknown) => host.simulation.fail('invariant', `${host.name} warns: ${String(warning)}`, warning),
    }
    return orMissing(host, 'process', object)
  }
}

/** A message sets out when its thread has done the work that came before it. The small step keeps the order, whatever the rounding does. */
function deliver(from: Thread, to: Thread, take: () => void): void {
  from.spend(1e-6)
  from.simulation.after(from.owedMs, () => to.post('io', take))
}
