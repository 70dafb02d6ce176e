// A stop replaces the instance by one that never runs, and is committed as an upgrade is: by one whole checkpoint.

import type { StoppedBy } from '@dwcp/interface'
import { wasmError } from '../../errors.js'
import type { DiskSet } from './disk-set.js'
import type { Profile } from './durable-settings.js'
import type { Instance, Runtime } from './instance.js'
import type { LocalDisk } from './local-disk.js'
import { recover } from './recovery.js'
import type { Sleeper } from './sleeper.js'
import type { Successor } from './upgrade.js'

interface Reload {
  readonly runtime: Runtime
  readonly disk: LocalDisk
  readonly disks: Pick<DiskSet, 'records'>
  readonly stoppedBy: StoppedBy | undefined
}

/** Loads the program again from its log, stopped or not. Requests that no slice has seen are left behind, so none of them runs later. */
export async function reloadedAs(former: Instance, { disk, disks, runtime, stoppedBy }: Reload): Promise<Successor> {
  await former.thread.call('stop', undefined)
  former.isRetired = true
  await former.close()
  return { next: await recover(runtime, disk, disks.records, { profile: { ...former.profile, stoppedBy } }), report: undefined }
}

/** Returns the instance if its program may run. @throws `ERR_WORKLOAD_STOPPED` */
export function unlessStopped<Some extends Instance | Sleeper>(instance: Some): Some {
  if (instance.profile.stoppedBy === undefined) return instance
  const { id } = instance
  throw wasmError('ERR_WORKLOAD_STOPPED', `"${id}" is stopped; start it`, { workload: id })
}

/** The target of a move learns from the manifest whether the program is stopped. @throws `ERR_WORKLOAD_BUSY` if that is out of date */
export function checkAsDescribed({ id, profile }: Instance | Sleeper, described: Profile = profile): void {
  if (described.stoppedBy !== profile.stoppedBy)
    throw wasmError('ERR_WORKLOAD_BUSY', `"${id}" was stopped or started while its move was being prepared; move it again`)
}
