// What has happened since a backup, and a restore must not undo: rights were taken away, and workloads were handed to other clusters.

import type { Kv, TransactionStep } from '@dwcp/core/consensus'
import { programOfShard, SECRETS_PREFIX } from '@dwcp/core/internal'
import { decodeEnding } from '@dwcp/interface/internal'
import * as v from 'valibot'
import { backupError } from '../errors.js'
import type { Parts } from '../loop/parts.js'
import { NO_RECORD, RecordSchema, stepsFor } from '../store/hand-over-record.js'
import { DELETED_TENANTS, secretTimesIn, some } from '../store/leftovers.js'
import { LIVE, parseJson } from '../store/store.js'
import { type Manifest, workloadsIn } from './manifest.js'
import { lastingEntries } from './stored-keys.js'

/** Whether the rights of a backup come back. */
export type RightsChoice = 'restore' | 'drop'

/** What only the user of a lost cluster knows. */
export interface SinceBackup {
  readonly rights?: RightsChoice | undefined
  /** The clusters that have taken workloads since, by the names of those. */
  readonly handedOver?: Readonly<Record<string, string>> | undefined
}

const TOKENS = 'dwcp/tokens/'
const PEERS = `${LIVE}specs/peer/`
const HAND_OVERS = `${LIVE}handovers/`

export const askForRights = (id: string, holders: string): string =>
  `the backup ${id} admits ${holders}, and cannot know what was revoked since: give --rights drop to admit none of them, or --rights restore`

/**
 * Writes the user's answers into the store that a new cluster is about to get.
 *
 * @returns the workloads that other clusters have
 * @throws `ERR_CONTROL_BACKUP` if an answer is missing
 */
export async function catchUp(
  { node }: Parts,
  prepared: Kv,
  manifest: Manifest,
  { handedOver, rights, signal }: SinceBackup & { readonly signal: AbortSignal },
): Promise<ReadonlySet<string>> {
  const entries = new Map<string, Uint8Array>()
  for await (const { key, value } of lastingEntries(prepared, signal))
    if ([TOKENS, PEERS, HAND_OVERS].some((prefix) => key.startsWith(prefix))) entries.set(key, value)
  const namesUnder = (prefix: string): readonly string[] =>
    [...entries.keys()].flatMap((key) => (key.startsWith(prefix) ? [key.slice(prefix.length)] : []))
  const holders = [...namesUnder(TOKENS).map((name) => `the token ${name}`), ...namesUnder(PEERS).map((name) => `the peer ${name}`)]
  const peers = manifest.peers ?? namesUnder(PEERS)
  const programs = workloadsIn(manifest).flatMap(({ kind, workload }) => (kind === undefined ? [workload] : []))
  const questions: string[] = []
  if (rights === undefined && holders.length > 0) questions.push(askForRights(manifest.id, holders.join(', ')))
  if (handedOver === undefined && peers.length > 0 && programs.length > 0)
    questions.push(
      `a program that was handed over since the backup would run twice: look in ${some(peers)}, and give --handed-over NAME=CLUSTER for each, or --handed-over none`,
    )
  if (questions.length > 0) throw backupError(questions.join('; and '))

  const answers = new Map(Object.entries(handedOver ?? {}))
  const unknown = [...answers.keys()].find((name) => !programs.includes(name))
  if (unknown !== undefined)
    throw backupError(`--handed-over names ${unknown}, and the backup has no such program; it has ${some(programs)}`)
  if (rights === 'drop') await prepared.txn([TOKENS, PEERS, `${LIVE}borders/`].map((prefix) => ({ delete: { prefix } })))
  const away = new Set<string>()
  for (const name of programs) {
    const record = v.parse(v.fallback(RecordSchema, NO_RECORD), parseJson(entries.get(HAND_OVERS + name)))
    // The store is saved after the workloads, so it may know of a hand-over itself.
    const awayAt = answers.get(name) ?? answers.get(programOfShard(name)) ?? record.awayAt
    if (awayAt === undefined) continue
    await prepared.txn(stepsFor(name, { ...record, open: undefined, awayAt }, node.handOvers.holdKey(name)))
    away.add(name)
  }
  return away
}

/** Why a workload of a backup cannot have this name in a cluster that has lived on. */
export function whyNameIsGone({ node }: Parts, name: string): string | undefined {
  const { cause, detail } = decodeEnding(node.ownership.known(name)?.ended ?? '')
  return cause === 'handed-over'
    ? `it was handed over to the cluster ${detail}, and would run in both; restore a copy with --as`
    : undefined
}

/** Without its tenant, a workload would run free of that tenant's bounds. */
export function requireTenantOf({ contents, store }: Parts, name: string): void {
  const tenant = name.slice(0, Math.max(name.indexOf('/'), 0))
  if (store.get(DELETED_TENANTS + tenant) !== undefined && contents.rules.tenant(tenant) === undefined)
    throw backupError(`the tenant ${tenant} was deleted: restore it with --tenant ${tenant} --in-place --from PLACE`)
}

/**
 * Takes the secrets from a copy that its original has lost since the backup. Each stored secret is marked as deleted at the time when it was
 * last set, and a class obeys only what is newer than the secret that it has.
 */
export async function withdrawSecrets(
  { contents, store }: Parts,
  original: string,
  copy: string,
  signal: AbortSignal,
): Promise<TransactionStep[]> {
  const read = async (name: string): Promise<ReturnType<typeof secretTimesIn>> =>
    secretTimesIn((await store.use(signal, (kv, options) => kv.get(SECRETS_PREFIX + name, options)))?.value)
  const marks = new Map<string, { readonly setMs: number }>()
  for (const owner of new Set([programOfShard(original), contents.declared.get(original)?.spec.name ?? original]))
    for (const [name, { setMs }] of Object.entries(await read(owner)))
      marks.set(name, { setMs: Math.max(setMs, marks.get(name)?.setMs ?? 0) })
  const own = Object.entries(await read(copy)).filter(([name, secret]) => 'sealed' in secret || !marks.has(name))
  return marks.size === 0 ? [] : [{ put: SECRETS_PREFIX + copy, value: JSON.stringify(Object.fromEntries([...marks, ...own])) }]
}
