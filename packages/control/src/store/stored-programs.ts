import type { Condition, TransactionStep } from '@dwcp/core/consensus'
import { moduleTraits, type NodeRules, type OperationCall } from '@dwcp/core/internal'
import { controlError } from '../errors.js'
import { digestOf, type ProgramPart, requireModule } from '../specs/modules.js'
import type { AuditLog } from './audit-log.js'
import type { Contents } from './contents.js'
import { deleteLive, isAtRevision, LIVE, NEW_VERSION, putLive, ROOT, type Store } from './store.js'

/** A program stays this long after its last upload, so that the spec which names it can follow. */
const GRACE_MS = 600_000
/** The key with the bytes of deleted programs that are still in the history, and how many there may be in a large store. */
const COLLECTED = 'collected'
const COLLECTED_BYTES_MAX = 64 << 20

/** The hash of a stored class's own code, or '' for another program. Undefined if it is not stored. */
export const sourceOf = (store: Store, digest: string): unknown => store.get(`stored/${digest}`)?.value
const prefixOf = (digest: string): string => `${ROOT}programs/${digest}/`
export const programsOf = (tenant: string): string => prefixOf(tenant)

/**
 * The name under which a workload's program is stored. A tenant's uploads are `<tenant>/<digest>`, so that it can neither find nor damage
 * those of others. An administrator's are stored by the digest alone.
 */
export function storedAs(store: Store, { name, program = '' }: { readonly name: string; readonly program?: string | undefined }): string {
  const own = `${name.split('/', 1)[0]}/${program}`
  return name.includes('/') && sourceOf(store, own) !== undefined ? own : program
}

/** Stores a part. After the last one the whole is verified, and no part can be changed any more. @returns whether the program is stored. */
export async function putPart(
  { node, store }: { readonly store: Store; readonly node: { readonly rules: NodeRules } },
  { bytes, part, parts, ...program }: ProgramPart,
  { signal, tenant }: Pick<OperationCall, 'signal' | 'tenant'>,
): Promise<boolean> {
  const digest = tenant === undefined ? program.digest : `${tenant}/${program.digest}`
  const touch = putLive(`uploads/${digest}`, store.clock.nowMs())
  const isOpen = { key: `${LIVE}stored/${digest}`, field: 'version', is: '=', to: 0 } as const
  // The write below would put its bytes into the log even if it stores none.
  if (sourceOf(store, digest) !== undefined) {
    const kept = await store.use(signal, (kv, options) => kv.txn([], { ...options, if: [isOpen], else: [touch] }))
    if (!kept.succeeded) return true
  }
  const keyOf = (index: number): string => prefixOf(digest) + String(index).padStart(3, '0')
  // A former attempt may have left more parts.
  const surplus = { delete: { from: keyOf(parts), to: `${prefixOf(digest)}:` } }
  const write = () =>
    store.use(signal, (kv, options) =>
      kv.txn([touch, surplus, { put: keyOf(part), value: bytes }], { ...options, if: [isOpen], else: [touch] }),
    )
  const { succeeded } = await (tenant === undefined
    ? write()
    : node.rules.withinQuota({ tenant, key: keyOf(part), bytes: bytes.length }, write))
  if (!succeeded) return true
  if (part < parts - 1) return false
  const { source = '' } = moduleTraits(requireModule(await readProgram(store, digest, signal), digest))
  await store.use(signal, (kv, options) => kv.txn([putLive(`stored/${digest}`, source), NEW_VERSION], options))
  return true
}

/** @throws `ERR_CONTROL_PROGRAM` unless the stored parts have this digest. */
export async function readProgram(store: Store, digest: string, signal: AbortSignal): Promise<Uint8Array> {
  const module = Buffer.concat((await store.readAll(prefixOf(digest), signal)).entries.map(({ value }) => value))
  if (digest.endsWith(digestOf(module))) return module
  await store.use(signal, (kv, options) => kv.txn([deleteLive(`stored/${digest}`), NEW_VERSION], options))
  throw controlError(
    'ERR_CONTROL_PROGRAM',
    `the stored parts of ${digest} are incomplete or damaged: apply its spec again, with the program`,
  )
}

/** The length of a stored program. */
export const programBytes = async (store: Store, digest: string): Promise<number> =>
  (await store.readAll(prefixOf(digest))).entries.reduce((sum, { value }) => sum + value.length, 0)

/** The programs that no spec names, and that nobody has uploaded lately. */
export function unusedPrograms(store: Store, used: ReadonlySet<unknown>): readonly string[] {
  return store
    .under('uploads/')
    .flatMap(([digest, { value }]) => (used.has(digest) || Math.abs(store.clock.nowMs() - Number(value)) < GRACE_MS ? [] : [digest]))
}

/** The programs that a tenant has uploaded before its last change of a spec, and that no spec names. Those are former releases, oldest first. */
export function replacedPrograms(store: Store, tenant: string, used: ReadonlySet<unknown>): readonly string[] {
  const changed = store.under(`specs/workload/${tenant}/`).reduce((last, [, { revision }]) => Math.max(last, revision), 0)
  return store
    .under(`uploads/${tenant}/`)
    .toSorted(([, one], [, other]) => one.revision - other.revision)
    .flatMap(([digest, { revision }]) => (used.has(`${tenant}/${digest}`) || revision > changed ? [] : [`${tenant}/${digest}`]))
}

/** The steps that delete all programs of a tenant. */
export const deleteProgramsOf = (tenant: string): readonly TransactionStep[] =>
  [programsOf(tenant), `${LIVE}uploads/${tenant}/`, `${LIVE}stored/${tenant}/`].map((prefix) => ({ delete: { prefix } }))

/**
 * Deletes a program, unless a spec has changed or it was uploaded again since the call. Its bytes would stay in the history of the store
 * for 100,000 revisions, so the store is compacted when enough of them have come together.
 */
export async function collectProgram(
  { audit, contents, store }: { readonly audit: AuditLog; readonly contents: Contents; readonly store: Store },
  digest: string,
  leads: readonly Condition[] = [],
): Promise<void> {
  const upload = `uploads/${digest}`
  const conditions = [...leads, store.unchanged(), isAtRevision(LIVE + upload, store.get(upload)?.revision)]
  const bytes = (await programBytes(store, digest)) + Number(store.get(COLLECTED)?.value ?? 0)
  const { settings } = await store.use(undefined, (kv, options) => kv.status(options))
  // A deletion that waits needs the history, which shows that the store was not restored since.
  const isWaiting = contents.specs().some(({ isDeleted, isInDoubt }) => isDeleted && !isInDoubt)
  const isDue = settings !== undefined && !isWaiting && bytes >= Math.min(COLLECTED_BYTES_MAX, settings.storeBytesMax / 8)
  const steps = [{ delete: { prefix: prefixOf(digest) } }, deleteLive(upload), deleteLive(`stored/${digest}`), NEW_VERSION]
  const entry = { who: 'loop', what: 'collect', subject: digest, why: 'no spec names this program' }
  const revision = await audit.commit([entry], [...steps, isDue ? deleteLive(COLLECTED) : putLive(COLLECTED, bytes)], { conditions })
  if (revision === undefined) return
  await store.reach(revision, undefined)
  // If this fails, the next compaction frees these bytes too.
  if (isDue) await store.use(undefined, (kv, options) => kv.compact(revision, options)).catch(() => undefined)
}
