import { createPrivateKey, type KeyObject, sign, X509Certificate } from 'node:crypto'
import { isRecord, verifySignature } from '@dwcp/base'
import type { CheckpointReport } from '@dwcp/core'
import { bytesBase } from '@dwcp/core/delta'
import type { GroupSettings } from '@dwcp/core/security'
import type { TlsCredentials } from '@dwcp/interface'
import * as v from 'valibot'
import { digestOf } from '../specs/modules.js'
import { parseJson } from '../store/store.js'
import type { BackupKey } from './encryption.js'

/** A backup is named by the time at which it was complete, and by its tenant. So even a damaged one has its place among the others. */
export const ID: RegExp = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)(?:-([\w.-]+))?$/
export const idOf = (ms: number, tenant?: string): string => new Date(ms).toISOString().replaceAll(':', '-') + (tenant ? `-${tenant}` : '')
export const timeOf = (id: string): string => id.replace(ID, '$1:$2:$3')
export const tenantOf = (id: string): string | undefined => ID.exec(id)?.[4]

/** One file of a backup. */
export interface Part {
  /** `store`, `state`, `trust`, `authority`, `secret-keys`, or `workload/` and a name. */
  readonly name: string
  /** The length and the digest of the content, also where the file is a delta. */
  readonly bytes: number
  readonly digest: string
  readonly storedBytes: number
  /** The backup that has the whole file against which this one is a delta. */
  readonly base?: string | undefined
  /** Absent for a program. The content of a machine (`qemu`) is an archive, and that of any other kind is its driver's. */
  readonly kind?: string | undefined
  /** For a machine: whether it was off, and the name by which a later backup asks for its changes. */
  readonly isOff?: boolean | undefined
  readonly state?: string | undefined
  /** Set if the file is an archive of changes: the digest of the whole archive of `base`. `digest` is then that of the changes. */
  readonly baseDigest?: string | undefined
  /** For a workload: the digests of its module and its memory, the options with which it runs, and where it may be. */
  readonly program?: string | undefined
  readonly memoryDigest?: string | undefined
  readonly options?: CheckpointReport['options'] | undefined
  readonly jurisdictions?: readonly string[] | undefined
}

/** Tells a backup from those of other clusters and schedules, whatever their names. */
export interface Origin {
  /** The random identity of the cluster, and those of the clusters that it was restored from. */
  readonly cluster: string
  readonly ancestors: readonly string[]
  /** The same for the backups that one `keep` counts: those of one schedule, or those that one cluster has taken without any. */
  readonly series: string
}

export interface Manifest {
  readonly id: string
  /** Takes the place of `id` in sorting, if an earlier backup has a later name. */
  readonly order?: string | undefined
  readonly cluster: string
  readonly node: string
  /** Earlier versions wrote none of these three. */
  readonly origin?: Origin | undefined
  readonly schedule?: string | undefined
  /** The flags that were set for the fleet. */
  readonly flags?: Readonly<Record<string, boolean | number>> | undefined
  /** The clusters to which it could hand workloads over. Version 3.4.0 and earlier ones did not write this. */
  readonly peers?: readonly string[] | undefined
  /** The groups that the writer's identity knew to have grown, which it must not begin again after a restore. */
  readonly added?: GroupSettings['added']
  /** The digest of the store's keys and values, and the head of the audit log among them. */
  readonly storeDigest: string
  readonly auditHead: string
  readonly parts: readonly Part[]
  readonly leftOut: readonly string[]
  /** Present if this is only the cover of a backup with a passphrase: the salt of its key, and its real manifest, both in base64. */
  readonly encrypted?: { readonly salt: string; readonly manifest: string } | undefined
}

const FORMAT = 1
/** Earlier versions refuse this one, and so never take an encrypted file for a base. */
const ENCRYPTED_FORMAT = 2
const DOMAIN = 'dwcp-signature\0backup\0'
const Maybe = v.optional(v.string())
const Id = v.pipe(v.string(), v.regex(ID))
const PartSchema = v.object({
  name: v.string(),
  bytes: v.number(),
  digest: v.string(),
  storedBytes: v.number(),
  base: v.optional(Id),
  kind: Maybe,
  isOff: v.optional(v.boolean()),
  state: Maybe,
  baseDigest: Maybe,
  program: Maybe,
  memoryDigest: Maybe,
  // `run` checks them.
  options: v.optional(v.custom<CheckpointReport['options']>(isRecord)),
  jurisdictions: v.optional(v.array(v.string())),
})
const Sealed = v.strictObject({
  format: v.picklist([FORMAT, ENCRYPTED_FORMAT]),
  backup: v.unknown(),
  digest: v.string(),
  signed: v.optional(v.strictObject({ certificate: v.string(), signature: v.string() })),
})
const Text = v.string()
const Schema = v.object({
  id: Id,
  order: Maybe,
  cluster: Text,
  node: Text,
  origin: v.optional(v.object({ cluster: Text, ancestors: v.array(Text), series: Text })),
  schedule: Maybe,
  flags: v.optional(v.record(Text, v.union([v.boolean(), v.number()]))),
  added: v.optional(v.array(v.object({ cluster: Text, member: Text }))),
  peers: v.optional(v.array(Text)),
  storeDigest: Text,
  auditHead: Text,
  parts: v.array(PartSchema),
  leftOut: v.array(Text),
  encrypted: v.optional(v.object({ salt: Text, manifest: Text })),
})

