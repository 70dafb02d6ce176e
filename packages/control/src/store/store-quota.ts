import { KeyedSerialQueue } from '@dwcp/base'
import type { NodeRules } from '@dwcp/core'
import { controlError } from '../errors.js'
import { bytesIn } from '../specs/spec.js'
import { whyOverQuota } from '../tenants/quota.js'
import type { AuditLog } from './audit-log.js'
import type { Contents } from './contents.js'
import { isAtRevision, parseJson, ROOT, type Store } from './store.js'
import { collectProgram, programsOf, replacedPrograms } from './stored-programs.js'

/** The rest of the store is kept for the cluster's own records. */
const TENANTS_RATIO = 0.75
/** Counting reads all of a tenant's bytes, so a figure is shown again for this many times as long as it took to count. */
const SHOWN_RATIO = 20

export const counterKey = (tenant: string): string => `${ROOT}counted/${tenant}`

/** Bounds the bytes of each tenant's keys and programs. */
export class StoreQuota {
  readonly #contents: Contents
  readonly #store: Store
  readonly #keys: Store
  readonly #audit: AuditLog
  readonly #turns = new KeyedSerialQueue<string>()
  #measured = { bytes: new Map<string, number>(), untilMs: 0 }

  /** @param keys - The group's store, which has the tenants' keys also if the control plane uses another. */
  constructor(contents: Contents, store: Store, keys: Store, audit: AuditLog) {
    this.#audit = audit
    this.#contents = contents
    this.#store = store
    this.#keys = keys
  }

  /** @throws `ERR_CONTROL_QUOTA` */
  readonly within: NodeRules['withinQuota'] = ({ bytes, key, tenant }, write) =>
    this.#turns.run(tenant, async () => {
      await this.#requireRoom(bytes)
      await this.#reserve(tenant, key, key.length + bytes)
      return write()
    })

  /** The bytes of a tenant that has a quota for them, as `measure` has found them. */
  usedBytes(tenant: string): number | undefined {
    return this.#measured.bytes.get(tenant)
  }

  /** Counts the bytes of those tenants in this member's copy of the store. */
  async measure(): Promise<void> {
    const { clock } = this.#store
    const startMs = clock.monotonicMs()
    const tenants = this.#contents.specs().flatMap(({ spec }) => (spec.kind === 'tenant' && spec.quota?.store ? [spec.name] : []))
    if (startMs < this.#measured.untilMs && tenants.every((tenant) => this.#measured.bytes.has(tenant))) return
    const bytes = new Map<string, number>()
    for (const tenant of tenants) bytes.set(tenant, await this.#count(tenant, '', { stale: true }))
    this.#measured = { bytes, untilMs: startMs + SHOWN_RATIO * (clock.monotonicMs() - startMs) }
  }

  async hasKeys(tenant: string, signal: AbortSignal): Promise<boolean> {
    const { entries } = await this.#keys.use(signal, (kv, options) => kv.range({ prefix: `${tenant}/` }, { ...options, limit: 1 }))
    return entries.length > 0
  }

  /** Former values count against no quota, so a tenant could fill the store by writing one key again and again. */
  #requireRoom(bytes: number): Promise<void> {
    return this.#keys.use(undefined, async (kv, options) => {
      const isFull = async (): Promise<boolean> => {
        const { settings, storeBytes = 0 } = await kv.status(options)
        return settings !== undefined && storeBytes + bytes > TENANTS_RATIO * settings.storeBytesMax
      }
      if (await isFull()) await kv.compact((await kv.status(options)).revision, options).catch(() => undefined)
      if (await isFull()) throw controlError('ERR_CONTROL_QUOTA', 'the part of the store that tenants may use is full')
    })
  }

  /** A counter has the bytes that were counted last, and all that were written since. They are counted anew only when it passes the quota. */
  async #reserve(tenant: string, key: string, bytes: number): Promise<void> {
    const { quota = {} } = this.#contents.rules.tenant(tenant) ?? {}
    if (quota.store === undefined) return
    // Under another spec, it may have written without being counted.
    const since = this.#store.get(`specs/tenant/${tenant}`)?.revision
    const counter = counterKey(tenant)
    let collectionsLeft = this.#store.under(`uploads/${tenant}/`).length
    // Repeats until no other node has come first.
    for (;;) {
      const entry = await this.#store.use(undefined, (kv, options) => kv.get(counter, options))
      const noted = parseJson(entry?.value)
      const atMost = Array.isArray(noted) && noted[0] === since ? Number(noted[1]) + bytes : Number.NaN
      const storeBytes = atMost <= bytesIn(quota.store) ? atMost : (await this.#count(tenant, key)) + bytes
      const why = whyOverQuota(quota, { storeBytes })
      if (why !== undefined && collectionsLeft-- > 0) {
        // Its former releases make room, one at a time, so that as much of its history stays as fits.
        await this.#store.sync(undefined)
        const parts = { audit: this.#audit, contents: this.#contents, store: this.#store }
        const [oldest] = replacedPrograms(this.#store, tenant, this.#contents.programs())
        if (oldest === undefined) collectionsLeft = 0
        else await collectProgram(parts, oldest)
        continue
      }
      // A value that replaces a larger one is a way back under a lowered quota.
      if (why !== undefined && storeBytes > (await this.#count(tenant, '')))
        throw controlError('ERR_CONTROL_QUOTA', `the tenant ${tenant} would pass ${why}`)
      const isSame = isAtRevision(counter, entry?.revision)
      const step = { put: counter, value: JSON.stringify([since, storeBytes]) }
      if ((await this.#store.use(undefined, (kv, options) => kv.txn([step], { ...options, if: [isSame] }))).succeeded) return
    }
  }

  async #count(tenant: string, replaced: string, options?: { readonly stale: boolean }): Promise<number> {
    const found = await Promise.all([
      this.#keys.readAll(`${tenant}/`, undefined, options),
      this.#store.readAll(programsOf(tenant), undefined, options),
    ])
    return found
      .flatMap(({ entries }) => entries)
      .reduce((sum, { key, value }) => (key === replaced ? sum : sum + key.length + value.length), 0)
  }
}
