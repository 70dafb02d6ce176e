import { ByteReader, ByteWriter } from '@dwcp/base'
import { MAX_ANSWER_LENGTH } from '@dwcp/interface/internal'
import { hasPrefix, keyOf, numberIn, type ShardStore, TABLE, textIn } from './shard-store.js'

/** Whether the name leads to a heap, and whether it is listed. A heap that is `gone` stays until its last call and timer have ended. */
export const PRESENCE = { gone: 0, trial: 1, kept: 2 } as const

/** The record of one object. */
export interface ObjectRecord {
  readonly id: number
  readonly name: string
  presence: number
  /** Whether it has calls or effects under way. */
  isBusy: boolean
  wakeMs: number
  /** The id of the common heap image that `diff` applies to. With 0, `diff` is the state that a shared heap has left for it. */
  base: number
  /** What `diff` is relative to. It is `new` until the heap has first been saved. */
  ground: (typeof GROUNDS)[number]
  /** The last version that it has taken, or has failed to take. */
  offered: number
  /** The counts of the shard's state of which the heap has been told. */
  envChanges: number
  rewinds: number
  diff: Uint8Array
}

const GROUNDS = ['new', 'snapshot', 'base'] as const
/** It fits into one entry beside the longest name. */
const MAX_REASON_LENGTH = 330

/** The records of a shard's objects, and the indexes of their names and timers. The indexes are always up to date. */
export class Records {
  readonly #store: ShardStore
  #firstTimer: { readonly atMs: number; readonly id: number } | undefined

  constructor(store: ShardStore) {
    this.#store = store
  }

