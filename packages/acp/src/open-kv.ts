import { checkObject, checkString } from '@dwcp/base'
import { type ReplicatedLog, systemClock } from '@dwcp/interface'
import type { EtcdOptions } from './etcd/endpoints.js'
import { EtcdEngine } from './etcd/etcd-engine.js'
import { checkOptions, checkRoles } from './kv/check-arguments.js'
import { Kv, type KvOptions } from './kv/kv.js'
import { LogEngine } from './kv/log-engine.js'

/**
 * Opens a key-value store like etcd's, kept by a group's log in this process, or the same store over an existing etcd, 3.4 or newer. Call
 * it once for each log and name. It resolves when this member has caught up with the group.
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
  await engine.catchUp(signal)
  return new Kv(engine, clock, roles)
}
