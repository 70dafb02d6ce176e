import { randomUUID } from 'node:crypto'
import { isArrayBuffer, isUint8Array } from 'node:util/types'
import { codeOf, sleep } from '@dwcp/base'
import type { ProgramCalls, ProgramTarget } from '@dwcp/core'
import { type Clock, isDwcpError } from '@dwcp/interface'
import { readValue, SOCKETS_METHOD, type SocketNotice, type SocketOrder, type SocketRequest, toJson } from '@dwcp/program/internal/wire'
import { ENDED, RESTART, RESUMING } from './protocol.js'
import { frameOf, orderOf, type Socket } from './socket.js'

interface Queued {
  readonly order: SocketOrder
  readonly socket: Socket
  readonly bytes: number
}

/** A request has at most 1 MiB. A batch runs in one slice of the program, so it is kept short too. */
const MAX_BATCH_BYTES = 512 << 10
const MAX_BATCH_ORDERS = 256
const ORDER_BYTES = 64
const RETRY_MS = 100
const UNREACHABLE = 'the program cannot be reached'
/** The close codes after which our client does not come back. Any other may be that of a proxy. */
const GOODBYES: readonly number[] = [1000, 1008, 1009]
/** A client of a former version leaves the goodbye to its browser, so only these codes mean that it may resume. */
const BREAKS: readonly number[] = [1006, RESTART, RESUMING]
const IS_OVER = /^ERR_(CORE_(UNKNOWN_WORKLOAD|WORKLOAD_ENDED|WORKLOAD_LOST|HANDED_OVER|CLOSED|DENIED|OTHER_PROGRAM)|PROGRAM_NO_MEMBER)$/

/**
 * Joins the sockets of this gateway to one shard. It sends what they do in numbered batches, one at a time, and holds one request for what
 * the shard has for them. Both can be repeated, so they outlast moves, upgrades and take-overs.
 */
export class ShardLink {
  readonly #id = randomUUID()
  readonly #stop = new AbortController()
  readonly #sockets = new Map<number, Socket>()
  readonly #readers = new Map<number, Set<Socket>>()
  readonly #queue: Queued[] = []
  readonly #parts
  #lastSlot = 0
  #lastBatch = 0
  #sending: Promise<void> | undefined

  /** @param parts - `target` is any object of the shard. */
  constructor(parts: { readonly programs: ProgramCalls; readonly target: ProgramTarget; readonly clock: Clock; onEnd(): void }) {
    this.#parts = parts
  }

  add(socket: Socket, session: string, saysGoodbye: boolean): void {
    const slot = ++this.#lastSlot
    this.#sockets.set(slot, socket)
    this.#enqueue(socket, ['attach', slot, session], 0)
    socket.webSocket.on('message', (data: Buffer, isBinary) => this.#take(slot, data, isBinary))
    socket.webSocket.on('close', (code) =>
      this.#detach(slot, socket.isPlain || (saysGoodbye ? GOODBYES.includes(code) : !BREAKS.includes(code))),
    )
  }

  /** Closes the sockets so that their clients resume elsewhere, and resolves when the shard knows. */
  async close(): Promise<void> {
    for (const [slot, socket] of this.#sockets) {
      socket.close(RESTART, 'the gateway is closing')
      this.#detach(slot, socket.isPlain)
    }
    await this.#sending
    this.destroy()
  }

  destroy(reason = 'the program no longer knows this socket, as after a revert'): void {
    if (this.#stop.signal.aborted) return
    this.#stop.abort()
    for (const { socket, bytes } of this.#queue.splice(0)) socket.countQueued(-bytes)
    for (const socket of this.#sockets.values()) socket.close(RESTART, reason)
    this.#sockets.clear()
    this.#parts.onEnd()
  }

  #take(slot: number, data: Buffer, isBinary: boolean): void {
    const socket = this.#sockets.get(slot)
    if (socket === undefined) return
    socket.countMessage()
    const text = data.toString(isBinary ? 'base64' : 'utf8')
    if (socket.isPlain) return this.#enqueue(socket, ['message', slot, text, isBinary], Buffer.byteLength(JSON.stringify(text)))
    const order = isBinary ? undefined : orderOf(slot, text)
    if (order === undefined) {
      socket.close(1008, 'this is no message of the protocol')
      this.#detach(slot, true)
    } else if (order[0] === 'unwatch') this.#unwatch(socket, order[1])
    // A number such as 1e15 grows when it is written again.
    else
      this.#enqueue(socket, order, data.length + 16 * (order[0] === 'call' ? order[5].length : order[0] === 'keep' ? order[2].length : 0))
  }

  #detach(slot: number, isFinal: boolean): void {
    const socket = this.#sockets.get(slot)
    if (socket === undefined) return
    this.#sockets.delete(slot)
    for (const watch of socket.watches.splice(0)) this.#unwatch(socket, watch)
    this.#enqueue(socket, ['detach', slot, isFinal], 0)
  }

  #unwatch(socket: Socket, watch: number): void {
    const readers = this.#readers.get(watch)
    if (readers?.delete(socket) && readers.size === 0) this.#readers.delete(watch)
  }

  #enqueue(socket: Socket, order: SocketOrder, textBytes: number): void {
    const bytes = textBytes + ORDER_BYTES
    socket.countQueued(bytes)
    this.#queue.push({ order, socket, bytes })
    this.#sending ??= this.#send().catch(() => this.destroy(UNREACHABLE))
  }

