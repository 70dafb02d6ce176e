import {
  CLASS_ANSWER,
  isCallerId,
  isLinkRequest,
  LINK_SILENT_SWEEPS,
  MAX_ANSWER_LENGTH,
  MAX_UNCONFIRMED_LENGTH,
  type SocketOrder,
} from '@dwcp/interface/internal'
import type { HeldCalls } from './held-calls.js'
import { isRefusal, nodeRequest, type Objects, type Refusal } from './objects.js'
import { badRequest, type ShardHost, tooMany } from './shard-host.js'
import { keyOf, type Link, type ShardStore, TABLE } from './shard-store.js'

const MAX_LINKS = 1024
/** Each heap numbers the watches of a link from another multiple of this, so that no two are equal. */
const WATCH_BLOCK = 2 ** 24
const WATCH_BLOCKS = 2 ** 28

/**
 * The links of gateways to a shard. The sessions lie in the heaps of their objects. This knows which object has which socket, and keeps
 * the notices of all until the gateway confirms them. So an open socket keeps nobody awake.
 */
export class Links {
  readonly #host: ShardHost
  readonly #store: ShardStore
  readonly #objects: Objects
  readonly #held: HeldCalls
  /** The links that have got notices in this piece of work. */
  readonly #noticed = new Set<string>()

  constructor(host: ShardHost, store: ShardStore, objects: Objects, held: HeldCalls) {
    this.#held = held
    this.#host = host
    this.#store = store
    this.#objects = objects
  }

  /** Takes `find`, `send` or `poll`. */
  serve(name: string, list: readonly unknown[]): void {
    const host = this.#host
    const { state } = this.#store
    if (list[0] === 'find') {
      const object = this.#objectOf(list[1])
      return host.answer(
        -1,
        object !== undefined && object === this.#objects.records.idOf(name) ? `J"${state.incarnation}"` : CLASS_ANSWER.unknown,
      )
    }
    if (!isLinkRequest(list)) return host.answer(-1, badRequest('this is no request of a gateway'))
    const [kind, id, number, orders] = list
    if (kind === 'send' && number === 1 && !state.links.has(id)) {
      if (state.links.size >= MAX_LINKS) return host.answer(-1, tooMany(`${MAX_LINKS} gateways have sockets at this shard`))
      this.add([id, 0, 0])
    }
    const link = state.links.get(id)
    if (link === undefined) return host.answer(-1, CLASS_ANSWER.unknown)
    link.silentTicks = 0
    if (kind === 'poll') return this.#poll(link, number)
    // A gateway repeats a batch whose answer it has not got.
    if (number > link.lastBatch) for (const order of orders) this.#carryOut(id, link, order)
    link.lastBatch = Math.max(link.lastBatch, number)
    host.answer(-1, CLASS_ANSWER.batchDone)
  }

  add([id, first, lastBatch]: readonly [string, number, number]): void {
    const { state } = this.#store
    state.links.set(id, { number: ++state.lastNumber, ticket: undefined, first, next: first, noticeBytes: 0, lastBatch, silentTicks: 0 })
  }

  setSession(object: number, [session, isOpen]: readonly [string, boolean]): void {
    if (!isCallerId(session)) return
    if (isOpen) this.#store.tree.set(keyOf(TABLE.session, [], session), Buffer.from(String(object)))
    else this.#store.tree.delete(keyOf(TABLE.session, [], session))
  }

  setSlot(object: number, id: unknown, slot: number): void {
    const link = this.#store.state.links.get(String(id))
    if (link !== undefined) this.#store.tree.set(keyOf(TABLE.slot, [link.number, slot]), Buffer.from(String(object)))
  }

  notify([id, notice]: readonly [string, unknown]): void {
    const link = this.#store.state.links.get(id)
    if (link === undefined || link.noticeBytes > MAX_UNCONFIRMED_LENGTH) return
    const bytes = Buffer.from(JSON.stringify(notice))
    this.#store.setBlob(keyOf(TABLE.notice, [link.number, link.next++]), bytes)
    link.noticeBytes += bytes.length
    this.#noticed.add(id)
  }

