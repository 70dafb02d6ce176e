// The messages by which nodes exchange frames (docs/internals/wire/frames.md).
import { isUint8Array } from 'node:util/types'
import { decodeBounded, type GuestNetworkSite, type NodeId, type Principal, type WorkloadId } from '@dwcp/interface/internal'
import { decode, encode } from '@msgpack/msgpack'
import * as v from 'valibot'
import type { AskedNames } from './allowed-calls.js'
import { FrameLink, type Label } from './frame-link.js'
import { splitFrames } from './packets.js'

/** The connections that a guest has opened, each by the key of its flow, with the node through which it passes. */
export type Exits = readonly (readonly [string, NodeId])[]

export interface FrameReceiver {
  onFrames(label: Label, frames: readonly Buffer[]): void
  onExits(workload: WorkloadId, exits: Exits, names: AskedNames): void
}

const CHANNEL = 'machines.frames'
const Name = v.pipe(v.string(), v.maxLength(1024))
const Message = v.union([
  v.object({
    number: v.number(),
    label: v.optional(
      v.object({ kind: v.picklist(['in', 'on', 'pass', 'out']), workload: Name, origin: Name, epoch: v.optional(v.number()) }),
    ),
    frames: v.optional(v.custom<Uint8Array>(isUint8Array)),
  }),
  v.object({ acknowledged: v.number() }),
  v.object({ workload: Name, exits: v.array(v.tuple([Name, Name])), names: v.optional(v.array(v.tuple([v.number(), Name]))) }),
])

/** Sends frames to other nodes, and receives theirs. */
export class FrameExchange implements Disposable {
  readonly #site: GuestNetworkSite
  readonly #receiver: FrameReceiver
  readonly #links = new Map<NodeId, FrameLink>()
  readonly #toAcknowledge = new Map<NodeId, number>()
  readonly #receiving: Disposable
  #isClosed = false

  constructor(site: GuestNetworkSite, receiver: FrameReceiver) {
    this.#site = site
    this.#receiver = receiver
    this.#receiving = site.transport.receive(CHANNEL, (from, payload) => this.#receive(from, payload))
  }

  /** Whether all frames that were sent are acknowledged. */
  get isIdle(): boolean {
    return this.#links.values().every((link) => link.isIdle)
  }

  send(to: NodeId, label: Label, frames: readonly Buffer[]): void {
    const link = this.#links.get(to) ?? new FrameLink((message) => this.#post(to, message), this.#site.clock)
    this.#links.set(to, link)
    link.push(label, frames)
  }

  sendExits(to: NodeId, workload: WorkloadId, exits: Exits, names: AskedNames): void {
    if (exits.length + names.length > 0) this.#post(to, { workload, exits, names })
  }

  tick(nowMs: number): void {
    for (const link of this.#links.values()) link.tick(nowMs)
  }

  /** Drops what waits for the nodes that are no longer in the fleet. */
  keepOnly(isMember: (node: NodeId) => boolean): void {
    for (const node of this.#links.keys()) if (!isMember(node)) this.#links.delete(node)
  }

  [Symbol.dispose](): void {
    this.#isClosed = true
    this.#receiving[Symbol.dispose]()
  }

  #post(
    to: NodeId,
    message: v.InferOutput<typeof Message> | { readonly workload: WorkloadId; readonly exits: Exits; readonly names: AskedNames },
  ): void {
    if (!this.#isClosed) this.#site.transport.send(to, CHANNEL, encode(message, { ignoreUndefined: true }))
  }

  #receive(from: Principal, payload: Uint8Array): void {
    const parsed = this.#site.admits(from) ? v.safeParse(Message, decodeBounded(payload, decode)) : undefined
    if (!parsed?.success) return
    const message = parsed.output
    if ('acknowledged' in message) return this.#links.get(from.nodeId)?.acknowledge(message.acknowledged)
    if ('exits' in message) return this.#receiver.onExits(message.workload, message.exits, message.names ?? [])
    const { frames, label, number } = message
    if (this.#toAcknowledge.size === 0) setImmediate(() => this.#acknowledge())
    this.#toAcknowledge.set(from.nodeId, number)
    if (label && frames) this.#receiver.onFrames(label, splitFrames(Buffer.from(frames.buffer, frames.byteOffset, frames.length)).frames)
  }

  #acknowledge(): void {
    for (const [node, acknowledged] of this.#toAcknowledge) this.#post(node, { acknowledged })
    this.#toAcknowledge.clear()
  }
}
