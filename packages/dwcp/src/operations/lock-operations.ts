import { once } from 'node:events'
import { setTimeout as wait } from 'node:timers/promises'
import type { Kv } from '@dwcp/acp'
import { LinkedAbort } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { asAdministrator } from '../certificates/group-members.js'
import { INSPECT, type OperationContext, type Operations, operation, requireFollower } from './entry/operation.js'
import { Amount, Count, NoResult } from './entry/schemas.js'

/** How long to wait for the release of a lock. Without a majority it cannot be released, but its lease expires by itself. */
const RELEASE_MS = 2000
const TTL_MS = 10_000
/** A shorter time would be over before its renewal is. */
const TTL_MIN_MS = 100
/** A lock is renewed this often in its time to live, so two renewals may be lost. */
const RENEWALS = 3
/** A renewal ends before proxies end a response. */
const RENEWAL_MAX_MS = 10_000
/** The keys of locks are not among a tenant's own, which its quota counts. This bounds those that it holds or waits for. */
const TENANT_LOCKS_MAX = 1000

const Held = v.object({ name: v.string(), holder: v.pipe(v.string(), v.regex(/^\d{1,64}$/)) })

/** The operations on the locks of a node's group. */
export const LOCK_OPERATIONS: Operations = {
  'kv.lock': operation({
    summary:
      'Holds a lock from its first event until it is cancelled. Each event `{ token, remainingMs }` says how long it is surely held. It has no result, and `fleet.lock` of the client is easier to use.',
    ...INSPECT,
    isRead: false,
    args: v.object({ name: v.string(), ttlMs: v.optional(Amount, TTL_MS) }),
    result: NoResult,
    events: v.object({ token: Count, remainingMs: v.number() }),
    async handle({ name, ttlMs }, context) {
      requireFollower('kv.lock', context)
      await holdLock(await asAdministrator(context.node.kv, context.signal), name, ttlMs, context)
      return null
    },
  }),

  'kv.renew-lock': operation({
    summary:
      'Takes or renews a place in the queue of a lock for a `holder`, which is a string of random digits. An event with a `token` says that the lock is held for `ttlMs` from before the call, and one without says that the holder is in the queue. Call it again as soon as it returns, at any member, and from then on with that `token`.',
    ...INSPECT,
    tenants: 'confined',
    args: v.object({ ...Held.entries, ttlMs: v.optional(v.pipe(Count, v.minValue(TTL_MIN_MS)), TTL_MS), token: v.optional(Count) }),
    result: NoResult,
    events: v.object({ token: v.optional(Count) }),
    async handle({ holder, name, token, ttlMs }, context) {
      const { clock, closing } = context.context
      using ended = new LinkedAbort(context.signal, closing)
      const { signal } = ended
      const kv = await storeFor(name, { ...context, signal })
      requireFollower('kv.renew-lock', context)
      if (token === undefined) await requireRoom(kv, name, holder, { ...context, signal })
      const isDue = new Error('the next renewal is due')
      ended.abortAfter(clock, Math.min(ttlMs / RENEWALS, RENEWAL_MAX_MS), () => isDue)
      const tell = (held?: number): Promise<void> => context.send({ token: held })
      return await kv.renewLock(name, holder, { ttlMs, token, onQueued: tell, onHeld: tell, signal }).catch((error: unknown) => {
        if (signal.reason === isDue) return null
        throw signal.aborted ? signal.reason : error
      })
    },
  }),

  'kv.release-lock': operation({
    summary: 'Gives up the lock, or the place in its queue, that `kv.renew-lock` has taken for a `holder`.',
    ...INSPECT,
    tenants: 'confined',
    args: Held,
    result: NoResult,
    async handle({ holder, name }, context) {
      await (await storeFor(name, context)).releaseLock(name, holder, { signal: context.signal })
      return null
    },
  }),
}

function storeFor(name: string, { node, signal, tenant }: OperationContext): Promise<Kv> {
  if (tenant !== undefined && !name.startsWith(`${tenant}/`))
    throw new DwcpError('ERR_CORE_DENIED', `the locks of the tenant ${tenant} begin with "${tenant}/"`)
  return asAdministrator(node.kv, signal)
}

async function requireRoom(kv: Kv, name: string, holder: string, { node, signal, tenant }: OperationContext): Promise<void> {
  if (tenant === undefined) return
  const { entries } = await kv.range({ prefix: `lock/${encodeURIComponent(`${tenant}/`)}` }, { keysOnly: true, signal })
  if (entries.some(({ key }) => key === `lock/${encodeURIComponent(name)}/0${holder}`)) return
  if (entries.length >= TENANT_LOCKS_MAX)
    throw new DwcpError('ERR_CORE_DENIED', `the tenant ${tenant} holds or waits for ${TENANT_LOCKS_MAX} locks already`)
  // The history of its locks must not fill the part of the store that is kept for the cluster.
  await node.rules.withinQuota({ tenant, key: '', bytes: 0 }, async () => undefined)
}

/**
 * Holds a lock for a caller. Each event tells that the lock is held, and how long it stays so if no further event follows. @throws
 * `ERR_KV_LEASE_LOST`
 */
async function holdLock(
  kv: Kv,
  name: string,
  ttlMs: number,
  { context, emit, role, signal }: OperationContext<{ token: number; remainingMs: number }>,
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
  context.closing.throwIfAborted()
  await Promise.race([lock.release().catch(() => undefined), wait(RELEASE_MS, undefined, { ref: false })])
  // A caller over HTTP that still listens has not cancelled: its token was revoked, or the API closes.
  if (role !== undefined) throw signal.reason
}
