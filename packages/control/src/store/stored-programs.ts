import { moduleTraits, type NodeRules, type OperationCall } from '@dwcp/core'
import type { TransactionStep } from '@dwcp/core/consensus'
import { controlError } from '../errors.js'
import { digestOf, type ProgramPart, requireModule } from '../specs/modules.js'
import { deleteLive, LIVE, NEW_VERSION, putLive, ROOT, type Store } from './store.js'

/** A program stays this long after its last upload, so that the spec which names it can follow. */
const GRACE_MS = 600_000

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

/** The programs that no spec names, and that nobody has uploaded lately. */
export function unusedPrograms(store: Store, used: ReadonlySet<unknown>): readonly string[] {
  return store
    .under('uploads/')
    .flatMap(([digest, { value }]) => (used.has(digest) || store.clock.nowMs() - Number(value) < GRACE_MS ? [] : [digest]))
}

export function deleteProgram(digest: string): readonly TransactionStep[] {
  return [{ delete: { prefix: prefixOf(digest) } }, deleteLive(`uploads/${digest}`), deleteLive(`stored/${digest}`), NEW_VERSION]
}
