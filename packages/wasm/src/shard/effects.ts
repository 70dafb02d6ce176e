import { EFFECT_NUMBERS_BYTES, MAX_EFFECTS_BYTES, nodeRequestHead, noEffectsAnswer } from '@dwcp/interface/internal'
import { isRefusal, type Objects } from './objects.js'
import { badRequest, type ShardHost } from './shard-host.js'
import { hasPrefix, keyOf, numberIn, type ShardStore, TABLE } from './shard-store.js'

/** The head of a stored effect names the object that waits for it, that object's number for it, its lane or 0, and its fields. */
type Head = readonly [object: number, ownId: number, lane: number, fields: object]

/**
 * The effects of all objects of a shard, until their results have come. They are numbered here, under one incarnation, so no key is used
 * twice, not even after `forget()`. Giving them to the node wakes nobody.
 */
export class Effects {
  readonly #host: ShardHost
  readonly #store: ShardStore
  readonly #objects: Objects

  constructor(host: ShardHost, store: ShardStore, objects: Objects) {
    this.#host = host
    this.#store = store
    this.#objects = objects
  }

  add(object: number, [ownId, needsLane, fields]: readonly [number, boolean, object], body: Uint8Array): void {
    const { state, tree } = this.#store
    const [free] = needsLane ? this.#store.keys(keyOf(TABLE.freeLane, []), 1) : []
    if (free !== undefined) tree.delete(free)
    this.#put(++state.lastEffect, [object, ownId, free === undefined ? (needsLane ? ++state.lastLane : 0) : numberIn(free), fields], body)
  }

  /** Adds an effect that a shared heap has begun. It keeps its key, and nobody waits for it. */
  addBegun([id, lane, fields]: readonly [number, number, object], body: Uint8Array): void {
    const { state } = this.#store
    state.lastLane = Math.max(state.lastLane, lane)
    this.#put(id, [0, 0, lane, fields], body)
  }

  /** Holds the node's request for the effects after this one. */
  poll(after: number): void {
    const { state } = this.#store
    const ticket = this.#host.hold()
    if (ticket < 0) return this.#host.answer(ticket, badRequest('too many requests of the node wait'))
    if (state.poll !== undefined) this.#host.answer(state.poll.ticket, noEffectsAnswer(state.incarnation))
    state.poll = { ticket, after: state.isPollRewound ? 0 : after }
    state.isPollRewound = false
  }

  /** Gives the node the effects that it has asked for, if there are any. */
  flush(): void {
    const { state } = this.#store
    if (state.poll === undefined || state.openEffects === 0 || state.lastEffect <= state.poll.after) return
    const heads = new Array<unknown>()
    const bodies = new Array<Buffer>()
    const prefix = keyOf(TABLE.effect, [])
    let lengthBytes = 0
    let lastId = 0
    this.#store.tree.scan(keyOf(TABLE.effect, [state.poll.after + 1]), (key) => {
      if (!hasPrefix(key, prefix)) return false
      if (numberIn(key) === lastId) return true
      lastId = numberIn(key)
      const [[, , lane, fields], body] = this.#read(lastId) ?? [[0, 0, 0, {}], Buffer.alloc(0)]
      lengthBytes += Buffer.byteLength(JSON.stringify(fields)) + EFFECT_NUMBERS_BYTES + body.length
      if (lengthBytes > MAX_EFFECTS_BYTES && heads.length > 0) return false
      heads.push([lastId, body.length, lane > 0 ? { lane, ...fields } : fields])
      return bodies.push(body) > 0
    })
    if (heads.length === 0) return
    this.#host.answer(state.poll.ticket, Buffer.concat([Buffer.from(`X${JSON.stringify([state.incarnation, heads])}\0`), ...bodies]))
    state.poll = undefined
  }

  /** Wakes the object of an effect with its first result, and ignores those of repetitions. */
  settle(id: number, result: Uint8Array): void {
    const [head] = this.#read(id) ?? []
    if (head === undefined) return
    const [object, ownId, lane] = head
    this.#store.setBlob(keyOf(TABLE.effect, [id]))
    this.#store.state.openEffects--
    if (lane > 0) this.#store.mark(keyOf(TABLE.freeLane, [lane]))
    const record = this.#objects.byId(object)
    if (record === undefined) return
    const request = Buffer.concat([Buffer.from(`${nodeRequestHead('result', ownId)}\0`), result])
    const outcome = this.#objects.run(record, { request, isOwed: true })
    if (isRefusal(outcome)) this.#objects.giveUp(record, JSON.stringify({ effect: ownId, message: outcome.message, stack: outcome.stack }))
  }

  #put(id: number, head: Head, body: Uint8Array): void {
    this.#store.setBlob(keyOf(TABLE.effect, [id]), Buffer.concat([Buffer.from(`${JSON.stringify(head)}\0`), body]))
    this.#store.state.openEffects++
  }

  #read(id: number): readonly [Head, Buffer] | undefined {
    const bytes = this.#store.getBlob(keyOf(TABLE.effect, [id]))
    const zero = bytes?.indexOf(0) ?? 0
    return bytes && [JSON.parse(bytes.toString('utf8', 0, zero)), bytes.subarray(zero + 1)]
  }
}
