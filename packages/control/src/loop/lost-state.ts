// A durable workload that has lost its state waits for an order. The group's log shows a loss only until the name's next epoch, which a
// restore that fails takes too, and a restored cluster has no log at all. So the leader and each restore note a loss in the store.

import type { TransactionStep } from '@dwcp/core/consensus'
import { backupInWords, type LastBackup, type OffWorkloadStatus } from '@dwcp/core/internal'
import { decodeEnding, type EndCause } from '@dwcp/interface/internal'
import * as v from 'valibot'
import { isMachine } from '../specs/image-specs.js'
import { namesOf } from '../specs/spec.js'
import { LAST_BACKUPS, lastBackupOf } from '../store/backup-outcomes.js'
import { deleteLive, NEW_VERSION, putLive } from '../store/store.js'
import { hadDisks, markedMachines } from './known-disks.js'
import type { Parts } from './parts.js'

type LossParts = Pick<Parts, 'contents' | 'node' | 'store'>

interface Loss {
  readonly name: string
  readonly why: string
  /** Whether it is a machine, whose state is its disks. */
  readonly hasDisks: boolean
}

export interface NewestBackup {
  readonly skipped?: readonly string[]
  readonly taken?: readonly string[]
}

const NOTES = 'lost/'
/** Beside each note, a record says what kind of state it is about. Older versions read a note only if it is a text. */
const KINDS = 'lost-kinds/'
const Kind = v.object({ hasDisks: v.boolean() })
const NO_DISKS = 'no node has its newest disks'
/** The ends of an epoch in which a workload has never had any state. They say nothing of the state before it. */
const NEVER_RAN: readonly EndCause[] = ['not-started', 'lost']

/** The workloads that have lost their state, each with the cause. @param among - By default, the declared ones. */
export function lostWorkloads(parts: LossParts, among: Iterable<string> = parts.contents.declared.keys()): ReadonlyMap<string, string> {
  return new Map(lossesAmong(parts, among).map(({ name, why }) => [name, why]))
}

function lossesAmong({ contents, node, store }: LossParts, among: Iterable<string>): readonly Loss[] {
  const lost: Loss[] = []
  let off: readonly OffWorkloadStatus[] | undefined
  const disksOf = (name: string): readonly OffWorkloadStatus[] => (off ??= node.fleet.off()).filter(({ id }) => id === name)
  for (const name of among) {
    const { spec } = contents.declared.get(name) ?? {}
    const grant = node.ownership.known(name)
    if (grant !== undefined && grant.ended === undefined) continue
    const isMarked = grant !== undefined && hadDisks(store, name) && (spec === undefined || isMachine(spec))
    if (!isMarked && (spec?.durable === false || (grant !== undefined && grant.keepers === undefined))) continue
    const { cause, reason } = decodeEnding(grant?.ended ?? '')
    const noted = store.get(NOTES + name)?.value
    const kind = store.get(KINDS + name)?.value
    // The note of an older version has only its text.
    const isNotedWithDisks = noted !== undefined && (v.is(Kind, kind) ? kind.hasDisks : noted === NO_DISKS)
    const hasDisks = spec === undefined ? isMarked || isNotedWithDisks || disksOf(name).length > 0 : isMachine(spec)
    // The reason names the replica that was buried last, which need not be the owner.
    let why = cause !== 'node-dead' ? undefined : grant?.keepers?.includes(grant.owner) === false ? ownerIsDead(grant.owner) : reason
    if (grant === undefined || (NEVER_RAN.includes(cause) && !isMarked)) why = typeof noted === 'string' ? noted : undefined
    else if (hasDisks) why ??= NO_DISKS
    // A member that is only silent may come back with the disks, and one that was given up counts again when it does.
    const isThere = ({ copies, node: home }: OffWorkloadStatus): boolean =>
      (cause !== 'node-dead' && [home, ...(copies?.keepers ?? [])].some((id) => isMember(node, id))) || isAlive(node, home)
    if (why !== undefined && !(hasDisks && disksOf(name).some(isThere))) lost.push({ name, why, hasDisks })
  }
  return lost
}

