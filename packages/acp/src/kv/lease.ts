import { callListener, checkFields, checkFunction, checkInteger, reportThrown } from '@dwcp/base'
import { type Clock, isDwcpError, silentLogger } from '@dwcp/interface'
import { checkOptions } from './check-arguments.js'
import type { Engine } from './engine.js'
import { KvError } from './kv-error.js'

/** How many times a lease is renewed in its time to live. Two renewals may be lost. */
const RENEWALS = 3
/** The part of the time to live after which a holder gives up. The rest is for stopping, and for clocks that run faster elsewhere. */
const HOLD_RATIO = 0.9

/** The options of a lease. */
export interface LeaseOptions {
  readonly ttlMs: number
  /** Called each time the group has confirmed the lease. If no further confirmation comes, `signal` aborts after `holdsMs`. */
  readonly onRenewed?: (holdsMs: number) => void
  /** Stops waiting for the lease. */
  readonly signal?: AbortSignal
}

/** A lease. Keys that are written with it are deleted when it ends. It is renewed until it is revoked or its store is closed. */
export class Lease implements AsyncDisposable {
  readonly id: number
  readonly ttlMs: number
  readonly #engine: Engine
  readonly #roles: readonly string[]
  readonly #clock: Clock
  readonly #onRenewed: LeaseOptions['onRenewed']
  readonly #lost = new AbortController()
  #timer: Disposable | undefined
  #deadline: Disposable | undefined
  private constructor(id: number, { onRenewed, ttlMs }: LeaseOptions, engine: Engine, roles: readonly string[], clock: Clock) {
    this.id = id
    this.ttlMs = ttlMs
    this.#onRenewed = onRenewed
    this.#engine = engine
    this.#roles = roles
    this.#clock = clock
  }

  static async grant(engine: Engine, clock: Clock, roles: readonly string[], options: LeaseOptions): Promise<Lease> {
    checkOptions(options)
    checkInteger('ttlMs', options.ttlMs, { min: 0 })
    checkFields('options', options, {}, { onRenewed: checkFunction })
    const sentMs = clock.monotonicMs()
    const { lease } = await engine.submit({ kind: 'grant', ttlMs: options.ttlMs }, roles, options.signal)
    const granted = new Lease(lease, options, engine, roles, clock)
    engine.signal.addEventListener('abort', granted.#closed)
    granted.#confirmed(sentMs)
    return granted
  }

  /**
   * Aborts with `ERR_KV_LEASE_LOST` when the lease could not be renewed or somebody else revoked it. Stop what it guards. If the lease runs
   * out, this happens a tenth of its time to live before others see its keys disappear, unless this process was paused.
   */
  get signal(): AbortSignal {
    return this.#lost.signal
  }

  /** Ends the lease now, and deletes its keys. It does nothing if the lease has ended. */
  async revoke(options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    checkOptions(options)
    this.#stop()
    try {
      await this.#engine.submit({ kind: 'revoke', lease: this.id }, this.#roles, options.signal)
    } catch (error) {
      if (!isDwcpError(error, 'ERR_KV_LEASE_NOT_FOUND')) throw error
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.revoke()
  }

  /** The lease was granted or renewed. The group counts its time from when it got the request, which is later than `sentMs`. */
  #confirmed(sentMs: number): void {
    const agoMs = this.#clock.monotonicMs() - sentMs
    this.#deadline?.[Symbol.dispose]()
    const holdsMs = Math.max(this.ttlMs * HOLD_RATIO - agoMs, 0)
    this.#deadline = this.#clock.after(holdsMs, () => this.#lose('was not renewed in time'))
    this.#renewIn(Math.max(this.ttlMs / RENEWALS - agoMs, 0))
    callListener(
      () => this.#onRenewed?.(holdsMs),
      (error) => reportThrown(silentLogger, { error }, `onRenewed of lease ${this.id} has thrown`),
    )
  }

  #renewIn(delayMs: number): void {
    this.#timer?.[Symbol.dispose]()
    this.#timer = this.#clock.after(delayMs, () => void this.#renew())
  }

  async #renew(): Promise<void> {
    const sentMs = this.#clock.monotonicMs()
    try {
      await this.#engine.submit({ kind: 'renew', lease: this.id }, this.#roles, this.signal)
      if (this.#timer !== undefined) this.#confirmed(sentMs)
    } catch (error) {
      if (isDwcpError(error, 'ERR_KV_LEASE_NOT_FOUND')) this.#lose('ran out or was revoked')
      // The renewal failed for now. It is tried again until the deadline.
      else if (this.#timer !== undefined) this.#renewIn(this.ttlMs / RENEWALS / RENEWALS)
    }
  }

  #lose(why: string): void {
    if (this.#timer === undefined) return
    this.#stop()
    this.#lost.abort(
      new KvError('ERR_KV_LEASE_LOST', `lease ${this.id} ${why}: its keys are gone, stop what it guards`, { lease: this.id }),
    )
  }

  readonly #closed = (): void => this.#lose('is no longer renewed, as its store was closed here')

  #stop(): void {
    this.#timer?.[Symbol.dispose]()
    this.#deadline?.[Symbol.dispose]()
    this.#timer = undefined
    this.#engine.signal.removeEventListener('abort', this.#closed)
  }
}
