import { messageOf, readFileLimited } from '@dwcp/base'
import { systemClock } from '@dwcp/interface'
import { AuditLog } from '../store/audit-log.js'
import { Store } from '../store/store.js'
import { LIMIT, openAuthority } from './authority.js'
import { damaged, lendPieces, readPieces } from './directory.js'
import { workloadsIn } from './manifest.js'
import type { OpenBackup } from './place.js'
import { digestOfStore, type LoneNode, startLoneNode } from './stored-keys.js'

interface DrillOptions {
  readonly passphraseFile?: string | undefined
  readonly signal: AbortSignal
  readonly onPart: (name: string) => void
}

/** Restores all of a backup into a node of its own, runs nothing, and compares the digests. @throws `ERR_CONTROL_BACKUP_DAMAGED` */
export async function drill(backup: OpenBackup, { onPart, passphraseFile, signal }: DrillOptions): Promise<void> {
  const { id, parts } = backup.manifest
  await using lone = await startLoneNode(backup.scratch)
  onPart('the store and the shared state')
  const { head, problems } = await (await restoreStore(backup, lone, signal)).verify(undefined, signal)
  await restoreState(backup, lone, signal)
  if (head !== backup.manifest.auditHead || problems.length > 0)
    throw damaged(id, `the audit log: ${problems[0] ?? 'it ends at another record'}`)
  for (const part of workloadsIn(backup.manifest)) {
    onPart(part.workload)
    const { memoryDigest, program } = await lone.node.backups
      .rehearse(lendPieces(await backup.file(part.name)))
      .catch((error: unknown) => Promise.reject(damaged(id, `${part.name}: ${messageOf(error)}`)))
    if (program !== part.program || memoryDigest !== part.memoryDigest)
      throw damaged(id, `${part.name} has another program or memory than the manifest names`)
  }
  for (const { name } of parts) await backup.file(name)
  if (passphraseFile !== undefined) await openAuthority(await backup.file('authority'), passphraseFile)
}

/** Restores the store into a node that is alone, and reads it back. */
export async function restoreStore(backup: OpenBackup, { node, store }: LoneNode, signal: AbortSignal): Promise<AuditLog> {
  const { id, storeDigest } = backup.manifest
  await (await store()).restore(readPieces(await backup.file('store')), { signal })
  if ((await digestOfStore(await store(), signal)) !== storeDigest) throw damaged(id, 'the restored store has other keys or values')
  return new AuditLog(new Store(store, systemClock, signal), node.id, 0)
}

/** Does the same with the shared state. */
export async function restoreState(backup: OpenBackup, { node }: LoneNode, signal: AbortSignal): Promise<Uint8Array> {
  const { id, parts } = backup.manifest
  const state = parts.some(({ name }) => name === 'state') ? await readFileLimited(await backup.file('state'), LIMIT) : Buffer.alloc(0)
  await node.backups.loadState(state, signal)
  if (!state.equals((await node.backups.dumpState(signal)).bytes)) throw damaged(id, 'the restored shared state has other values')
  return state
}