/** The same for all workloads, declared or not. */
export function allLost(parts: LossParts): ReadonlyMap<string, string> {
  const ended = parts.node.ownership.allKnown().flatMap((one) => (one.keepers && one.ended !== undefined ? [one.workload] : []))
  return lostWorkloads(parts, new Set([...ended, ...notedIn(parts), ...markedMachines(parts.store)]))
}

/** Why a workload is lost, if it is. One whose only copy is missing or damaged has not ended, since its files may come back. */
export function causeOfLoss(parts: LossParts, name: string): string | undefined {
  if (!hasLostCopy(parts, name)) return lostWorkloads(parts, [name]).get(name)
  return `its only copy is missing or damaged on ${parts.node.workloads(name)[0]?.owner}`
}

/** Whether a workload is lost and still has an owner. */
export function hasLostCopy({ node }: LossParts, name: string): boolean {
  const { state, status } = node.workloads(name)[0] ?? {}
  return status === 'lost' && state !== 'ended'
}

/** Whether the node of a workload cannot load it, or finds fault with the disks of a machine that is off. */
export function cannotLoad({ node }: LossParts, name: string): boolean {
  const { status } = node.workloads(name)[0] ?? {}
  return (status === 'lost' || status === 'failed') && !node.fleet.workloads().some(({ id }) => id === name)
}

/** Whether the leader of the loop has notes to look after. */
export const hasLossNotes = ({ store }: LossParts): boolean => store.has(NOTES)

/** The declared ones that an order for this name is about. */
export function lostOf(parts: LossParts, workload: string): readonly string[] {
  const { spec } = parts.contents.declared.get(workload) ?? {}
  if (spec === undefined) return []
  return [...lostWorkloads(parts, spec.shards && spec.name === workload ? namesOf(spec) : [workload]).keys()]
}

/** The reason that a lost workload's spec shows. */
export const lossInWords = (parts: LossParts, name: string, cause: string): string =>
  `its state is lost (${cause}), and ${waysOut(parts, name)}`

/** Says what is left of a lost workload, and which orders let it go on. */
export function waysOut({ contents, node, store }: LossParts, name: string): string {
  const backup = lastBackupOf(store, name)
  const { machine, program } = contents.declared.get(name)?.spec ?? {}
  const copies = node.backups.machines.describeCopies?.(name)
  const holders = (node.fleet.reportedProblems?.() ?? []).flatMap((one) =>
    one.kind === 'leftover' && one.workload === name ? [one.node] : [],
  )
  const revive = holders.length === 0 ? '' : `resume from the copy that is left on ${holders.join(' or ')} (dwcp revive ${name}), `
  const unread =
    backup !== undefined && backup.damage === undefined && 'a restore verifies that backup, and names an earlier one if it is damaged'
  const left = [copies, backupInWords(name, backup), unread].filter(Boolean).join('; ')
  const { ended, owner } = node.ownership.known(name) ?? { ended: '' }
  const isMissing = ended === undefined || (owner !== undefined && copies === undefined && hadDisks(store, name) && isAlive(node, owner))
  const remount = isMissing ? `put its files back and restart ${owner}, ` : ''
  const inPlace = (machine ?? program ?? copies) === undefined && ended !== undefined ? '' : ' --in-place'
  // A tenant is not told where the cluster keeps its backups.
  const from = (place: string): string => (name.includes('/') ? '' : ` --from '${place.replaceAll("'", "'\\''")}'`)
  const at = backup?.damage === undefined ? backup?.time : backup.damage.next
  // The plain name would also take the sound shards back to the backup.
  const isSharded = inPlace !== '' && node.ownership.known(`${name}~1`) !== undefined
  const restore = `restore it${backup ? '' : ' if you have a backup'} (dwcp backup restore --workload ${name}${isSharded ? '~0' : ''}${inPlace}${backup && at ? `${from(backup.place)} --at ${at}` : ''})`
  const anew =
    copies === undefined
      ? `${contents.declared.has(name) ? 'let it begin anew without its state' : 'give it up'} (dwcp end ${name})`
      : 'start it with --force-disks on the node with the newest old copy, or with --blank-disks'
  return `it waits for a command: ${remount}${revive}${restore}, or ${anew}; ${left}`
}

