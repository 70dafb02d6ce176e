import { KvError } from './kv-error.js'

export interface LeaseState {
  readonly id: number
  readonly ttlMs: number
  /** When the lease ends, in the log's time. */
  readonly expiresAtMs: number
}

/** All leases and their keys. Ids only rise, so that none is used twice. */
export class Leases {
  readonly #leases = new Map<number, LeaseState>()
  readonly #keys = new Map<number, Set<string>>()
  #lastId: number
  /** No lease ends before this time. Renewals do not change it, so it may be too early. */
  #earliestMs = Number.POSITIVE_INFINITY

  constructor(lastId = 0) {
    this.#lastId = lastId
  }

  get lastId(): number {
    return this.#lastId
  }

  get size(): number {
    return this.#leases.size
  }

  /** When to check for ended leases. Infinity without any leases. */
  get earliestMs(): number {
    return this.#earliestMs
  }

  grant(ttlMs: number, nowMs: number): number {
    this.#lastId += 1
    this.add({ id: this.#lastId, ttlMs, expiresAtMs: nowMs + ttlMs })
    return this.#lastId
  }

  renew(id: number, nowMs: number): void {
    const { ttlMs } = this.expect(id)
    this.#leases.set(id, { id, ttlMs, expiresAtMs: nowMs + ttlMs })
  }

  add(lease: LeaseState): void {
    this.#leases.set(lease.id, lease)
    this.#lastId = Math.max(this.#lastId, lease.id)
    this.#earliestMs = Math.min(this.#earliestMs, lease.expiresAtMs)
  }

  /** Throws `ERR_KV_LEASE_NOT_FOUND` if there is no such lease. */
  expect(id: number): LeaseState {
    const lease = this.#leases.get(id)
    if (lease === undefined) throw new KvError('ERR_KV_LEASE_NOT_FOUND', `there is no lease ${id}, or not any more`, { lease: id })
    return lease
  }

  /** The lease's keys, sorted. Throws `ERR_KV_LEASE_NOT_FOUND` if there is no such lease. */
  keysOf(id: number): readonly string[] {
    this.expect(id)
    return [...(this.#keys.get(id) ?? [])].sort()
  }

  /** Ends a lease. @returns its keys, sorted. */
  end(id: number): readonly string[] {
    const keys = this.keysOf(id)
    this.#leases.delete(id)
    this.#keys.delete(id)
    return keys
  }

  /** Adds a key to a lease. It does nothing for lease 0, or for one that ended later in the history that is being read. */
  attach(id: number, key: string): void {
    if (!this.#leases.has(id)) return
    const keys = this.#keys.get(id) ?? new Set()
    this.#keys.set(id, keys.add(key))
  }

  detach(id: number, key: string): void {
    this.#keys.get(id)?.delete(key)
  }

  /** The ids of leases that have run out, the earliest first. */
  due(nowMs: number): readonly number[] {
    if (nowMs < this.#earliestMs) return []
    const due = this.all().filter(({ expiresAtMs }) => expiresAtMs <= nowMs)
    this.#earliestMs = this.nextMs(nowMs)
    return due.sort((one, other) => one.expiresAtMs - other.expiresAtMs || one.id - other.id).map(({ id }) => id)
  }

  /** When the next lease after `afterMs` runs out. Infinity without any. It looks at all leases. */
  nextMs(afterMs: number = Number.NEGATIVE_INFINITY): number {
    let next = Number.POSITIVE_INFINITY
    for (const { expiresAtMs } of this.#leases.values()) if (expiresAtMs > afterMs) next = Math.min(next, expiresAtMs)
    return next
  }

  /** Called after a restore. All leases get their full time again, and no earlier id is reused. */
  continueAt(nowMs: number, lastId: number): void {
    for (const id of this.#leases.keys()) this.renew(id, nowMs)
    this.#earliestMs = this.nextMs()
    this.#lastId = Math.max(this.#lastId, lastId)
  }

  /** All leases, sorted by id. */
  all(): readonly LeaseState[] {
    return [...this.#leases.values()].sort((one, other) => one.id - other.id)
  }
}
