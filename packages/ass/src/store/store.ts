import {
  callListener,
  checkFunction,
  checkObject,
  checkSignal,
  disposable,
  LatestQueue,
  LinkedAbort,
  Listeners,
  onAbort,
  reportThrown,
  unlessAborted,
  untilAborted,
} from '@dwcp/base'
import type { Clock, Logger, NodeId } from '@dwcp/interface'
import type { Space } from '../crdt/write.js'
import { stateError } from '../errors.js'
import type { Replica } from '../replica/replica.js'
import type { WaitOptions, Watchable } from './state-types.js'

export interface StoreOptions {
  readonly self: NodeId
  readonly timeoutMs: number
  readonly clock: Clock
  readonly logger: Logger
  readonly closing: AbortSignal
}

type Report = [key: string, author: NodeId, owner: NodeId | undefined]

/** What all handles share: the replica, those who watch it, and the limits on waiting. */
export class Store {
  readonly replica: Replica
  readonly options: StoreOptions
  readonly #listeners = new Map<string, Listeners<Report>>()

  constructor(replica: Replica, options: StoreOptions) {
    this.replica = replica
    this.options = options
    replica.onChange((space, key, author) => this.report(space, key, author))
  }

  /** The replica for a write. @throws `ERR_ASS_CLOSED` */
  get writable(): Replica {
    this.options.closing.throwIfAborted()
    return this.replica
  }

  report({ name, owner }: Space, key: string, author: NodeId): void {
    this.#listeners.get(name)?.emit(key, author, owner)
  }

  /** @param describe - Makes the change that the application sees. */
  watchable<Change>({ name, owner }: Space, describe: (key: string, author: NodeId) => Change): Watchable<Change> {
    const listen = (deliver: (change: Change, id: string) => void): Disposable => {
      const listeners = this.#listeners.get(name) ?? new Listeners<Report>()
      this.#listeners.set(name, listeners)
      const listening = listeners.add((key, author, changedOwner) => {
        if ((owner === undefined) !== (changedOwner === undefined)) return
        // The caller is applying a batch or an entry of the log, which the application's mistake must not interrupt.
        callListener(
          () => deliver(describe(key, changedOwner ?? author), `${changedOwner}\0${key}`),
          (error) => reportThrown(this.options.logger, { key, error }, 'a listener for changes of the state has thrown'),
        )
      })
      return disposable(() => {
        listening[Symbol.dispose]()
        if (this.#listeners.get(name)?.size === 0) this.#listeners.delete(name)
      })
    }
    return {
      onChange(listener) {
        checkFunction('listener', listener)
        return listen((change) => listener(change))
      },
      watch: (options) => {
        const signal = signalOf(options)
        const ending = new LinkedAbort(signal, this.options.closing)
        const listening = listen((change, id) => queue.push(id, change))
        const queue = new LatestQueue<Change>(() => {
          listening[Symbol.dispose]()
          ending[Symbol.dispose]()
        })
        onAbort(ending.signal, () => queue.end())
        return untilAborted(queue, signal)
      },
    }
  }

  /**
   * Runs `task` until the state closes or `signal` aborts. Without a signal the time limit holds.
   *
   * @param lateness - Explains what it means if the time is up.
   */
  async wait<T>(signal: AbortSignal | undefined, lateness: string, task: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { clock, closing, timeoutMs } = this.options
    checkSignal(signal)
    using waiting = new LinkedAbort(signal, closing)
    const late = (): Error => stateError('ERR_ASS_TIMEOUT', `no answer within ${timeoutMs} ms: ${lateness}`, { retryable: true })
    if (signal === undefined) waiting.abortAfter(clock, timeoutMs, late)
    waiting.signal.throwIfAborted()
    return await unlessAborted(waiting.signal, task(waiting.signal))
  }
}

/** @throws TypeError unless the options are missing, or an object whose signal is missing or one. */
export function signalOf(options: WaitOptions | undefined): AbortSignal | undefined {
  if (options !== undefined) checkObject('options', options)
  checkSignal(options?.signal)
  return options?.signal
}

/** Gives a value the type that the application has declared for it. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters
export function declared<T>(value: unknown): T
export function declared(value: unknown): unknown {
  return value
}
