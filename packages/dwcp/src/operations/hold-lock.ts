import { once } from 'node:events'
import { setTimeout as wait } from 'node:timers/promises'
import type { Kv } from '@dwcp/acp'
import type { OperationContext } from './entry/operation.js'

/** How long to wait for the release of a lock. Without a majority it cannot be released, but its lease expires by itself. */
const RELEASE_MS = 2000

/**
 * Holds a lock for a caller. Each event tells that the lock is held, and how long it stays so if no further event follows. @throws
 * `ERR_KV_LEASE_LOST`
 */
export async function holdLock(
  kv: Kv,
  name: string,
  ttlMs: number,
  { context, emit, signal }: OperationContext<{ token: number; remainingMs: number }>,
): Promise<void> {
  let holdsUntilMs = 0
  // 0 means that the lock is not held yet. Renewals then keep the caller's place in the queue.
  let token = 0
  const tell = (): void => {
    if (token > 0) emit({ token, remainingMs: holdsUntilMs - performance.now() })
  }
  const onRenewed = (holdsMs: number): void => {
    holdsUntilMs = performance.now() + holdsMs
    tell()
  }
  const lock = await kv.lock(name, { ttlMs, signal, onRenewed })
  token = lock.token
  tell()
  const ended = AbortSignal.any([signal, lock.signal])
  if (!ended.aborted) await once(ended, 'abort')
  lock.signal.throwIfAborted()
  // When this node closes, the caller still needs time to end its command. The lock is not released early, so the lease gives it that time.
  if (context.closing.aborted) return
  await Promise.race([lock.release().catch(() => undefined), wait(RELEASE_MS, undefined, { ref: false })])
}
