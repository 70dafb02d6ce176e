import type { UpgradeReport } from '@dwcp/interface'
import type { BuildOptions, Feeds, Methods } from '@dwcp/program'
import type { EffectContext, Remote } from '../programs/calls/program-types.js'

/** What a stand-in for another workload gets as `this`. */
export interface StandInContext {
  /** The name of the object that was called. It is empty for the main object. */
  readonly object: string
}

/** The options of `testProgram`. Those of the builder hold for each upgrade too, and `onWarning` also hears of each field that would fail one. */
export interface TestProgramOptions extends BuildOptions {
  /** What the class finds in `env`. @defaultValue nothing */
  readonly env?: Readonly<Record<string, string>>
  /** The time at which the clock begins. @defaultValue the present */
  readonly now?: Date | number
  /** Stand-ins for the functions that the class calls through `effects()`. */
  readonly effects?: Readonly<Record<string, (this: EffectContext, ...args: never[]) => unknown>>
  /** Answers each `fetch` of the class. @defaultValue each `fetch` fails, and nothing reaches the network */
  readonly fetch?: (request: Request) => Response | Promise<Response>
  /** Stand-ins for the methods that the class calls through `program()`, by the name of their workload. */
  readonly programs?: Readonly<Record<string, Readonly<Record<string, (this: StandInContext, ...args: never[]) => unknown>>>>
  /** The method that lets visitors in, as for `--objects`. With it, `fetch` of a URL below `/objects/<name>` reaches that object. */
  readonly objects?: string
  /** As `--public-main`: `fetch` reaches the main object without that method. @defaultValue false */
  readonly publicMain?: boolean
}

/** One line that the class has logged, or the reason for which it was stopped. */
export interface TestLogLine {
  /** The time of the test's clock, in ms since 1970. */
  readonly timeMs: number
  readonly level: 'debug' | 'info' | 'warn' | 'error'
  /** The name of the object whose code was running. It is empty for the main object. */
  readonly object: string
  readonly text: string
}

/** The names of the fields of a class that are feeds. */
export type FeedNames<Class> = keyof Feeds<Class> & string

/** The request with which a test joins. */
export interface ConnectOptions {
  /** @defaultValue the main object */
  readonly object?: string
  /** It may be a path. It is only shown to the class, and chooses no object. @defaultValue `/sockets/<object>` */
  readonly url?: string
  readonly headers?: Readonly<Record<string, string>>
}

/** A client of a class in a test. It stays connected through crashes and upgrades. */
export interface TestSession<Session> {
  /** The methods of the session. After its end they throw `ERR_CORE_CLOSED`. */
  readonly call: Omit<Methods<Session>, 'closed'>
  /** Why the session has ended, if it has. One that the class ends does so when the clock is next turned. */
  readonly endReason: string | undefined
  /** Gives the events that a feed of the session has kept, and waits for no more. */
  events<Name extends FeedNames<Session>>(feed: Name): Promise<Feeds<Session>[Name][]>
  /** Leaves, and turns the clock by 1 ms so that `closed()` of the session has run. */
  close(): Promise<void>
}

/**
 * A class that runs in a test. Each method resolves when the class has nothing more to do at this time, and has taken the results of the
 * stand-ins that answer at once. It holds no thread, file or timer, so there is nothing to close.
 */
export interface TestProgram<Class> {
  /** The main object, as `client.program` gives it. */
  readonly main: Remote<Class>
  /** The time of the clock, in ms since 1970. */
  readonly nowMs: number
  /** All that was logged so far, oldest first. */
  readonly logs: readonly TestLogLine[]
  /** Gives the object of that name, which is made at its first call. */
  object(name: string): Remote<Class>
  /** Gives the sorted names of the objects, as `dwcp objects` does. */
  objects(): Promise<string[]>
  /** Gives the events that a feed has kept, and waits for no more. */
  events<Name extends FeedNames<Class>>(feed: Name, options?: { readonly object?: string }): Promise<Feeds<Class>[Name][]>
  /** Sends a request as the port of `--http` would. The URL may be a path. An error of the class is thrown. */
  fetch(input: string | URL | Request, init?: RequestInit): Promise<Response>
  /** Joins as a typed client would at a port with `--socket`. It throws what the method throws. */
  connect<Session = Record<string, (...args: unknown[]) => unknown>>(
    method: string,
    options?: ConnectOptions,
  ): Promise<TestSession<Session>>
  /** Turns the clock, and runs each timer and schedule at its time. */
  advance(ms: number): Promise<void>
  /** Changes `env`. Null deletes a name. */
  setEnv(changes: Readonly<Record<string, string | null>>): Promise<void>
  /**
   * Loses the engine, and replays its inputs in a new one after `downMs`, as a node does with a durable class. Functions and fetches that
   * have not answered are aborted, and begin again with the same idempotency key.
   */
  crash(options?: { readonly downMs?: number }): Promise<void>
  /**
   * Hands the state to the class in another file. Like a node, it first gives calls and effects under way up to 10 s of the clock. If it
   * fails, the former class goes on.
   *
   * @throws `ERR_PROGRAM_BUILD`, `ERR_WORKLOAD_BUSY`, `ERR_WORKLOAD_TRAPPED`, `ERR_WORKLOAD_VERSION`
   */
  upgrade(file: string | URL | Uint8Array): Promise<UpgradeReport>
}
