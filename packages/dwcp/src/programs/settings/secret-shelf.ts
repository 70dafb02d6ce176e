// Where encrypted secrets lie: in the store of a group, or else in files of the node.
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import type { Kv, KvEntry } from '@dwcp/acp'
import { SerialQueue } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { asAdministrator } from '../../certificates/group-members.js'
import { readPrivate, writePrivate } from './secret-keys.js'

/** The store has the encrypted secrets of a workload under this prefix and the workload's name. @public */
export const SECRETS_PREFIX = 'dwcp/secrets/'

/** A secret without `sealed` was deleted. That is kept, since a heap from a backup or a revert may still have it. */
export interface SealedSecret {
  readonly setMs: number
  readonly sealed?: { readonly key: string; readonly text: string }
}

export type SealedSecrets = Readonly<Record<string, SealedSecret>>

export interface Shelf {
  read(workload: string, signal: AbortSignal): Promise<SealedSecrets>
  /** Replaces the secrets of a workload in one step. `change` may be called again. */
  change(workload: string, change: (former: SealedSecrets) => SealedSecrets, signal: AbortSignal): Promise<void>
}

/** How much the encrypted secrets of all workloads with the same prefix, and so of one tenant, may take of the store. */
const MAX_TENANT_BYTES = 1 << 20
const Sealed = v.record(
  v.string(),
  v.object({ setMs: v.number(), sealed: v.exactOptional(v.object({ key: v.string(), text: v.string() })) }),
)

/** What cannot be read counts as no secrets, so that setting them again repairs it. */
function parseSealed(text: string | Uint8Array | undefined): SealedSecrets {
  try {
    return v.parse(Sealed, JSON.parse(Buffer.from(text ?? '{}').toString()))
  } catch {
    return {}
  }
}

export const keyIdsIn = ({ value }: { readonly value?: Uint8Array | undefined }): readonly string[] =>
  Object.values(parseSealed(value)).flatMap(({ sealed }) => sealed?.key ?? [])

/** Reads the entries of the store under a prefix of workloads, in one revision. */
export async function storedSecrets(
  kv: Kv,
  { under = '', ...options }: { readonly under?: string; readonly signal: AbortSignal; readonly stale?: boolean },
): Promise<{ readonly entries: readonly KvEntry[]; readonly revision: number }> {
  const prefix = SECRETS_PREFIX + under
  let page = await kv.range({ prefix }, options)
  const { revision } = page
  const entries = [...page.entries]
  while (page.isMore) {
    // The prefix ends with a slash, which a zero follows.
    page = await kv.range({ from: `${entries.at(-1)?.key}\0`, to: `${prefix.slice(0, -1)}0` }, { ...options, revision })
    entries.push(...page.entries)
  }
  return { entries, revision }
}

export function fileShelf(directory: string): Shelf {
  const turns = new SerialQueue()
  const fileOf = (workload: string): string => join(directory, `${createHash('sha256').update(workload).digest('hex')}.json`)
  const read = async (workload: string): Promise<SealedSecrets> => parseSealed(await readPrivate(fileOf(workload)))
  return {
    read,
    change: (workload, change) => turns.run(async () => writePrivate(fileOf(workload), JSON.stringify(change(await read(workload))))),
  }
}

export function storeShelf(store: Promise<Kv>): Shelf {
  return {
    read: async (workload, signal) =>
      parseSealed((await (await asAdministrator(store, signal)).get(SECRETS_PREFIX + workload, { signal }))?.value),
    async change(workload, change, signal) {
      const kv = await asAdministrator(store, signal)
      const key = SECRETS_PREFIX + workload
      const tenant = workload.slice(0, workload.indexOf('/') + 1)
      // Repeats while somebody else changes the same secrets.
      for (let isDone = false; !isDone;) {
        const { entries } = await (tenant === '' ? kv.range(key, { signal }) : storedSecrets(kv, { under: tenant, signal }))
        const former = entries.find((entry) => entry.key === key)
        const value = JSON.stringify(change(parseSealed(former?.value)))
        const growthBytes = value.length - (former?.value.length ?? -key.length)
        if (growthBytes > 0 && entries.reduce((sum, entry) => sum + entry.key.length + entry.value.length, growthBytes) > MAX_TENANT_BYTES)
          throw new DwcpError('ERR_CORE_NO_ROOM', `the secrets of the workloads ${tenant}… would take more than 1 MiB: delete some first`)
        const unchanged = { key, field: 'revision', is: '=', to: former?.revision ?? 0 } as const
        isDone = (await kv.txn([{ put: key, value }], { if: [unchanged], signal })).succeeded
      }
    },
  }
}
