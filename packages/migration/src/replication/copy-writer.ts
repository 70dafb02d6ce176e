import { randomInt } from 'node:crypto'
import { invariant, messageOf, untilAborted } from '@dwcp/base'
import { protocolError } from '@dwcp/base/moves'
import type { NodeId } from '@dwcp/interface'
import type { ReplicatorContext } from './context.js'
import { CopyLanes, lanesOf } from './copy-lanes.js'
import { type Body, isHeartbeat, type LinkId, type Message, post } from './messages.js'

export type Write = Extract<Message, { readonly kind: 'append' | 'checkpoint' }>

interface WriterOptions extends Pick<ReplicatorContext, 'heartbeats' | 'store' | 'transport'> {
  /** Whether this node follows the owner of that epoch, and is not about to replace it or to delete its copy. */
  readonly follows: (epoch: number) => boolean
}

const MAX_EARLY_APPENDS = 16

/** The replica's end of one link. It writes what the owner sends to this node's disk, and acknowledges nothing once it is closed. */
export class CopyWriter {
  readonly id: LinkId
  /** Whether the owner counts on a copy here, since this link has described one or has stored a checkpoint. */
  hasCopy = false
  readonly #options: WriterOptions
  readonly #owner: NodeId
  readonly #token = randomInt(1, 2 ** 48)
  readonly #closing = new AbortController()
  readonly #lanes: CopyLanes
  readonly #opening: Promise<void>
  /** The number of the last write of each kind. Since an append replaces the end of the log, a late one would delete records. */
  readonly #sequences = { append: 0, checkpoint: 0 }
  readonly #writing = new Map<Write['kind'], Promise<void>>()
  readonly #early: Write[] = []
  #opened: Body | undefined

  /** @param earlier - Resolves when no earlier link can change the disk any more. */
  constructor(options: WriterOptions, owner: NodeId, id: LinkId, earlier: Promise<void> | undefined) {
    this.id = id
    this.#options = options
    this.#owner = owner
    this.#lanes = new CopyLanes(options.transport, owner, lanesOf(this.#token))
    this.#opening = this.#open(earlier).catch((error: unknown) => void this.close(messageOf(error)))
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted
  }

  receive(message: Message, isDraining: boolean, isProven: boolean): void {
    const isOpen = message.kind === 'open'
    if (!this.isClosed && (isHeartbeat(message) || (isOpen && (isProven || isDraining))))
      this.#options.heartbeats.send(this.#owner, this.id, isDraining ? 'draining' : 'alive')
    if (isOpen && this.#opened !== undefined) this.#reply(this.#opened)
    else if (message.kind === 'append' && message.token === this.#token) this.#append(message)
  }

  /** The owner of a machine sends further appends before the last one is synced. They wait here until that is done. */
  #append(message: Write): void {
    const { sequence } = message
    if (this.#writing.has('append')) {
      const isNew = sequence > (this.#early.at(-1)?.sequence ?? this.#sequences.append)
      if (isNew && this.#early.length < MAX_EARLY_APPENDS) this.#early.push(message)
      return
    }
    const acknowledge = (): void => this.#reply({ kind: 'synced', sequence })
    const goOn = (): void => {
      acknowledge()
      const next = this.#early.shift()
      if (next !== undefined) this.#append(next)
    }
    if (sequence === this.#sequences.append) acknowledge()
    else if (sequence > this.#sequences.append) this.write(message).then(goOn, () => undefined)
  }

  /** Resolves when the write is synced and may be acknowledged. @param bytes - Those of a checkpoint. */
  async write(message: Write, bytes?: AsyncIterable<Uint8Array>): Promise<void> {
    const { signal } = this.#closing
    const { kind, sequence, token } = message
    // The owner learns from the lanes that its checkpoint has failed, and may repeat it before this node has cleared up.
    if (kind === 'checkpoint' && token === this.#token && this.#lanes.isUsed) await Promise.allSettled([this.#writing.get(kind)])
    signal.throwIfAborted()
    if (token !== this.#token || sequence <= this.#sequences[kind] || this.#writing.has(kind))
      throw protocolError('a write is out of order')
    this.#sequences[kind] = sequence
    try {
      const disk = this.#options.store.disk(this.id.workload)
      const written =
        message.kind === 'append'
          ? disk.append(message.records)
          : bytes && disk.checkpoint(untilAborted(bytes, signal), signal, this.#lanes.receive)
      if (written === undefined) throw protocolError('a checkpoint has no bytes')
      this.#writing.set(kind, written)
      await written
      this.hasCopy = true
    } catch (error) {
      // The owner repeats a refused checkpoint as a whole one, over the same link.
      if (kind === 'append') void this.close(messageOf(error))
      throw error
    } finally {
      this.#writing.delete(kind)
      if (kind === 'checkpoint') this.#lanes.release()
    }
    signal.throwIfAborted()
    this.#requireFollowing()
  }

  /** Stops acknowledging at once, and resolves when the disk no longer changes. @param reason - If there is one, the owner is told. */
  async close(reason?: string): Promise<void> {
    if (reason !== undefined) this.#reply({ kind: 'closed', reason })
    this.#closing.abort(protocolError('the link to this replica is closed'))
    this.#lanes[Symbol.dispose]()
    await Promise.allSettled([this.#opening, ...this.#writing.values()])
  }

  async #open(earlier: Promise<void> | undefined): Promise<void> {
    await earlier
    const stored = await this.#options.store.find(this.id.workload)
    this.hasCopy = stored?.content !== undefined
    this.#opened = { kind: 'opened', token: this.#token, content: stored?.content }
    this.#reply(this.#opened)
  }

  #reply(body: Body): void {
    if (this.#closing.signal.aborted) return
    if (body.kind === 'synced') this.#requireFollowing()
    post(this.#options.transport, this.#owner, this.id, body)
  }

  /** This is what fences a previous owner: its answers wait for an acknowledgement that never comes. */
  #requireFollowing(): void {
    invariant(this.#options.follows(this.id.epoch), 'a keeper acknowledges writes only to the owner that it follows')
  }
}
