// Whose a backup is. Clusters and schedules may share a place and even a name, so each backup carries identities that are not names.
import { hash, randomUUID } from 'node:crypto'
import type { TransactionStep } from '@dwcp/core/consensus'
import * as v from 'valibot'
import { backupError } from '../errors.js'
import type { Parts } from '../loop/parts.js'
import { isAtRevision, LIVE, parseJson, putLive } from '../store/store.js'
import { type Manifest, type Origin, type Summary, timeOf } from './manifest.js'

/** A backup of a place. One of an earlier version has no `origin`, and one whose manifest cannot be read has no `cluster` either. */
export interface Listed {
  readonly id: string
  readonly order?: string | undefined
  readonly cluster?: string | undefined
  readonly origin?: Origin | undefined
  /** Present for a restic snapshot, unless an older version has written it. */
  readonly summary?: Summary | undefined
}

/** The cluster that asks for a backup. It has no `id` before its first one. */
export interface Asker {
  readonly name: string
  readonly id: string | undefined
}

const KEY = 'identity'
const ANCESTORS_MAX = 16
const Identity = v.object({ id: v.optional(v.string()), name: v.string(), ancestors: v.array(v.string()) })

/** A backup of an earlier version is known only by the name of its cluster. */
const clusterOf = ({ cluster, origin }: Omit<Listed, 'id'>): string | undefined => origin?.cluster ?? (cluster && `name:${cluster}`)

export function askerOf({ node, store }: Parts): Asker {
  const stored = store.get(KEY)?.value
  return { name: node.fleet.name, id: v.is(Identity, stored) && stored.name === node.fleet.name ? stored.id : undefined }
}

/**
 * The origin of the next backup. The cluster gets its identity with its first one, and a new one if its store comes from another cluster.
 *
 * @param specs - The keys of the schedule's spec and the tenant's. One that is deleted and applied again begins a new series.
 */
export async function originFor({ node, store }: Parts, specs: readonly string[], signal: AbortSignal): Promise<Origin> {
  const { name } = node.fleet
  const created = specs.map((key) => [key, store.get(key)?.createRevision])
  // Repeats until it reads an identity, which this member or another has written.
  for (;;) {
    const entry = await store.use(signal, (kv, options) => kv.get(LIVE + KEY, options))
    const { id, ancestors, ...stored } = v.parse(v.fallback(Identity, { name, ancestors: [] }), parseJson(entry?.value))
    if (id !== undefined && stored.name === name)
      return { cluster: id, ancestors, series: hash('sha256', JSON.stringify([id, created])).slice(0, 32) }
    const step = putLive(KEY, {
      id: randomUUID(),
      name,
      ancestors: id === undefined ? ancestors : [id, ...ancestors].slice(0, ANCESTORS_MAX),
    })
    await store.use(signal, (kv, options) => kv.txn([step], { ...options, if: [isAtRevision(LIVE + KEY, entry?.revision)] }))
  }
}

/** A restored cluster is a new one, since the old one may still run, and must keep its backups. */
export const descendFrom = (manifest: Manifest): TransactionStep =>
  putLive(KEY, { name: manifest.cluster, ancestors: [clusterOf(manifest), ...(manifest.origin?.ancestors ?? [])].slice(0, ANCESTORS_MAX) })

/**
 * Chooses the last backup up to a time: the asker's own if it has any, and otherwise that of the one cluster that has written here.
 *
 * @param backups - Those up to that time, oldest first.
 * @throws `ERR_CONTROL_BACKUP` if several clusters have, and the time is not exactly that of a backup.
 */
export function chooseBackup(place: string, backups: readonly Listed[], atMs: number, asker: Asker | undefined): string | undefined {
  const last = backups.at(-1)
  if (last === undefined || Date.parse(timeOf(last.id)) === atMs) return last?.id
  const isOwn = ({ cluster, origin }: Listed): boolean =>
    asker !== undefined && (origin ? origin.cluster === asker.id : cluster === asker.name)
  // One that cannot be read may be the newest of its own.
  if (backups.some(isOwn)) return backups.findLast((one) => isOwn(one) || one.cluster === undefined)?.id
  const first = backups.find((one) => clusterOf(one) === clusterOf(last)) ?? last
  const isOfSameLine = (one: Listed): boolean =>
    one.cluster === undefined ||
    last.cluster === undefined ||
    (one.origin && last.origin ? one.origin.cluster === last.origin.cluster : one.cluster === last.cluster) ||
    (backups.indexOf(one) < backups.indexOf(first) && last.origin?.ancestors.includes(clusterOf(one) ?? '') === true)
  if (backups.every(isOfSameLine)) return last.id
  const newest = new Map(backups.flatMap((one) => (one.cluster ? [[clusterOf(one), `${timeOf(one.id)} of ${one.cluster}`] as const] : [])))
  const choices = [...newest.values()].sort().slice(-10).join(', ')
  throw backupError(
    `${place} has the backups of ${newest.size} clusters: choose one by its exact time with --at. Their last are ${choices}`,
  )
}
