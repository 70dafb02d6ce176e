import { stateError } from '../errors.js'
import type { Replica } from '../replica/replica.js'
import type { StateSync, StateSyncOptions } from '../sync/state-sync.js'

/** Loads the synchronization with the first peer or the first write, so that a node which is alone starts sooner. */
export class LazySync {
  readonly #replica: Replica
  readonly #options: StateSyncOptions
  readonly #rosterWatch: Disposable
  readonly #peerWatch = new AbortController()
  #isClosed = false
  #loading: Promise<StateSync> | undefined
  #loaded: StateSync | undefined

  constructor(replica: Replica, options: StateSyncOptions) {
    this.#replica = replica
    this.#options = options
    this.#rosterWatch = options.roster.onChange(() => this.use(() => undefined))
    // A peer connects before it is in the roster, so its first messages are not missed.
    const firstPeer = options.transport.peers({ signal: this.#peerWatch.signal })[Symbol.asyncIterator]().next()
    firstPeer.then(
      () => this.use(() => undefined),
      () => undefined,
    )
  }

  get loaded(): StateSync | undefined {
    return this.#loaded
  }

  load(): Promise<StateSync> {
    if (this.#isClosed) return Promise.reject(stateError('ERR_ASS_CLOSED', 'the state is closed'))
    this.#stopWatching()
    this.#loading ??= import('../sync/state-sync.js').then(({ StateSync }) => (this.#loaded = new StateSync(this.#replica, this.#options)))
    return this.#loading
  }

  /** Runs `task` at once, or when the synchronization is loaded. */
  use(task: (sync: StateSync) => void): void {
    if (this.#isClosed) return
    if (this.#loaded !== undefined) return task(this.#loaded)
    const { fleet, logger } = this.#options
    this.load()
      .then(task)
      .catch((error: unknown) => logger?.error({ fleet, error }, 'the state cannot be synchronized'))
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#stopWatching()
    await (await this.#loading)?.close()
  }

  #stopWatching(): void {
    this.#rosterWatch[Symbol.dispose]()
    this.#peerWatch.abort()
  }
}
