import { moduleTraits } from '@dwcp/core'
import type { TransactionStep } from '@dwcp/core/consensus'
import { controlError } from '../errors.js'
import { digestOf, type ProgramPart, requireModule } from '../specs/modules.js'
import { deleteLive, LIVE, NEW_VERSION, putLive, ROOT, type Store } from './store.js'

/** A program stays this long after its last upload, so that the spec which names it can follow. */
const GRACE_MS = 600_000

/** The hash of a stored class's own code, or '' for another program. Undefined if it is not stored. */
export const sourceOf = (store: Store, digest: string): unknown => store.get(`stored/${digest}`)?.value
const prefixOf = (digest: string): string => `${ROOT}programs/${digest}/`

/** Stores a part. After the last one the whole is verified, and no part can be changed any more. @returns whether the program is stored. */
export async function putPart(store: Store, { bytes, digest, part, parts }: ProgramPart, signal: AbortSignal): Promise<boolean> {
  const touch = putLive(`uploads/${digest}`, store.clock.nowMs())
  const isOpen = { key: `${LIVE}stored/${digest}`, field: 'version', is: '=', to: 0 } as const
  const keyOf = (index: number): string => prefixOf(digest) + String(index).padStart(3, '0')
  // A former attempt may have left more parts.
  const surplus = { delete: { from: keyOf(parts), to: `${prefixOf(digest)}:` } }
  const { succeeded } = await store.use(signal, (kv, options) =>
    kv.txn([touch, surplus, { put: keyOf(part), value: bytes }], { ...options, if: [isOpen], else: [touch] }),
  )
  if (!succeeded) return true
  if (part < parts - 1) return false
  const { source = '' } = moduleTraits(requireModule(await readProgram(store, digest, signal), digest))
  await store.use(signal, (kv, options) => kv.txn([putLive(`stored/${digest}`, source), NEW_VERSION], options))
  return true
}

/** @throws `ERR_CONTROL_PROGRAM` unless the stored parts have this digest. */
export async function readProgram(store: Store, digest: string, signal: AbortSignal): Promise<Uint8Array> {
  const module = Buffer.concat((await store.readAll(prefixOf(digest), signal)).entries.map(({ value }) => value))
  if (digestOf(module) === digest) return module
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
