import { createReadStream } from 'node:fs'
import type { Kv, Selection } from '@dwcp/acp'
import { withoutUndefined, writeWholeFile } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { asAdministrator } from '../certificates/group-members.js'
import { ADMINISTER, INSPECT, type OperationContext, type Operations, operation, operationError } from './entry/operation.js'
import { Base64, Count, Flag, NoArguments, NoResult, Text } from './entry/schemas.js'
import { ADMISSIONS, handOverKeys, rightsKeys } from './kept-rights.js'
import { LOCK_OPERATIONS } from './lock-operations.js'

type Backup = Parameters<Kv['restore']>[0]

/** The control plane and the API keep their keys here. Only a key or a prefix that begins with this reaches them. */
const OWN = { from: 'dwcp/', to: 'dwcp0' }
/** The keys of their elections are not shown either. A candidate whose key is deleted stands again. */
const OWN_ELECTIONS = 'election/dwcp%2F'

/** A caller from afar writes no key of the control plane, since that would get round its checks and its audit log. */
const CONTROL = 'dwcp/control/'
/** The keys with these prefixes name paths of nodes. */
const WITH_PATHS = [`${CONTROL}live/specs/backup/`, `${CONTROL}live/backups/`]
/** Nobody writes this key. A tenant reads it in place of a foreign one. */
const NO_KEY = 'dwcp/none'

const VERSION = { key: v.string(), revision: Count, createRevision: Count, version: Count, lease: v.number() }
const Entry: v.GenericSchema<unknown, object> = v.pipe(v.object({ ...VERSION, value: Base64 }), v.description('entry'))
/** A deletion has no value. */
const Change: v.GenericSchema<unknown, object> = v.pipe(v.object({ ...VERSION, value: v.optional(Base64) }), v.description('change'))
const Keys = v.object({ key: v.optional(v.string()), prefix: v.optional(v.string()) })
const Rights = v.optional(v.picklist(['restore', 'drop']))
const Limits = v.object({ storeBytesMax: v.optional(Count), revisionsKept: v.optional(Count) })
const StoreStatus = v.object({ revision: Count, keptRevision: v.optional(Count), storeBytes: v.optional(Count), ...Limits.entries })

