import { join } from 'node:path'
import type { Kv, KvEntry } from '@dwcp/acp'
import type { SystemState } from '@dwcp/ass'
import { checkFunction, checkString, credentialsOf, sleep, unlessAborted, withoutUndefined } from '@dwcp/base'
import { type DurableSettings, DwcpError, type Grant, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { asAdministrator } from '../certificates/group-members.js'
import type { BackupAccess, CheckpointReport } from '../extensions/backup-types.js'
import { RETRY_MS } from '../limits.js'
import { machineBackups } from '../machines/backups.js'
import type { Original } from '../programs/calls/effect-runner.js'
import { type CheckpointSummary, inspectCheckpoint, sha256OfFile } from '../programs/checkpoint-files.js'
import type { Secrets } from '../programs/settings/secrets.js'
import type { FleetParts } from './node-fleet.js'
import type { NodeContext, Runtime } from './runtime.js'

const RESTORING_KEY = 'dwcp/restoring'
const COPIES_PREFIX = 'dwcp/control/live/copies/'
const Copy = v.pipe(v.string(), v.parseJson(), v.object({ originals: v.array(v.object({ workload: v.string(), untilMs: v.number() })) }))

export function backupAccess(
  context: NodeContext,
  { durable, ownership }: Runtime,
  fleet: FleetParts,
  { secrets, state }: { readonly secrets: Secrets; readonly state: SystemState },
): BackupAccess {
  const { dataDirectory, id, membership, tls } = context.options
  const reachableGrant = async (workload: WorkloadId, signal?: AbortSignal): Promise<Grant | undefined> => {
    const grant = await unlessAborted(signal, ownership.current(workload))
    if (grant === undefined || grant.ended !== undefined) return undefined
    const { owner } = grant
    if (owner !== id && !fleet.view.isAlive(owner)) throw new DwcpError('ERR_CORE_NO_ANSWER', `its node ${owner} does not answer`)
    return grant
  }
  return {
    directory: join(dataDirectory, 'backups'),
    identityDirectory: membership,
    restoringKey: RESTORING_KEY,
    machines: machineBackups({ ...fleet, self: id, kinds: context.kinds }),
    credentials: () => tls && credentialsOf(tls),
    async copy(workload, sink, signal, { isForFile } = {}) {
      checkString('workload', workload)
      checkFunction('sink', sink)
      const grant = await reachableGrant(workload, signal)
      return grant !== undefined && fleet.checkpoints.fetch(grant.owner, workload, sink, { signal, isForFile })
    },
    replaceableOn: async (workload) => (await reachableGrant(workload))?.owner,
    async replace(workload, checkpoint, signal) {
      const grant = await reachableGrant(workload, signal)
      if (grant !== undefined) await fleet.restores.send(grant, checkpoint, signal)
      return grant !== undefined
    },
    async abandonCopy(workload, signal) {
      const grant = await reachableGrant(workload, signal)
      if (grant !== undefined) await fleet.restores.abandonCopy(grant, signal)
    },
    prepareForPrograms: async (signal) =>
      void (await Promise.allSettled([durable.open(), context.group?.ownership.prepareDurable?.(signal)])),
    sha256OfFile,
    inspect: async (checkpoint) => reportOf(await inspectCheckpoint(checkpoint)),
    async inspectOfKind(kind, checkpoint) {
      const { rest, settings } = await (await import('../durable/backup-head.js')).readBackupHead(kind, checkpoint)
      for await (const _ of rest) continue
      return optionsOf(settings)
    },
    rehearse: async (checkpoint) => reportOf(await (await durable.programs()).rehearse(checkpoint)),
    secretKeys: (signal) => secrets.keysInUse(signal),
    addSecretKeys: (keys, signal) => secrets.addKeys(keys, signal),
    dumpState: (signal) => state.dump(signal),
    loadState: (dump, signal) => state.load(dump, signal),
  }
}

/**
 * Resolves when no restore is under way. This member's copy is enough: the keys were written to the log before the workload's grant.
 *
 * @returns the workloads that this one is a restored copy of, oldest first
 */
export async function untilRestored(
  { clock, group }: NodeContext,
  workload: WorkloadId,
  signal: AbortSignal,
): Promise<readonly Original[]> {
  if (group === undefined) return []
  const kv = await unlessAborted(signal, group.kv)
  const read = (key: string): Promise<KvEntry | undefined> => {
    const get = (own: Kv): Promise<KvEntry | undefined> => own.get(key, { stale: true, signal })
    return get(kv).catch(() => asAdministrator(group.kv, signal).then(get))
  }
  while (await read(RESTORING_KEY)) await sleep(clock, RETRY_MS, signal)
  const copy = await read(COPIES_PREFIX + workload)
  return copy === undefined ? [] : v.parse(Copy, Buffer.from(copy.value).toString()).originals
}

async function reportOf({ settings, ...digests }: CheckpointSummary): Promise<CheckpointReport> {
  return { ...digests, options: await optionsOf(settings) }
}

async function optionsOf(settings: DurableSettings): Promise<CheckpointReport['options']> {
  const { demand, domain, nodeLabels } = (await import('../durable/settings.js')).needsIn(settings)
  const { note: _, ...durable } = settings
  return { demand, nodeLabels, durable, ...withoutUndefined({ domain }) }
}
