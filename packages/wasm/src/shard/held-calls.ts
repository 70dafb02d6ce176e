import { BODY_METHOD, CLASS_REQUEST } from '@dwcp/interface/internal'
import { chainStartOf, inOldestChain } from '../module/call-chain.js'
import { isRefusal, nodeRequest, type Objects, readMessage, refusalAnswer } from './objects.js'
import { type ObjectRecord, PRESENCE } from './records.js'
import { GRACE_MS, type SetUps } from './set-ups.js'
import type { ShardHost } from './shard-host.js'
import { type HeldQueue, keyOf, type ShardStore, TABLE } from './shard-store.js'
import type { Versions } from './versions.js'

interface HeldCallsParts {
  readonly store: ShardStore
  readonly versions: Versions
  readonly objects: Objects
  readonly setUps: SetUps
  /** Carries out the order of a socket that has waited. */
  onOrder(this: void, object: number, order: never): void
}

/** An object that is still busy gets another such time this long after the upgrade, and again whenever that has doubled. */
const RETRY_MS = 30_000
/** Half of the requests that a program can hold by default, so that the other objects keep their room. */
const MAX_HELD = 2048
const RELEASED = 0
const PLAIN_CALL = CLASS_REQUEST.plainCall.charCodeAt(0)
const BODY_READ = `","${BODY_METHOD}",`
/** The requests that begin work. */
const LETTERS = CLASS_REQUEST.jsonCall + CLASS_REQUEST.plainCall + CLASS_REQUEST.typedCall + CLASS_REQUEST.http + CLASS_REQUEST.visit

/**
 * Holds back the new calls of a busy object that waits for an upgrade, so that its work can end. They are stored with the shard, and
 * begin in their order when the object has the new code or the time is up.
 */
export class HeldCalls {
  readonly #host: ShardHost
  readonly #parts: HeldCallsParts

  constructor(host: ShardHost, parts: HeldCallsParts) {
    this.#host = host
    this.#parts = parts
  }

  /** When the next queue is due. */
  get dueMs(): number {
    return this.#queues.reduce((dueMs, { untilMs }) => Math.min(dueMs, untilMs), Number.POSITIVE_INFINITY)
  }

  get #queues(): readonly HeldQueue[] {
    return [...(this.#parts.store.state.held?.values() ?? [])]
  }

  get #isAnyBehind(): boolean {
    const { offered, version } = this.#parts.store.state
    return offered.size > Number(offered.has(version))
  }