  async #send(): Promise<void> {
    /** How many orders still go one by one, to find that which has stopped the program. */
    let suspects = 0
    /** Whether the program has just been seen to take requests again. */
    let hasRecovered = false
    do {
      // What all sockets have sent in this turn of the loop goes together.
      await new Promise(setImmediate)
      const orders: SocketOrder[] = []
      let total = 0
      for (const { order, bytes } of this.#queue) {
        total += bytes
        if (orders.length > 0 && (suspects > 0 || total > MAX_BATCH_BYTES || orders.length === MAX_BATCH_ORDERS)) break
        orders.push(order)
      }
      const answer = await this.#ask(['send', this.#id, this.#lastBatch + 1, orders])
      const [first] = this.#queue
      if (answer === null || first === undefined) return this.destroy()
      // A program that keeps failing refuses each request with the code of a trap, and no order is to blame for that.
      hasRecovered = answer === 'trapped' && !hasRecovered && (await this.#waitsForRecovery())
      if (hasRecovered) continue
      if (answer === 'trapped') {
        const { order } = first
        if (orders.length > 1) suspects = orders.length
        else if (order[0] === 'fail' || order[0] === 'attach' || order[0] === 'detach')
          await sleep(this.#parts.clock, RETRY_MS, this.#stop.signal)
        else this.#queue[0] = { ...first, order: ['fail', order[1], order[0] === 'call' ? order[2] : 0] }
        continue
      }
      suspects = first.order[0] === 'fail' ? 0 : suspects - 1
      for (const { socket, bytes } of this.#queue.splice(0, orders.length)) socket.countQueued(-bytes)
      if (++this.#lastBatch === 1) this.#poll().catch(() => this.destroy(UNREACHABLE))
    } while (this.#queue.length > 0)
    this.#sending = undefined
  }

  /** Resolves when the program takes requests. @returns false if it has done so at once. */
  async #waitsForRecovery(): Promise<boolean> {
    let hasWaited = false
    // Ends when the program goes on, which it does within a minute, or when this link ends.
    for (; (await this.#ask(['find', ''])) === 'trapped'; hasWaited = true) await sleep(this.#parts.clock, RETRY_MS, this.#stop.signal)
    return hasWaited
  }

  async #poll(): Promise<void> {
    for (let next = 0; this.#sockets.size + this.#queue.length > 0;) {
      const answer = await this.#ask(['poll', this.#id, next])
      if (answer === null) break
      const [first = next, notices = []]: [number?, SocketNotice[]?] = Array.isArray(answer) ? Object(answer) : []
      // The program has gone back to an older state.
      if (first !== next) break
      next += notices.length
      if (notices.length > 0) this.#deliver(notices)
      else await sleep(this.#parts.clock, 1, this.#stop.signal)
    }
    this.destroy()
  }

  /** Asks until it has an answer. That is null if the shard does not know this link, or is gone. */
  async #ask(request: SocketRequest): Promise<unknown> {
    const { programs, target, clock } = this.#parts
    const { signal } = this.#stop
    while (!signal.aborted) {
      try {
        return await programs.call(target, SOCKETS_METHOD, request, { encoding: 'json', signal })
      } catch (error) {
        if (!isDwcpError(error) || IS_OVER.test(error.code)) break
        if (codeOf(error) === 'ERR_WORKLOAD_TRAPPED' && !error.retryable && request[0] !== 'poll') return 'trapped'
        // An upgrade answers a held request with nothing.
        await sleep(clock, error.code === 'ERR_PROGRAM_BAD_ANSWER' ? 1 : RETRY_MS, signal)
      }
    }
    this.destroy(UNREACHABLE)
    return null
  }

  #deliver(notices: readonly SocketNotice[]): void {
    const written: Socket[] = []
    const write = (socket: Socket, frame: Buffer): unknown => socket.add(frame) && written.push(socket)
    for (const notice of notices) {
      if (notice[0] === 'event') {
        let plain: Buffer | undefined
        let typed: Buffer | undefined
        for (const socket of this.#readers.get(notice[1]) ?? [])
          write(socket, socket.isPlain ? (plain ??= plainFrameOf(notice[2])) : (typed ??= frameOf(JSON.stringify(notice))))
        continue
      }
      const socket = this.#sockets.get(notice[1])
      if (socket === undefined) continue
      if (notice[0] === 'end') {
        socket.close(notice[3] ? ENDED : RESTART, notice[2])
        this.#detach(notice[1], false)
        continue
      }
      if (!socket.isPlain) write(socket, frameOf(JSON.stringify(notice.with(1, 0))))
      else if (notice[2] !== '') for (const text of notice[2].split('\n')) write(socket, plainFrameOf(text))
      if (notice[0] !== 'page' || notice[5] === 0) continue
      if (!socket.watches.includes(notice[5])) socket.watches.push(notice[5])
      this.#readers.set(notice[5], (this.#readers.get(notice[5]) ?? new Set<Socket>()).add(socket))
    }
    for (const socket of written) socket.flush()
  }
}

/** A string goes as it is, bytes as a binary frame, and all else as JSON. */
function plainFrameOf(text: string): Buffer {
  if (text.length > 1 && text[0] === 'J' && text[1] !== '"') return frameOf(text.slice(1))
  const event = readValue(text)
  if (isArrayBuffer(event)) return frameOf(new Uint8Array(event))
  try {
    return frameOf(typeof event === 'string' || isUint8Array(event) ? event : toJson(event))
  } catch {
    // JSON cannot hold an event that contains itself.
    return frameOf('null')
  }
}
