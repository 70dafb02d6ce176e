// A lock whose holder is another process. Nothing renews it but that holder's calls, and any member can take each of them.
import { checkInteger } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { checkLockName, checkOptions } from './check-arguments.js'
import type { Command } from './command.js'
import type { Signalled } from './engine.js'
import { type LockStore, lockLost, prefixOf, turn, untilGone } from './lock.js'
import type { Reply } from './reply.js'

/** One renewal of a lock for another process. */
export interface LockRenewal {
  /** The time after its last renewal at which the next one gets the lock. It must be the same in each renewal. */
  readonly ttlMs: number
  /** The fencing token, once the lock is held. Without it, a holder that has no place in the queue gets a new one. */
  readonly token?: number | undefined
  /** Is called when a caller without a `token` has its place in the queue. */
  readonly onQueued?: () => unknown
  /** Is called with the fencing token when the lock is held. It stays so for `ttlMs` from before this renewal began. */
  readonly onHeld: (token: number) => unknown
  /** Ends the call, and leaves the lock or the place in the queue until its time is over. */
  readonly signal: AbortSignal
}

/** A store, and the way to give it the commands for leases. */
export interface RemoteLockStore {
  readonly kv: LockStore
  readonly submit: (command: Command, options: Signalled) => Promise<Reply>
}

export async function renewLock(store: RemoteLockStore, name: string, holder: string, renewal: LockRenewal): Promise<never> {
  checkOptions(renewal)
  checkInteger('ttlMs', renewal.ttlMs, { min: 0 })
  const { onHeld, signal } = renewal
  const key = keyOf(name, holder)
  const token = await renewPlace(store, key, renewal)
  if (token !== undefined && renewal.token === undefined) await renewal.onQueued?.()
  if (token !== undefined && (await turn(store.kv, prefixOf('lock', name), token, signal))) {
    await onHeld(token)
    await untilGone(store.kv, key, token, signal)
  }
  throw lockLost(name)
}

export async function releaseLock({ kv, submit }: RemoteLockStore, name: string, holder: string, options: Signalled): Promise<void> {
  const entry = await kv.get(keyOf(name, holder), options)
  if (entry !== undefined) await submit({ kind: 'revoke', lease: entry.lease }, options).catch(unlessEnded)
}

/** The keys of a queue end in digits. No lease's id begins with 0, so this is the key of no other caller. */
function keyOf(name: string, holder: string): string {
  checkLockName(name)
  if (typeof holder !== 'string' || !/^\d{1,64}$/.test(holder)) throw new RangeError('holder must be a string of up to 64 digits')
  return `${prefixOf('lock', name)}0${holder}`
}

/** Gives the revision at which the holder has entered the queue, or undefined if it has lost its place. */
async function renewPlace(
  { kv, submit }: RemoteLockStore,
  key: string,
  { signal, token, ttlMs }: LockRenewal,
): Promise<number | undefined> {
  const entry = await kv.get(key, { signal })
  if (token !== undefined && entry?.createRevision !== token) return undefined
  if (entry !== undefined) return submit({ kind: 'renew', lease: entry.lease }, { signal }).then(() => entry.createRevision, unlessEnded)
  const { lease } = await submit({ kind: 'grant', ttlMs }, { signal })
  // An earlier call of this holder may still be under way, and its lease would end sooner than the holder counts on.
  const conditions = [{ key, field: 'createRevision', is: '=', to: 0 }] as const
  const steps = [{ kind: 'put', key, value: new Uint8Array(), lease }] as const
  const put = await submit({ kind: 'transaction', conditions, steps, otherwise: [] }, { signal }).catch(unlessEnded)
  return put?.succeeded ? put.revision : undefined
}

function unlessEnded(error: unknown): undefined {
  if (!isDwcpError(error, 'ERR_KV_LEASE_NOT_FOUND')) throw error
}