/** The signature covers the head of the audit log, since a chain alone does not show that its end was cut off. */
export function sealManifest(backup: Manifest, credentials: TlsCredentials | undefined): string {
  const digest = digestOf(JSON.stringify(backup))
  const key = credentials && createPrivateKey(credentials.key)
  const signature = key && sign(hashFor(key), Buffer.from(DOMAIN + digest), key).toString('base64')
  const signed = credentials && { certificate: Buffer.from(credentials.cert).toString(), signature }
  return `${JSON.stringify({ format: backup.encrypted ? ENCRYPTED_FORMAT : FORMAT, backup, digest, signed }, null, 1)}\n`
}

/** @throws Error that says what is wrong with it */
export function openManifest(bytes: Uint8Array, id: string): Manifest {
  const sealed = parseJson(bytes)
  if (!v.is(Sealed, sealed)) throw new Error('its manifest is cut short, altered, or of a later version')
  const { backup, digest, signed } = sealed
  if (digest !== digestOf(JSON.stringify(backup)) || !v.is(Schema, backup)) throw new Error('its manifest was altered')
  const key = signed && new X509Certificate(signed.certificate).publicKey
  if (key && !verifySignature(hashFor(key), Buffer.from(DOMAIN + digest), key, Buffer.from(signed.signature, 'base64')))
    throw new Error('the signature of its manifest is wrong')
  if (backup.id !== id) throw new Error(`its manifest is that of ${backup.id}`)
  return backup
}

/** The manifest that everybody can read of an encrypted backup. It has what is needed to list backups, and to keep or delete them. */
export function coverOf(manifest: Manifest, key: BackupKey): Manifest {
  const { auditHead, cluster, id, node, order, origin, schedule } = manifest
  const encryption = key.encrypt()
  const pieces = [Buffer.from(encryption.push(Buffer.from(JSON.stringify(manifest)))), encryption.finish()]
  const parts = manifest.parts.map(({ base, bytes, name, storedBytes }) => ({
    name: storedName(name, key),
    bytes,
    digest: '',
    storedBytes,
    base,
  }))
  const encrypted = { salt: key.salt, manifest: Buffer.concat(pieces).toString('base64') }
  return { id, order, cluster, node, origin, schedule, storeDigest: '', auditHead, parts, leftOut: [], encrypted }
}

/** The real manifest inside a cover. @returns undefined if it has another key, or belongs to another backup */
export async function uncover({ encrypted, id }: Manifest, key: BackupKey): Promise<Manifest | undefined> {
  const content = await key.decrypt(bytesBase(Buffer.from(encrypted?.manifest ?? '', 'base64'))).catch(() => undefined)
  const manifest = parseJson(await content?.read(0, content.lengthBytes).catch(() => undefined))
  return v.is(Schema, manifest) && manifest.id === id ? manifest : undefined
}

/** The name that a part has in `manifest.json`, and from which that of its file follows. */
export const storedName = (name: string, key: BackupKey | undefined): string =>
  key !== undefined && name.startsWith(WORKLOAD) ? WORKLOAD + key.disguise(name) : name

export const hasPart = ({ parts }: Manifest, part: string): boolean => parts.some(({ name }) => name === part)

const WORKLOAD = 'workload/'
export const workloadPart = (workload: string): string => WORKLOAD + workload
export const workloadsIn = ({ parts }: Manifest): readonly (Part & { readonly workload: string })[] =>
  parts.flatMap((part) => (part.name.startsWith(WORKLOAD) ? [{ ...part, workload: part.name.slice(WORKLOAD.length) }] : []))

/** Edwards keys hash the message themselves. */
const hashFor = (key: KeyObject): string | null =>
  key.asymmetricKeyType?.startsWith('ed') ? null : (key.asymmetricKeyDetails?.hashAlgorithm ?? 'sha256')

/** What a list of backups shows of one. A restic snapshot has it in its tags, so that listing restores nothing. */
export interface Summary {
  readonly isDelta: boolean
  readonly storedBytes: number
  readonly workloadCount: number
  readonly schedule?: string | undefined
}

export const summaryOf = (manifest: Manifest): Summary => ({
  isDelta: manifest.parts.some(({ base }) => base !== undefined),
  storedBytes: manifest.parts.reduce((sum, part) => sum + part.storedBytes, 0),
  workloadCount: workloadsIn(manifest).length,
  schedule: manifest.schedule,
})