  /** Answers the polls of the links that have got notices. */
  flush(): void {
    if (this.#noticed.size === 0) return
    for (const id of this.#noticed) {
      const link = this.#store.state.links.get(id)
      if (link !== undefined && link.noticeBytes > MAX_UNCONFIRMED_LENGTH) this.#drop(id, link)
      else if (link !== undefined) this.#answerPoll(link)
    }
    this.#noticed.clear()
  }

  tick(): void {
    for (const [id, link] of this.#store.state.links) {
      if (++link.silentTicks > LINK_SILENT_SWEEPS) this.#drop(id, link)
      else this.#answerPoll(link)
    }
  }

  /** After a revert, their numbers no longer fit those of the gateways. */
  dropAll(): void {
    for (const [id, link] of this.#store.state.links) this.#drop(id, link)
  }

  /** Tells one object that a link is gone. @returns false if there was nothing to do. */
  work(): boolean {
    const { state, tree } = this.#store
    const [dropped] = state.droppedLinks
    if (dropped === undefined) return false
    const [key] = this.#store.keys(keyOf(TABLE.slot, [dropped.number]), 1)
    if (key === undefined) return state.droppedLinks.shift() !== undefined
    const object = Number(String(tree.get(key)))
    this.#held.flushOrders(object)
    const record = this.#objects.byId(object)
    tree.delete(key)
    this.#objects.blame(record)
    if (record !== undefined) this.#objects.run(record, { request: nodeRequest('unlink', dropped.id, dropped.silentTicks), isForced: true })
    return true
  }

  #objectOf(session: unknown): number | undefined {
    const found = isCallerId(session) ? this.#store.tree.get(keyOf(TABLE.session, [], session)) : undefined
    return found && Number(String(found))
  }

  #carryOut(id: string, link: Link, order: SocketOrder): void {
    const { state, tree } = this.#store
    const [kind, slot, first] = order
    const key = keyOf(TABLE.slot, [link.number, slot])
    const record = this.#objects.byId(kind === 'attach' ? this.#objectOf(first) : Number(String(tree.get(key) ?? 0)))
    if (kind === 'detach') tree.delete(key)
    if (record === undefined) return kind === 'attach' ? this.notify([id, ['end', slot, 'the session has ended', false]]) : undefined
    if (kind === 'attach') {
      this.setSlot(record.id, id, slot)
      state.watchBlocks = (state.watchBlocks % WATCH_BLOCKS) + 1
    }
    const whole = [id, state.watchBlocks * WATCH_BLOCK, order] as const
    if (!this.#held.holdOrder(record, whole, kind === 'call' || kind === 'message')) this.send(record.id, whole)
  }

  send(object: number, [id, lastWatch, order]: readonly [string, number, SocketOrder]): void {
    const [kind, slot, first] = order
    const record = this.#objects.byId(object)
    if (record === undefined) return
    const send = (sent: SocketOrder, isForced: boolean): Buffer | Refusal =>
      this.#objects.run(record, { request: nodeRequest('order', id, lastWatch, sent), isForced })
    const result = send(order, kind !== 'call' && kind !== 'message' && kind !== 'follow')
    if (!isRefusal(result)) return
    const failure = ['fail', slot, kind === 'call' ? first : 0] as const
    const explained: SocketOrder = this.#store.laterRules.apply() ? [...failure, result.message, kind === 'call' ? order[5] : []] : failure
    if (isRefusal(send(explained, true))) this.notify([id, ['end', slot, 'its object cannot run', false]])
  }

  #poll(link: Link, from: number): void {
    this.#confirm(link, from)
    this.#answerPoll(link)
    link.ticket = this.#host.hold()
    if (link.next > link.first || link.ticket < 0) this.#answerPoll(link)
  }

  #confirm(link: Link, from: number): void {
    for (; link.first < Math.min(from, link.next); link.first++) {
      const key = keyOf(TABLE.notice, [link.number, link.first])
      link.noticeBytes -= this.#store.getBlob(key)?.length ?? 0
      this.#store.setBlob(key)
    }
  }

  #answerPoll(link: Link): void {
    if (link.ticket === undefined) return
    const texts: string[] = []
    for (let position = link.first, lengthBytes = 0; position < link.next; position++) {
      const bytes = this.#store.getBlob(keyOf(TABLE.notice, [link.number, position])) ?? Buffer.from('null')
      lengthBytes += bytes.length + 1
      if (lengthBytes > MAX_ANSWER_LENGTH && texts.length > 0) break
      texts.push(bytes.toString())
    }
    this.#host.answer(link.ticket, `J[${link.first},[${texts.join()}]]`)
    link.ticket = undefined
  }

  #drop(id: string, link: Link): void {
    const { state } = this.#store
    state.links.delete(id)
    if (link.ticket !== undefined) this.#host.answer(link.ticket, CLASS_ANSWER.unknown)
    this.#confirm(link, link.next)
    state.droppedLinks.push({ id, number: link.number, silentTicks: link.silentTicks })
  }
}