  /** The time is infinite if no object has a timer. */
  get firstTimer(): { readonly atMs: number; readonly id: number } {
    return (this.#firstTimer ??= this.timerFrom([]))
  }

  /** The first timer that does not come before a time and an id. */
  timerFrom(place: readonly number[]): { readonly atMs: number; readonly id: number } {
    const [key] = this.#store.keys(keyOf(TABLE.timer, []), 1, keyOf(TABLE.timer, place))
    return key === undefined ? { atMs: Number.POSITIVE_INFINITY, id: 0 } : { atMs: numberIn(key), id: numberIn(key, 1) }
  }

  idOf(name: string): number | undefined {
    return this.#store.tree.get(keyOf(TABLE.name, [], name))?.readUIntBE(1, 6)
  }

  /** The id of the next stored object. */
  idAfter(id: number): number | undefined {
    const [key] = this.#store.keys(keyOf(TABLE.object, []), 1, keyOf(TABLE.object, [id + 1]))
    return key && numberIn(key)
  }

  read(id: number): ObjectRecord | undefined {
    const bytes = this.#store.getBlob(keyOf(TABLE.object, [id]))
    if (bytes === undefined) return undefined
    const reader = new ByteReader(bytes, (reason) => new Error(`the record of an object is damaged (${reason})`))
    const flags = reader.u8()
    return {
      id,
      presence: flags & 3,
      ground: GROUNDS[(flags >> 2) & 3] ?? 'new',
      isBusy: (flags & 16) > 0,
      wakeMs: flags & 32 ? reader.float64() : Number.POSITIVE_INFINITY,
      base: reader.varint(),
      offered: reader.varint(),
      envChanges: reader.varint(),
      rewinds: reader.varint(),
      name: textIn(reader.take(reader.varint())),
      diff: reader.rest(),
    }
  }

  write({ id, name, presence, ground, isBusy, wakeMs, base, offered, envChanges, rewinds, diff }: ObjectRecord): void {
    const hasTimer = Number.isFinite(wakeMs)
    const key = keyOf(TABLE.name, [], name)
    const writer = new ByteWriter().u8(presence | (GROUNDS.indexOf(ground) << 2) | (isBusy ? 16 : 0) | (hasTimer ? 32 : 0))
    if (hasTimer) writer.float64(wakeMs)
    writer.varint(base).varint(offered).varint(envChanges).varint(rewinds).varint(key.length).raw(key).raw(diff)
    this.#store.setBlob(keyOf(TABLE.object, [id]), writer.view())
  }

  /** The indexes must no longer have it. */
  remove(record: ObjectRecord): void {
    this.#store.setBlob(keyOf(TABLE.object, [record.id]))
    this.setSetUp(record, undefined)
  }

  /** When the object was carried to its version, if that has left it work to do. */
  setUpOf({ id }: ObjectRecord): number | undefined {
    const stored = this.#store.tree.get(keyOf(TABLE.setUp, [id]))
    return stored && Number(stored.toString())
  }

  setSetUp(record: ObjectRecord, sinceMs: number | undefined): void {
    const key = keyOf(TABLE.setUp, [record.id])
    if (sinceMs !== undefined) this.#store.tree.set(key, Buffer.from(String(sinceMs)))
    else if (this.setUpOf(record) !== undefined) this.#store.tree.delete(key)
  }

  setPresence(record: ObjectRecord, presence: number): void {
    if (presence === record.presence) return
    const { tree, state } = this.#store
    const key = keyOf(TABLE.name, [], record.name)
    const value = Buffer.alloc(7, presence)
    state.objects += Number(presence === PRESENCE.kept) - Number(record.presence === PRESENCE.kept)
    record.presence = presence
    value.writeUIntBE(record.id, 1, 6)
    if (presence !== PRESENCE.gone) return tree.set(key, value)
    tree.delete(key)
    this.setNotUpgraded(record, undefined)
  }

  setWake(record: ObjectRecord, wakeMs: number): void {
    if (wakeMs === record.wakeMs) return
    if (Number.isFinite(record.wakeMs)) this.#store.tree.delete(keyOf(TABLE.timer, [record.wakeMs, record.id]))
    if (Number.isFinite(wakeMs)) this.#store.mark(keyOf(TABLE.timer, [wakeMs, record.id]))
    record.wakeMs = wakeMs
    this.#firstTimer = undefined
  }

  /** Notes why an upgrade could not carry an object, or that this is over. */
  setNotUpgraded({ name }: ObjectRecord, reason: string | undefined): void {
    const key = keyOf(TABLE.notUpgraded, [], name)
    const { state, tree } = this.#store
    state.notUpgraded += Number(reason !== undefined) - Number(tree.get(key) !== undefined)
    if (reason === undefined) tree.delete(key)
    else tree.set(key, Buffer.from(reason.slice(0, MAX_REASON_LENGTH)))
  }

  whyNotUpgraded({ name }: ObjectRecord): string | undefined {
    return this.#store.tree.get(keyOf(TABLE.notUpgraded, [], name))?.toString()
  }

  /** Answers the request `N` with the first names, how many there are from there on, and why some of them were not upgraded. */
  list([prefix, after, limit, isNotUpgradedOnly]: readonly unknown[]): string {
    const { tree } = this.#store
    const table = isNotUpgradedOnly === true ? TABLE.notUpgraded : TABLE.name
    const start = keyOf(table, [], String(prefix))
    const behind = keyOf(table, [], `${String(after)}\0`)
    const names = new Array<string>()
    const notUpgraded = new Array<[string, string]>()
    let count = 0
    let length = 0
    tree.scan(Buffer.compare(start, behind) > 0 ? start : behind, (key, value) => {
      if (!hasPrefix(key, start)) return false
      if (table === TABLE.name && value[0] !== PRESENCE.kept) return true
      if (++count > Number(limit) || length > MAX_ANSWER_LENGTH) return true
      const name = textIn(key)
      const reason = tree.get(keyOf(TABLE.notUpgraded, [], name))?.toString()
      length += JSON.stringify(reason === undefined ? name : [name, name, reason]).length + 1
      if (length <= MAX_ANSWER_LENGTH && names.push(name) > 0 && reason !== undefined) notUpgraded.push([name, reason])
      return true
    })
    return `J${JSON.stringify({ names, count, notUpgraded, upgrading: this.#store.behind })}`
  }
}