/** The operations on the key-value store of a node's group. */
export const STORE_OPERATIONS: Operations = {
  'kv.range': operation({
    summary: 'Reads a `key`, or the keys with a `prefix`. If there are more, ask again for those `after` the last one.',
    ...INSPECT,
    tenants: 'confined',
    args: v.object({ ...Keys.entries, after: v.optional(v.string()), revision: v.optional(Count) }),
    result: v.object({ revision: Count, isMore: v.boolean(), entries: v.array(Entry) }),
    async handle({ after, revision, ...keys }, context) {
      const { prefix, selection } = selectionOf(keys, context)
      const { signal, tenant } = context
      const kv = await storeOf(context)
      const rest = after === undefined || after < prefix ? selection : { from: `${after}\0`, ...(tenant && { to: `${tenant}0` }) }
      let range = await kv.range(rest, { signal, ...withoutUndefined({ revision }) })
      while (range.isMore && range.entries.every(({ key }) => isHidden(key, prefix))) {
        const last = range.entries.at(-1)?.key ?? ''
        range = await kv.range({ from: last < OWN.to ? OWN.to : `${last}\0` }, { signal, revision: range.revision })
      }
      // With `after` the range has no upper end, so keys after the prefix are filtered out.
      const entries = range.entries.filter(({ key }) => key.startsWith(prefix))
      const shown = entries.filter(({ key }) => !isHidden(key, prefix))
      return { revision: range.revision, isMore: range.isMore && entries.length === range.entries.length, entries: shown.map(toJson) }
    },
  }),

  'kv.put': operation({
    summary: 'Writes a key.',
    ...ADMINISTER,
    tenants: 'confined',
    args: v.object({ key: v.string(), value: v.optional(Base64, '') }),
    result: v.object({ revision: Count }),
    async handle({ key, value }, context) {
      if (key.startsWith(CONTROL)) requireLocal(context, `the keys under ${CONTROL} cannot be written`)
      const { node, signal, tenant } = context
      const kv = await storeOf(context)
      const bytes = Buffer.from(value, 'base64')
      const put = () => kv.put(key, bytes, { signal })
      if (tenant !== undefined && !key.startsWith(`${tenant}/`))
        throw new DwcpError('ERR_CORE_DENIED', `the keys of the tenant ${tenant} begin with "${tenant}/"`)
      const { revision } = await (tenant === undefined ? put() : node.rules.withinQuota({ tenant, key, bytes: bytes.length }, put))
      return { revision }
    },
  }),

  'kv.delete': operation({
    summary: 'Deletes a `key`, or the keys with a `prefix`.',
    ...ADMINISTER,
    tenants: 'confined',
    args: Keys,
    result: v.object({ deleted: Count }),
    async preview(keys, context) {
      const kv = await storeOf(context)
      let count = 0
      for (const span of spansToDelete(keys, context)) count += await countKeys(kv, span, context.signal)
      return [`${count} key${count === 1 ? '' : 's'} would be deleted`]
    },
    async handle(keys, context) {
      const steps = spansToDelete(keys, context).map((span) => ({ delete: span }))
      const { results } = await (await storeOf(context)).txn(steps, { signal: context.signal })
      return { deleted: results.reduce((sum, { changed }) => sum + changed, 0) }
    },
  }),

  'kv.changes': operation({
    summary: 'Waits for the next changes of a `key` or `prefix` from a revision on. Without `from` it returns the present revision.',
    ...INSPECT,
    tenants: 'confined',
    args: v.object({ ...Keys.entries, from: v.optional(Count) }),
    result: v.object({ revision: Count, changes: v.array(Change) }),
    async handle({ from, ...keys }, context) {
      const { signal } = context
      const { prefix, selection } = selectionOf(keys, context)
      const kv = await storeOf(context)
      if (from === undefined) return { revision: (await kv.range('', { signal })).revision, changes: [] }
      for await (const { revision, changes } of kv.watch(selection, { from, signal }))
        return { revision, changes: changes.filter(({ key }) => !isHidden(key, prefix)).map(toJson) }
      throw new DwcpError('ERR_CORE_CLOSED', 'the store was closed')
    },
  }),

  'kv.settings': operation({
    summary: 'Changes the given limits of the store, and says how full it is.',
    ...ADMINISTER,
    isChange: (limits) => Object.keys(withoutUndefined(limits)).length > 0,
    audited: Object.keys(Limits.entries),
    args: Limits,
    result: StoreStatus,
    async handle(limits, context) {
      const kv = await storeOf(context)
      const changed = withoutUndefined(limits)
      if (Object.keys(changed).length > 0) await kv.configure(changed, { signal: context.signal })
      return statusOf(kv)
    },
  }),

  'kv.compact': operation({
    summary: 'Forgets the history before a revision.',
    ...ADMINISTER,
    args: v.object({ revision: Count }),
    result: StoreStatus,
    async preview({ revision }, context) {
      const { keptRevision = 0, revision: newest } = await statusOf(await storeOf(context))
      if (revision > newest) throw new RangeError(`the store has no revision ${revision} yet: its newest is ${newest}`)
      return [
        revision > keptRevision ? `the revisions ${keptRevision} to ${revision - 1} would be forgotten` : 'nothing would be forgotten',
      ]
    },
    async handle({ revision }, context) {
      const kv = await storeOf(context)
      await kv.compact(revision, { signal: context.signal })
      return statusOf(kv)
    },
  }),

  ...LOCK_OPERATIONS,

  'kv.backup': operation({
    summary: 'Writes the store to a file of the node.',
    right: 'administer',
    args: v.object({ file: Text, force: Flag }),
    result: NoResult,
    async handle({ file, force = false }, context) {
      const refuse = (message: string): Error => new DwcpError('ERR_CORE_FILE', message)
      await writeWholeFile(file, (await storeOf(context)).backup({ signal: context.signal }), { force, refuse })
      return null
    },
  }),

  'kv.export': operation({
    summary: 'Sends a backup of the store as events `{ bytes }` in base64.',
    ...ADMINISTER,
    args: NoArguments,
    result: NoResult,
    events: v.object({ bytes: Base64 }),
    async handle(_args, context) {
      for await (const part of (await storeOf(context)).backup({ signal: context.signal }))
        await context.send({ bytes: Buffer.from(part).toString('base64') })
      return null
    },
  }),

  'kv.import': operation({
    summary: 'Replaces the store by a backup. No token, secret, peer or tenant that has gone comes back, unless `rights` is `restore`.',
    ...ADMINISTER,
    args: v.object({ bytes: Base64, rights: Rights }),
    newArguments: ['rights'],
    audited: ['rights'],
    result: NoResult,
    preview: ({ bytes, rights }, context) => previewRestore([uploadedBackup(bytes, context)], rights, context),
    handle: async ({ bytes, rights }, context) => restore([uploadedBackup(bytes, context)], rights, context),
  }),

  'kv.restore': operation({
    summary: 'Does `kv.import` with a backup in a file of the node.',
    right: 'administer',
    args: v.object({ file: Text, rights: Rights }),
    newArguments: ['rights'],
    audited: ['rights'],
    result: NoResult,
    preview: ({ file, rights }, context) => previewRestore(readLazily(file), rights, context),
    handle: ({ file, rights }, context) => restore(readLazily(file), rights, context),
  }),
}

