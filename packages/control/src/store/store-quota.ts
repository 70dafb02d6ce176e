import { KeyedSerialQueue } from '@dwcp/base'
import type { NodeRules } from '@dwcp/core'
import { controlError } from '../errors.js'
import { bytesIn } from '../specs/spec.js'
import { whyOverQuota } from '../tenants/quota.js'
import type { Contents } from './contents.js'
import { isAtRevision, parseJson, ROOT, type Store } from './store.js'
import { programsOf } from './stored-programs.js'

/** The rest of the store is kept for the cluster's own records. */
const TENANTS_RATIO = 0.75

/** Bounds the bytes of each tenant's keys and programs. */
export class StoreQuota {
  readonly #contents: Contents
  readonly #store: Store
  readonly #keys: Store
  readonly #turns = new KeyedSerialQueue<string>()

  /** @param keys - The group's store, which has the tenants' keys also if the control plane uses another. */
  constructor(contents: Contents, store: Store, keys: Store) {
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
    const counter = `${ROOT}counted/${tenant}`
    // Repeats until no other node has come first.
    for (;;) {
      const entry = await this.#store.use(undefined, (kv, options) => kv.get(counter, options))
      const noted = parseJson(entry?.value)
      const atMost = Array.isArray(noted) && noted[0] === since ? Number(noted[1]) + bytes : Number.NaN
      const storeBytes = atMost <= bytesIn(quota.store) ? atMost : (await this.#count(tenant, key)) + bytes
      const why = whyOverQuota(quota, { storeBytes })
      if (why !== undefined) throw controlError('ERR_CONTROL_QUOTA', `the tenant ${tenant} would pass ${why}`)
      const isSame = isAtRevision(counter, entry?.revision)
      const step = { put: counter, value: JSON.stringify([since, storeBytes]) }
      if ((await this.#store.use(undefined, (kv, options) => kv.txn([step], { ...options, if: [isSame] }))).succeeded) return
    }
  }

  async #count(tenant: string, replaced: string): Promise<number> {
    const found = await Promise.all([this.#keys.readAll(`${tenant}/`), this.#store.readAll(programsOf(tenant))])
    return found
      .flatMap(({ entries }) => entries)
      .reduce((sum, { key, value }) => (key === replaced ? sum : sum + key.length + value.length), 0)
  }
}