/** The steps that bring the notes up to date. A note stays during a restore, until the workload runs. */
export function noteLosses(parts: LossParts): readonly TransactionStep[] {
  const { contents, node, store } = parts
  const losses = lossesAmong(parts, new Set([...contents.declared.keys(), ...notedIn(parts)]))
  const lost = new Set(losses.map(({ name }) => name))
  const isSettled = (name: string): boolean => {
    const { ended, epoch } = node.ownership.known(name) ?? { ended: '' }
    return ended !== undefined || node.fleet.workloads().some((one) => one.id === name && one.epoch === epoch)
  }
  return [
    ...losses.flatMap((loss) => (store.get(NOTES + loss.name) ? [] : noteOf(loss))),
    ...store
      .under(NOTES)
      .flatMap(([name]) => (!lost.has(name) && isSettled(name) ? [deleteLive(KINDS + name), deleteLive(NOTES + name)] : [])),
  ]
}

/** Notes the loss of a workload, if it is lost. Await this before its name is taken, since the leader may not have noted it yet. */
export async function keepLoss(parts: LossParts, name: string, signal: AbortSignal): Promise<void> {
  const { store } = parts
  const [loss] = lossesAmong(parts, [name])
  if (loss !== undefined && !store.get(NOTES + name))
    await store.use(signal, (kv, options) => kv.txn([...noteOf(loss), NEW_VERSION], options))
}

/** The kind comes first, since the leader may write only the first steps of many. */
const noteOf = ({ hasDisks, name, why }: Loss): readonly TransactionStep[] => [
  putLive(KINDS + name, { hasDisks }),
  putLive(NOTES + name, why),
]

/**
 * The newest backup of each workload that no later backup can have: it is lost, its owner cannot load it, or it is only on nodes that
 * have left the group.
 *
 * @param newest - What a backup has just left out, which counts even if it runs again by now, and what it has taken, which does not.
 */
export function lastResorts(parts: LossParts, { skipped = [], taken = [] }: NewestBackup = {}): readonly LastBackup[] {
  const { node, store } = parts
  // One that is being restored has only its note.
  const lost = new Set([...allLost(parts).keys(), ...notedIn(parts), ...skipped])
  const homes = new Map(node.backups.machines.list().map((one) => [one.id, [one.node]]))
  const isStranded = (name: string): boolean => {
    const grant = node.ownership.known(name)
    if (cannotLoad(parts, name)) return true
    const holders = grant !== undefined && grant.ended === undefined ? (grant.keepers ?? [grant.owner]) : homes.get(name)
    return holders?.every((id) => !isMember(node, id)) ?? false
  }
  return store
    .under(LAST_BACKUPS)
    .flatMap(([name]) => ((lost.has(name) || (isStranded(name) && !taken.includes(name))) && lastBackupOf(store, name)) || [])
}

const notedIn = ({ store }: LossParts): readonly string[] => store.under(NOTES).map(([name]) => name)

function isMember(node: Parts['node'], id: string): boolean {
  const { incoming, learners, outgoing } = node.group.status().members
  return [incoming, learners, outgoing].some((ids) => ids.includes(id))
}

const ownerIsDead = (owner: string): string => `its owner "${owner}" and all its replicas were declared dead`

const isAlive = (node: Parts['node'], id: string): boolean => node.fleet.nodes(id)[0]?.state === 'alive'
