// A durable workload that has lost its state waits for an order. The group's log shows a loss only until the name's next epoch, which a
// restore that fails takes too, and a restored cluster has no log at all. So the leader and each restore note a loss in the store.
import { backupInWords } from '@dwcp/core'
import type { TransactionStep } from '@dwcp/core/consensus'
import { decodeEnding, type EndCause } from '@dwcp/interface'
import { isMachine } from '../specs/image-specs.js'
import { namesOf } from '../specs/spec.js'
import { lastBackupOf } from '../store/backup-outcomes.js'
import { deleteLive, NEW_VERSION, putLive } from '../store/store.js'
import type { Parts } from './parts.js'

type LossParts = Pick<Parts, 'contents' | 'node' | 'store'>

const NOTES = 'lost/'
/** The ends of an epoch in which a workload has never had any state. They say nothing of the state before it. */
const NEVER_RAN: readonly EndCause[] = ['not-started', 'lost']

/** The declared workloads that have lost their state, each with the cause. */
export function lostWorkloads(
  { contents, node, store }: LossParts,
  among: Iterable<string> = contents.declared.keys(),
): ReadonlyMap<string, string> {
  const lost = new Map<string, string>()
  let off: ReturnType<typeof node.fleet.off> | undefined
  for (const name of among) {
    const { spec } = contents.declared.get(name) ?? {}
    if (spec === undefined) continue
    const grant = node.ownership.known(name)
    if (spec.durable === false || (grant !== undefined && (grant.ended === undefined || grant.keepers === undefined))) continue
    const { cause, reason } = decodeEnding(grant?.ended ?? '')
    const noted = store.get(NOTES + name)?.value
    // The reason names the replica that was buried last, which need not be the owner.
    let why = cause !== 'node-dead' ? undefined : grant?.keepers?.includes(grant.owner) === false ? ownerIsDead(grant.owner) : reason
    if (grant === undefined || NEVER_RAN.includes(cause)) why = typeof noted === 'string' ? noted : undefined
    else if (isMachine(spec)) why ??= 'no node has its newest disks'
    if (why === undefined) continue
    off ??= node.fleet.off()
    // A node that is only silent may come back with the disks, and one that was buried all the same counts again when it does.
    const isThere = off.some((one) => one.id === name && (cause !== 'node-dead' || isAlive(node, one.node)))
    if (!isMachine(spec) || !isThere) lost.set(name, why)
  }
  return lost
}

/** Those of them that an order for this name is about. */
export function lostOf(parts: LossParts, workload: string): readonly string[] {
  const { spec } = parts.contents.declared.get(workload) ?? {}
  return [...lostWorkloads(parts, spec?.shards && spec.name === workload ? namesOf(spec) : [workload]).keys()]
}

/** Says what is left of a lost workload, and which orders let it go on. */
export function lossInWords({ contents, node, store }: LossParts, name: string, cause: string): string {
  const backup = lastBackupOf(store, name)
  const { machine, program } = contents.declared.get(name)?.spec ?? {}
  const copies = node.backups.machines.describeCopies?.(name)
  const holders = (node.fleet.reportedProblems?.() ?? []).flatMap((one) =>
    one.kind === 'leftover' && one.workload === name ? [one.node] : [],
  )
  const revive = holders.length === 0 ? '' : `resume from the copy that is left on ${holders.join(' or ')} (dwcp revive ${name}), `
  const left = [...(copies === undefined ? [] : [copies]), backupInWords(name, backup)].join('; ')
  const inPlace = (machine ?? program) === undefined ? '' : ' --in-place'
  // A tenant is not told where the cluster keeps its backups.
  const from = (place: string): string => (name.includes('/') ? '' : ` --from '${place.replaceAll("'", "'\\''")}'`)
  const restore = `restore it (dwcp backup restore --workload ${name}${inPlace}${backup ? `${from(backup.place)} --at ${backup.time}` : ''})`
  const anew =
    copies === undefined
      ? `let it begin anew without its state (dwcp end ${name})`
      : 'start it with --force-disks on the node with the newest old copy, or with --blank-disks'
  return `its state is lost (${cause}), and it waits for a command: ${revive}${restore}, or ${anew}; ${left}`
}

/** The steps that bring the notes up to date. A note stays during a restore, until the workload runs. */
export function noteLosses(parts: LossParts): readonly TransactionStep[] {
  const { contents, node, store } = parts
  const lost = lostWorkloads(parts)
  const isSettled = (name: string): boolean => {
    const { ended, epoch } = node.ownership.known(name) ?? { ended: '' }
    return (
      ended !== undefined || !contents.declared.has(name) || node.fleet.workloads().some((one) => one.id === name && one.epoch === epoch)
    )
  }
  return [
    ...[...lost].flatMap(([name, why]) => (store.get(NOTES + name) ? [] : [putLive(NOTES + name, why)])),
    ...store.under(NOTES).flatMap(([name]) => (!lost.has(name) && isSettled(name) ? [deleteLive(NOTES + name)] : [])),
  ]
}

/** Notes the loss of a workload, if it is lost. Await this before its name is taken, since the leader may not have noted it yet. */
export async function keepLoss(parts: LossParts, name: string, signal: AbortSignal): Promise<void> {
  const { store } = parts
  const why = lostWorkloads(parts, [name]).get(name)
  if (why !== undefined && !store.get(NOTES + name))
    await store.use(signal, (kv, options) => kv.txn([putLive(NOTES + name, why), NEW_VERSION], options))
}

/** The backups that `keep` must not delete, since each is the newest of a workload that has no other state. */
export function lastResorts(parts: LossParts): ReadonlySet<string> {
  return new Set([...lostWorkloads(parts).keys()].flatMap((name) => lastBackupOf(parts.store, name)?.id ?? []))
}

const ownerIsDead = (owner: string): string => `its owner "${owner}" and all its replicas were declared dead`

const isAlive = (node: Parts['node'], id: string): boolean => node.fleet.nodes().some((one) => one.id === id && one.state === 'alive')
