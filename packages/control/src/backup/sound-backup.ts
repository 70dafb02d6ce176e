// A restore never passes over a damaged backup by itself, since that would lose data unnoticed. It says which one to try instead.
import { messageOf } from '@dwcp/base'
import { programOfShard } from '@dwcp/core/internal'
import { isDwcpError, systemClock } from '@dwcp/interface'
import { controlError } from '../errors.js'
import type { Parts } from '../loop/parts.js'
import { noteDamage } from '../store/backup-outcomes.js'
import { timeOf, workloadsIn } from './manifest.js'
import { type Asker, askerOf } from './origin.js'
import type { OpenBackup, Place } from './place.js'

/** How long earlier backups are verified, while the user waits for the error. */
const SEARCH_MS = 60_000
const DAMAGED = 'ERR_CONTROL_BACKUP_DAMAGED'

interface Wanted {
  readonly at: string | undefined
  readonly asker?: Asker | undefined
  /** Present if only this workload, or the workloads of this spec, are restored. */
  readonly workload?: string | undefined
  /** Gets the times of the damaged backup, and of the one to try instead. */
  readonly onDamage?: (found: { readonly time: string; readonly next: string | undefined }) => Promise<void>
}

interface Next {
  readonly time: string
  readonly isVerified: boolean
}

/** What an order to a member wants. An empty cluster wants the backup of another, so only the restore of a workload has an asker. */
export function wantedBy(parts: Parts, { at, workload }: Partial<Pick<Wanted, 'at' | 'workload'>>): Wanted {
  if (workload === undefined) return { at }
  return { at, workload, asker: askerOf(parts), onDamage: (found) => noteDamage(parts.store, workload, found).catch(parts.report) }
}

/** Does the work with the last backup before `at`. @throws `ERR_CONTROL_BACKUP_DAMAGED`, which names the next one */
export async function restoreFrom<T>(place: Place, wanted: Wanted, work: (backup: OpenBackup) => Promise<T>): Promise<T> {
  try {
    await using backup = await place.open(wanted.at, wanted.asker)
    return await work(backup)
  } catch (error) {
    const time = timeOfDamaged(error)
    if (time === undefined) throw error
    const next = await soundBefore(place, time, wanted).catch(() => Promise.reject(error))
    await wanted.onDamage?.({ time, next: next?.time })
    throw controlError(DAMAGED, `${messageOf(error)}. ${adviceFor(next, wanted)}`)
  }
}

function timeOfDamaged(error: unknown): string | undefined {
  const id = isDwcpError(error, DAMAGED) ? error.details['backup'] : undefined
  return typeof id === 'string' ? timeOf(id) : undefined
}

/** Deltas share their base, so the backup before a damaged one is often damaged too. Only reading it tells. */
async function soundBefore(place: Place, damagedTime: string, { asker, workload }: Wanted): Promise<Next | undefined> {
  const endMs = systemClock.monotonicMs() + SEARCH_MS
  const [first] = (await place.list()).map(({ id }) => id).sort()
  const tryBefore = async (later: string): Promise<{ readonly time: string; readonly next?: Next }> => {
    await using backup = await place.open(new Date(Date.parse(later) - 1).toISOString(), asker)
    const { id, parts } = backup.manifest
    const time = timeOf(id)
    const needed = workload === undefined ? parts : workloadsIn(backup.manifest).filter((part) => isOf(workload, part.workload))
    if (needed.length === 0) return { time }
    const isVerified = systemClock.monotonicMs() < endMs
    for (const { name } of isVerified ? needed : []) await backup.verify(name)
    return { time, next: { time, isVerified } }
  }
  let tried: Awaited<ReturnType<typeof tryBefore>> = { time: damagedTime }
  while (tried.next === undefined && first !== undefined && timeOf(first) < tried.time)
    tried = await tryBefore(tried.time).catch(async (error: unknown) => ({ time: timeOfDamaged(error) ?? (await Promise.reject(error)) }))
  return tried.next
}

/** A name also stands for its shards, and for the workloads of a spec with `count`. */
const isOf = (wanted: string, name: string): boolean =>
  [name, `${name}~0`, programOfShard(name), name.replace(/-\d+$/, '')].includes(wanted)

function adviceFor(next: Next | undefined, { workload }: Wanted): string {
  const which = workload === undefined ? 'backup' : `backup with ${workload}`
  if (next === undefined) return `This place has no sound ${which} before it`
  const known = next.isVerified ? `The newest sound ${which} before it` : `The next ${which}, which was not verified,`
  return `${known} is of ${next.time}: choose it with --at ${next.time}`
}
