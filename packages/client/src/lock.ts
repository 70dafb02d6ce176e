// A lock that its holder renews, so that it ends with that holder. Each renewal is a short call, which any member can answer.
import { DwcpError, isDwcpError, systemClock } from '@dwcp/interface'
import type { ArgsOf, Call, CallOptions, Cancellable, EventOf } from './call.js'
import { checkOptions, isUnknownOperation, refusal } from './errors.js'
import { linkedTo } from './linked-to.js'
import { pause } from './pause.js'

/** How long a lock outlasts a lost holder. The `signal` stops the wait for it. */
export interface LockOptions extends Cancellable {
  /** The time after which the next one gets the lock if this process is dead, frozen or cut off. @defaultValue 10000 */
  readonly ttlMs?: number | undefined
}

/** A lock of the group. This process holds it until it releases it, or `signal` aborts. */
export interface FleetLock extends AsyncDisposable {
  readonly name: string
  /**
   * A fencing token, which rises with each holder. Send it with each write to another system, and let that refuse lower ones: a process
   * that was paused may not know yet that it has lost the lock.
   */
  readonly token: number
  /** Aborts when the lock is no longer held. Unless this process was paused, that is before a lost lock passes to the next one. */
  readonly signal: AbortSignal
  /** Passes the lock to the next one. If no node answers, it passes when its time is over. */
  release(): Promise<void>
}

type LockArgs = ArgsOf<'kv.lock'>
type OnHeld = (held: EventOf<'kv.lock'>) => unknown

const TTL_MS = 10_000
/** The part of the time to live after which a holder gives up. The rest is for stopping, and for clocks that run faster elsewhere. */
const HOLD_RATIO = 0.9
/**
 * A node ends each renewal after a third of the time to live. One is given up, and sent to the next node, if it lasts for the first of
 * these parts of that time, or if a held lock is not confirmed within the second.
 */
const STALLED_RATIO = 0.5
const UNCONFIRMED_RATIO = 0.25
const RETRY_MS = 100
const RELEASE_MS = 2000
/** Once a node has taken a renewal, only these failures are not tried again. */
const REFUSALS = ['ERR_CLIENT_CLOSED', 'ERR_CORE_DENIED', 'ERR_GATEWAY_FORBIDDEN', 'ERR_GATEWAY_TOKEN']

/** @throws `ERR_CORE_OLDER_NODE` if the node that is called has 3.4.0. */
export async function acquireLock(call: Call, name: string, options: LockOptions = {}): Promise<FleetLock> {
  checkOptions('lock', options, ['signal', 'ttlMs'])
  const place = new Place(call, { name, ttlMs: options.ttlMs })
  const ended = new AbortController()
  const held = Promise.withResolvers<number>()
  using waiting = linkedTo(options.signal)
  waiting.signal.addEventListener('abort', () => ended.abort(waiting.signal.reason))
  place
    .keep(ended.signal, ({ token }) => held.resolve(token))
    .catch((error: unknown) => {
      ended.abort(error)
      held.reject(error)
    })
  const token = await held.promise.catch((error: unknown) => {
    void place.release()
    if (!isUnknownOperation(error)) throw error
    throw new DwcpError('ERR_CORE_OLDER_NODE', 'the node that is called has no locks that end with their holder: upgrade it', {
      cause: error,
    })
  })
  const release = (): Promise<void> => {
    ended.abort(new DwcpError('ERR_KV_LEASE_LOST', `the lock ${name} was released`))
    return place.release()
  }
  return { name, token, signal: ended.signal, release, [Symbol.asyncDispose]: release }
}

/** Carries out `kv.lock` by renewals of this process. A node that renews by itself cannot tell that its caller is dead. */
export async function holdLock(call: Call, args: Partial<LockArgs>, options: CallOptions<EventOf<'kv.lock'>> = {}): Promise<null> {
  checkOptions('kv.lock', args, ['name', 'ttlMs'])
  checkOptions('call', options, ['signal', 'onEvent'])
  const { name, ttlMs } = args
  const { onEvent, signal } = options
  if (name === undefined) throw refusal('"name" is missing')
  if (onEvent === undefined) throw refusal('"kv.lock" says only by an event that the lock is held: give "onEvent", or use fleet.lock')
  const place = new Place(call, { name, ttlMs })
  using ended = linkedTo(signal)
  const tell = async (held: EventOf<'kv.lock'>): Promise<unknown> => onEvent(held)
  try {
    return await place.keep(ended.signal, (held) => tell(held).catch((error: unknown) => ended.abort(error)))
  } catch (error) {
    if (isUnknownOperation(error)) return await call('kv.lock', { name, ttlMs }, { signal, onEvent })
    // After a loss, the rest of the lease gives the caller time to stop.
    if (ended.signal.aborted) await place.release()
    throw error
  }
}