/** The keys that `kv.delete` names, without those that are hidden. */
function spansToDelete(keys: v.InferOutput<typeof Keys>, context: OperationContext): readonly Selection[] {
  if (keys.key !== undefined && keys.prefix !== undefined) throw operationError('give "key" or "prefix", not both')
  const { prefix, selection } = selectionOf(keys, context)
  if (prefix.startsWith(CONTROL) || (keys.prefix?.startsWith(OWN.from) && CONTROL.startsWith(prefix)))
    requireLocal(context, `the keys under ${CONTROL} cannot be deleted`)
  if (keys.prefix === undefined || !isHidden(OWN.from, prefix)) return [selection]
  const end = prefix && prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1)
  return [
    { from: prefix, to: OWN.from },
    { from: OWN.to, ...(end && { to: end }) },
  ]
}

async function countKeys(kv: Kv, span: Selection, signal: AbortSignal): Promise<number> {
  const prefix = typeof span === 'object' && 'prefix' in span ? span.prefix : ''
  let page = await kv.range(span, { signal })
  // Ends with the last page, or with the first key after the prefix.
  for (let count = 0; ;) {
    const { length } = page.entries.filter(({ key }) => key.startsWith(prefix))
    count += length
    if (!page.isMore || length < page.entries.length) return count
    const rest = { ...(typeof span === 'object' && 'from' in span && span), from: `${page.entries.at(-1)?.key}\0` }
    page = await kv.range(rest, { signal, revision: page.revision })
  }
}

function uploadedBackup(bytes: string, context: OperationContext): Uint8Array {
  const backup = Buffer.from(bytes, 'base64')
  // A backup of the store has each key in one piece.
  if (WITH_PATHS.some((prefix) => backup.includes(prefix)))
    requireLocal(context, 'this store says where backups go, so it cannot be restored')
  return backup
}

async function* readLazily(file: string): AsyncIterable<Uint8Array> {
  yield* createReadStream(file)
}

async function restore(backup: Backup, rights: v.InferOutput<typeof Rights>, context: OperationContext): Promise<null> {
  const { signal } = context
  const kv = await storeOf(context)
  const keepsAccess = rights !== 'restore'
  const keep = [...(await handOverKeys(kv, signal)), ...(keepsAccess ? await rightsKeys(kv, signal) : [])]
  await kv.restore(backup, { keep, keepIfInBackup: keepsAccess ? ADMISSIONS : [], keepsAccess, signal })
  return null
}

async function previewRestore(backup: Backup, rights: v.InferOutput<typeof Rights>, context: OperationContext): Promise<readonly string[]> {
  const { signal } = context
  const kv = await storeOf(context)
  await kv.restore(backup, { signal, dryRun: true })
  return [
    `the backup is whole, and would replace all ${await countKeys(kv, { prefix: '' }, signal)} keys of the store, with its specs and tokens${rights === 'restore' ? '' : ', but bring back no right that was taken away'}`,
  ]
}

function requireLocal({ role }: OperationContext, refusal: string): void {
  if (role !== undefined) throw new DwcpError('ERR_CORE_DENIED', `${refusal} from afar: run the command on a member's machine`)
}

/** Whoever may administer the node may also administer its store. */
const storeOf = async ({ node, signal }: OperationContext): Promise<Kv> => asAdministrator(node.kv, signal)

async function statusOf(kv: Kv): Promise<v.InferOutput<typeof StoreStatus>> {
  const { keptRevision, revision, settings, storeBytes } = await kv.status()
  return { revision, keptRevision, storeBytes, storeBytesMax: settings?.storeBytesMax, revisionsKept: settings?.revisionsKept }
}

/** For a tenant, the store has no keys but its own. */
function selectionOf(
  { key, prefix }: v.InferOutput<typeof Keys>,
  { tenant }: OperationContext,
): { readonly prefix: string; readonly selection: Selection } {
  const own = tenant === undefined ? '' : `${tenant}/`
  const named = prefix ?? key
  if (named === undefined) throw operationError('"key" is missing')
  if (named.startsWith(own)) return { prefix: named, selection: prefix === undefined ? named : { prefix } }
  return prefix !== undefined && own.startsWith(prefix)
    ? { prefix: own, selection: { prefix: own } }
    : { prefix: NO_KEY, selection: NO_KEY }
}

const isHidden = (key: string, prefix: string): boolean =>
  key.startsWith(prefix) && [OWN.from, OWN_ELECTIONS].some((own) => key.startsWith(own) && prefix.length < own.length)

function toJson({ value, ...entry }: { readonly value?: Uint8Array | undefined }): object {
  return { ...entry, ...(value === undefined ? {} : { value: Buffer.from(value).toString('base64') }) }
}
