import { asError, checkObject, checkString, sleep } from '@dwcp/base'
import { isDwcpError, type ReplicatedLog, systemClock } from '@dwcp/interface'
import type { EtcdOptions } from './etcd/endpoints.js'
import { EtcdEngine } from './etcd/etcd-engine.js'
import { checkOptions, checkRoles } from './kv/check-arguments.js'
import { Kv, type KvOptions } from './kv/kv.js'
import { LogEngine } from './kv/log-engine.js'

const ROOM_RETRY_MS = 500

/**
 * Opens a key-value store like etcd's, kept by a group's log in this process, or the same store over an existing etcd, 3.4 or newer. Call
 * it once for each log and name. It resolves when this member has caught up with the group, and so waits while its disk is full.
 *
 * @example
 * ```ts
 * const kv = await openKv(group)
 * await kv.put('greeting', 'hello')
 * ```
 */
export async function openKv(place: ReplicatedLog | { readonly etcd: EtcdOptions }, options: KvOptions = {}): Promise<Kv> {
  checkObject('the log', place)
  if (!('etcd' in place)) checkObject('the log', place, 'mount')
  checkOptions(options)
  const { name = 'kv', clock = systemClock, roles = [], signal } = options
  checkString('name', name)
  checkObject('clock', clock, 'monotonicMs', 'after')
  checkRoles('roles', roles)
  const engine = 'etcd' in place ? new EtcdEngine(place.etcd, clock) : new LogEngine(place, name, clock)
  // Repeats until the disk has room. A member without room refuses each read, and takes part again by itself.
  for (;;) {
    try {
      await engine.catchUp(signal)
      return new Kv(engine, clock, roles)
    } catch (error) {
      if (!isDwcpError(asError(error).cause, 'ERR_ACP_WAL_FULL')) throw error
    }
    await sleep(clock, ROOM_RETRY_MS, signal)
  }
}