  get #maySetUp(): boolean {
    return this.#parts.setUps.areAwaited && this.#isAnyBehind
  }

  /** When the present time of holding back has begun. It is undefined between two of them, and when no object is behind. */
  get #sinceMs(): number | undefined {
    const { store, versions } = this.#parts
    if (!versions.isOrdered || !this.#isAnyBehind) return undefined
    const ageMs = this.#host.now() - store.state.upgradedMs
    const startMs = ageMs < RETRY_MS ? 0 : RETRY_MS * 2 ** (31 - Math.clz32(ageMs / RETRY_MS))
    return ageMs < startMs + GRACE_MS ? store.state.upgradedMs + startMs : undefined
  }

  /** @returns false if the call has to be carried out now. */
  holdCall(name: string, request: Buffer, ticket: number): boolean {
    const queue = this.#parts.store.state.held?.get(name)
    const sinceMs = this.#sinceMs
    if ((queue === undefined && sinceMs === undefined && !this.#maySetUp) || !LETTERS.includes(request.toString('latin1', 0, 1)))
      return false
    // The next piece of a response belongs to work under way.
    if (request[0] === PLAIN_CALL && request.includes(BODY_READ)) return false
    const chainMs = chainStartOf(request)
    const isAwaited = chainMs !== undefined && chainMs <= (sinceMs === undefined ? 0 : sinceMs - this.#host.lead())
    if (ticket >= 0 && !isAwaited) return this.#add(name, chainMs === undefined ? 'others' : 'ofClasses', [ticket], request)
    // It must not overtake the earlier calls of its caller.
    this.#flush(name, isAwaited ? ['ofClasses'] : undefined)
    return false
  }

  /** @param beginsWork - An order that does not only waits behind others. @returns false if it has to be carried out now. */
  holdOrder({ id, name }: ObjectRecord, order: readonly unknown[], beginsWork: boolean): boolean {
    const mayWait = this.#parts.store.state.held?.has(name) || (beginsWork && (this.#sinceMs !== undefined || this.#maySetUp))
    return mayWait && this.#add(name, 'others', [-1, id], Buffer.from(JSON.stringify(order)))
  }

  /** Gives the call that an object makes as it has to go out. While an upgrade waits for that object, nothing may hold it back. */
  outgoing(record: ObjectRecord, call: Uint8Array): Uint8Array {
    const { setUps, store } = this.#parts
    const isAwaited = record.offered < store.state.version && (this.#sinceMs !== undefined || setUps.sinceMs(record) !== undefined)
    return isAwaited ? inOldestChain(call) : call
  }

  /** Call this when an object may have ended its work, or was deleted. */
  review(record: ObjectRecord): void {
    const queue = this.#parts.store.state.held?.get(record.name)
    if (queue === undefined || queue.untilMs === RELEASED) return
    queue.untilMs = this.#setUpMs(record) ?? (this.#isAtWork(record) ? queue.untilMs : RELEASED)
  }

  /** Carries out one call of a queue that is due. @returns false if there was none. */
  work(): boolean {
    const { objects, store } = this.#parts
    for (const [name, queue] of store.state.held ?? []) {
      if (queue.untilMs > this.#host.now()) continue
      const record = queue.untilMs === RELEASED ? undefined : objects.named(name)
      queue.untilMs = RELEASED
      // The time is up, so what is left of its work may now be ended.
      objects.blame(record)
      if (record !== undefined) objects.upgrade(record)
      return this.#runNext(name, ['others', 'ofClasses'])
    }
    return false
  }

  /** Call this before an object hears that a gateway is gone, so that it has that gateway's orders. */
  flushOrders(id: number): void {
    const record = this.#queues.length === 0 ? undefined : this.#parts.objects.byId(id)
    if (record !== undefined) this.#flush(record.name)
  }

  /** Carries out at once what waits for an object. */
  #flush(name: string, lines: readonly Line[] = ['others', 'ofClasses']): void {
    if (!this.#runNext(name, lines)) return
    // Each round takes one call out of the queue.
    while (this.#runNext(name, lines));
    this.#parts.objects.blame()
    this.#host.note('')
  }

  /** Fails the call at which the thread had to be ended, since it would do that again. */
  giveUp(number: number, message: string): void {
    for (const [name, queue] of this.#parts.store.state.held ?? []) {
      if (!queue.others.includes(number) && !queue.ofClasses.includes(number)) continue
      const [[ticket]] = this.#take(name, queue, number)
      if (ticket >= 0) this.#host.answer(ticket, refusalAnswer({ message }))
    }
  }

  /** After a revert nobody waits for them. */
  dropAll(): void {
    for (const [name, queue] of this.#parts.store.state.held ?? [])
      for (const number of [...queue.others, ...queue.ofClasses]) this.#take(name, queue, number)
  }

  #add(name: string, line: Line, head: Head, body: Buffer): boolean {
    const { objects, store } = this.#parts
    const { state } = store
    const count = this.#queues.reduce((sum, { others, ofClasses }) => sum + others.length + ofClasses.length, 0)
    if (count >= MAX_HELD || 16 * body.length > store.roomBytes) {
      this.#flush(name)
      return false
    }
    const known = state.held?.get(name)
    const untilMs = known?.untilMs ?? this.#holdsUntilMs(objects.named(name))
    objects.awake.trim()
    if (untilMs === undefined) return false
    const queue = known ?? { untilMs, others: [], ofClasses: [] }
    ;(state.held ??= new Map()).set(name, queue)
    queue[line].push(++state.lastNumber)
    store.setBlob(keyOf(TABLE.held, [state.lastNumber]), Buffer.concat([Buffer.from(`!${JSON.stringify(head)}\0`), body]))
    return true
  }

  /** Is undefined if a new call need not wait. Whether the object has a set-up to finish shows only when it has been carried. */
  #holdsUntilMs(record: ObjectRecord | undefined): number | undefined {
    const sinceMs = this.#sinceMs
    if (record !== undefined && !record.isBusy && this.#maySetUp) this.#parts.objects.upgrade(record)
    return this.#setUpMs(record) ?? (sinceMs !== undefined && this.#isAtWork(record) ? sinceMs + GRACE_MS : undefined)
  }

  #setUpMs(record: ObjectRecord | undefined): number | undefined {
    return record?.presence === PRESENCE.kept ? this.#parts.setUps.untilMs(record) : undefined
  }

  /** Whether it is behind, and has work that can end by itself. A call that only waits for another call needs the new ones. */
  #isAtWork(record: ObjectRecord | undefined): boolean {
    const { objects, store } = this.#parts
    if (record?.presence !== PRESENCE.kept || !record.isBusy || record.offered === store.state.version) return false
    const methods = objects.ask(record, nodeRequest('atWork', Number.MAX_SAFE_INTEGER))
    return Array.isArray(methods) && methods.length > 0
  }

  /** @returns false if these lines of its queue are empty. */
  #runNext(name: string, lines: readonly Line[]): boolean {
    const { objects, store } = this.#parts
    const queue = store.state.held?.get(name)
    const number = Math.min(...lines.flatMap((line) => queue?.[line][0] ?? []))
    if (queue === undefined || !Number.isFinite(number)) return false
    const [[ticket, id], body] = this.#take(name, queue, number)
    objects.blameHeld(number)
    if (id !== undefined) Reflect.apply(this.#parts.onOrder, undefined, [id, JSON.parse(body.toString())])
    const result = ticket < 0 ? undefined : objects.call(name, { request: body, ticket })
    if (result !== undefined && isRefusal(result)) this.#host.answer(ticket, refusalAnswer(result))
    return true
  }

  #take(name: string, queue: HeldQueue, number: number): readonly [Head, Buffer] {
    const { store } = this.#parts
    const key = keyOf(TABLE.held, [number])
    const entry = readMessage(store.getBlob(key) ?? Buffer.alloc(0))
    store.setBlob(key)
    for (const line of [queue.others, queue.ofClasses]) if (line.includes(number)) line.splice(line.indexOf(number), 1)
    if (queue.others.length + queue.ofClasses.length === 0) store.state.held?.delete(name)
    return Object(entry)
  }
}

type Line = 'others' | 'ofClasses'
/** The order of a socket has the ticket -1, and the id of its object. */
type Head = readonly [ticket: number, object?: number]