/** Gives a `call` whose `kv.lock` is {@link holdLock}. */
export function withRenewedLocks(call: Call): Call {
  return (name: string, ...rest: readonly unknown[]) =>
    name === 'kv.lock' ? Reflect.apply(holdLock, undefined, [call, ...rest]) : Reflect.apply(call, undefined, [name, ...rest])
}

const stalled = (): Error => new DOMException('the node has not renewed the lock', 'TimeoutError')

/** A place in the queue of a lock. */
class Place {
  readonly #call: Call
  readonly #owner: { readonly name: string; readonly holder: string }
  readonly #ttlMs: number
  #token: number | undefined
  #wasAnswered = false

  constructor(call: Call, { name, ttlMs = TTL_MS }: LockArgs) {
    this.#call = call
    this.#owner = { name, holder: crypto.getRandomValues(new BigUint64Array(2)).join('') }
    this.#ttlMs = ttlMs
  }

  /** Renews the place, and calls `onHeld` after each renewal at which it is the first. @throws `ERR_KV_LEASE_LOST`, `signal.reason` */
  async keep(signal: AbortSignal, onHeld: OnHeld): Promise<never> {
    using lease = linkedTo(signal)
    const lost = (): Error =>
      new DwcpError('ERR_KV_LEASE_LOST', `the lock ${this.#owner.name} was not renewed in time: stop what it guards`)
    // Ends when the lock is lost or no longer wanted.
    for (;;) {
      // The group counts from when it gets the call, which is later.
      const untilMs = performance.now() + HOLD_RATIO * this.#ttlMs
      await this.#renew(lease.signal, ({ token }) => {
        const remainingMs = untilMs - performance.now()
        if (token === undefined || remainingMs <= 0) return
        this.#token ??= token
        if (token !== this.#token) return lease.abort(lost())
        lease.abortAfter(systemClock, remainingMs, lost)
        onHeld({ token, remainingMs })
      })
    }
  }

  async release(): Promise<void> {
    // The lease runs out by itself.
    await this.#call('kv.release-lock', this.#owner, { signal: AbortSignal.timeout(RELEASE_MS) }).catch(() => undefined)
  }

  /** Resolves when the next renewal is due, also after a failure that may pass. */
  async #renew(signal: AbortSignal, onRenewed: (event: EventOf<'kv.renew-lock'>) => void): Promise<void> {
    using attempt = linkedTo(signal)
    const startMs = performance.now()
    const limitTo = (ratio: number): unknown =>
      attempt.abortAfter(systemClock, Math.max(0, startMs + ratio * this.#ttlMs - performance.now()), stalled)
    if (this.#wasAnswered) limitTo(this.#token === undefined ? STALLED_RATIO : UNCONFIRMED_RATIO)
    let isHeard = false
    const onEvent = (event: EventOf<'kv.renew-lock'>): void => {
      this.#wasAnswered = isHeard = true
      limitTo(STALLED_RATIO)
      onRenewed(event)
    }
    try {
      await this.#call('kv.renew-lock', { ...this.#owner, ttlMs: this.#ttlMs, token: this.#token }, { signal: attempt.signal, onEvent })
      this.#wasAnswered = true
    } catch (error) {
      signal.throwIfAborted()
      const isRefused = isDwcpError(error) && !error.retryable && REFUSALS.includes(error.code)
      // One that only waits loses nothing but its place. A token that has expired during a call is renewed for the next.
      const isFinal = isDwcpError(error, 'ERR_KV_LEASE_LOST') ? this.#token !== undefined : !this.#wasAnswered || (isRefused && !isHeard)
      if (isFinal) throw error
      await pause(RETRY_MS, signal)
    }
  }
}
