import { join } from 'node:path'
import type { Kv } from '@dwcp/acp'
import type { SystemState } from '@dwcp/ass'
import { checkFunction, checkString, credentialsOf, sleep, unlessAborted, withoutUndefined } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import type { CheckpointSummary } from '@dwcp/migration/durable'
import { RETRY_MS } from '../limits.js'
import { asAdministrator } from '../membership/group-members.js'
import type { Secrets } from '../settings/secrets.js'
import type { BackupAccess, CheckpointReport } from './backup-types.js'
import type { FleetParts } from './node-fleet.js'
import type { NodeContext, Runtime } from './runtime.js'

const RESTORING_KEY = 'dwcp/restoring'

export function backupAccess(
  { options }: NodeContext,
  { durable, ownership }: Runtime,
  fleet: FleetParts,
  { secrets, state }: { readonly secrets: Secrets; readonly state: SystemState },
): BackupAccess {
  const { dataDirectory, id, membership, tls } = options
  return {
    directory: join(dataDirectory, 'backups'),
    identityDirectory: membership,
    restoringKey: RESTORING_KEY,
    credentials: () => tls && credentialsOf(tls),
    async copy(workload, sink, signal) {
      checkString('workload', workload)
      checkFunction('sink', sink)
      const grant = await unlessAborted(signal, ownership.current(workload))
      if (grant === undefined || grant.ended !== undefined) return false
      const { owner } = grant
      if (owner !== id && !fleet.view.isAlive(owner)) throw new DwcpError('ERR_CORE_NO_ANSWER', `its node ${owner} does not answer`)
      if (!fleet.view.supports(owner, 'checkpoints'))
        throw new DwcpError('ERR_CORE_OLDER_NODE', `its node ${owner} has an older version: upgrade it`)
      return fleet.checkpoints.fetch(owner, workload, sink, signal)
    },
    inspect: async (checkpoint) => reportOf(await (await import('@dwcp/migration/durable')).inspectCheckpoint(checkpoint)),
    rehearse: async (checkpoint) => reportOf(await (await durable.open()).rehearse(checkpoint)),
    secretKeys: (signal) => secrets.keysInUse(signal),
    addSecretKeys: (keys, signal) => secrets.addKeys(keys, signal),
    dumpState: (signal) => state.dump(signal),
    loadState: (dump, signal) => state.load(dump, signal),
  }
}

/** Resolves when no restore is under way. This member's copy is enough: the key was written to the log before the workload's grant. */
export async function untilRestored({ clock, group }: NodeContext, signal: AbortSignal): Promise<void> {
  if (group === undefined) return
  const kv = await unlessAborted(signal, group.kv)
  const read = (own: Kv): Promise<unknown> => own.get(RESTORING_KEY, { stale: true, signal })
  while (await read(kv).catch(() => asAdministrator(group.kv, signal).then(read))) await sleep(clock, RETRY_MS, signal)
}

async function reportOf({ settings, ...digests }: CheckpointSummary): Promise<CheckpointReport> {
  const { demand, domain, nodeLabels } = (await import('../durable/settings.js')).needsIn(settings)
  const { note: _, ...durable } = settings
  return { ...digests, options: { demand, nodeLabels, durable, ...withoutUndefined({ domain }) } }
}
