import { Notifier } from '@dwcp/base'
import type { MessageTransport, Principal } from '@dwcp/interface'
import type { SeededRandom } from '@dwcp/sim'
import type { Timeline } from './timeline.ts'

type Stream = { readonly stream: AsyncIterable<Uint8Array> }

interface Port {
  readonly messages: Map<string, (from: Principal, bytes: Uint8Array) => void>
  readonly objects: Map<string, (from: Principal, object: Stream) => Promise<void>>
  readonly events: { readonly kind: 'up' | 'down'; readonly peer: Principal }[]
  readonly changed: Notifier
}

/** Changes what a member sends. Undefined drops it. */
export type Tampering = (from: string, to: string, channel: string, bytes: Uint8Array) => Uint8Array | undefined

const principalOf = (nodeId: string): Principal => ({ nodeId, domain: 'trusted' }) as Principal

/** Delays, reorders, doubles and loses messages, and cuts links in one direction. */
export class Network {
  readonly #timeline: Timeline
  readonly #random: SeededRandom
  readonly #ports = new Map<string, Port>()
  readonly #cutUntilMs = new Map<string, number>()
  #lossyUntilMs = 0
  tamper: Tampering = (_from, _to, _channel, bytes) => bytes

  constructor(timeline: Timeline, random: SeededRandom) {
    this.#timeline = timeline
    this.#random = random
  }

  /** Cuts one or two members off from the others. Sometimes they can still send. */
  part(members: readonly string[], forMs: number): void {
    const random = this.#random
    const side = new Set([random.pick(members), random.chance(0.3) && random.pick(members)])
    const isOneWay = random.chance(0.3)
    for (const from of members)
      for (const to of members)
        if (side.has(from) !== side.has(to) && !(isOneWay && side.has(from))) this.#cutUntilMs.set(from + to, this.#timeline.nowMs + forMs)
  }

  beLossy(forMs: number): void {
    this.#lossyUntilMs = this.#timeline.nowMs + forMs
  }

  detach(id: string): void {
    this.#ports.delete(id)
    for (const port of this.#ports.values()) tell(port, 'down', id)
  }

  attach(self: string): MessageTransport {
    const port: Port = { messages: new Map(), objects: new Map(), events: [], changed: new Notifier() }
    for (const [id, other] of this.#ports) {
      tell(other, 'up', self)
      tell(port, 'up', id)
    }
    this.#ports.set(self, port)
    const isAttached = (): boolean => this.#ports.get(self) === port
    const listen =
      <Receiver>(receivers: Map<string, Receiver>) =>
      (channel: string, on: Receiver): Disposable => {
        receivers.set(channel, on)
        return { [Symbol.dispose]: () => void receivers.delete(channel) }
      }
    return {
      self,
      maxMessageBytes: 1_048_576,
      receive: listen(port.messages),
      receiveObject: listen(port.objects),
      send: (to: string, channel: string, bytes: Uint8Array) => {
        const sent = isAttached() && this.tamper(self, to, channel, bytes)
        if (sent) this.send(self, to, channel, sent)
      },
      sendObject: (to: string, channel: string, object: Stream) => this.#sendObject(self, to, channel, object, isAttached),
      async *peers({ signal }: { readonly signal: AbortSignal }) {
        for (let at = 0; !signal.aborted;) {
          if (at < port.events.length) yield port.events[at++]
          else await port.changed.wait()
        }
      },
    } as unknown as MessageTransport
  }

  send(from: string, to: string, channel: string, bytes: Uint8Array): void {
    this.carry(from, to, () => this.#ports.get(to)?.messages.get(channel)?.(principalOf(from), bytes))
  }

  carry(from: string, to: string, deliver: () => void): void {
    if (this.#isCut(from, to)) return
    if (this.#timeline.nowMs >= this.#lossyUntilMs) return this.#timeline.after(1 + this.#random.below(2), deliver)
    for (let copies = this.#random.below(3); copies > 0; copies -= 1) this.#timeline.after(1 + this.#random.below(40), deliver)
  }

  async #sendObject(from: string, to: string, channel: string, object: Stream, isAttached: () => boolean): Promise<void> {
    const pass = async (): Promise<void> => {
      await this.#timeline.wait(1)
      if (!isAttached() || this.#isCut(from, to)) throw new Error('the link is down')
    }
    const { tamper } = this
    async function* stream(): AsyncGenerator<Uint8Array> {
      for await (const piece of object.stream) {
        await pass()
        yield tamper(from, to, channel, piece) ?? new Uint8Array(0)
      }
    }
    await pass()
    const port = this.#ports.get(to)
    const receive = port?.objects.get(channel)
    if (!port || !receive) throw new Error('nobody takes the object')
    const broken = async (): Promise<never> => {
      while (this.#ports.get(to) === port && !isDone) await this.#timeline.wait(50)
      throw new Error('the receiver has ended')
    }
    let isDone = false
    await Promise.race([receive(principalOf(from), { ...object, stream: stream() }), broken()]).finally(() => (isDone = true))
  }

  #isCut(from: string, to: string): boolean {
    return this.#timeline.nowMs < (this.#cutUntilMs.get(from + to) ?? 0)
  }
}

function tell(port: Port, kind: 'up' | 'down', id: string): void {
  port.events.push({ kind, peer: principalOf(id) })
  port.changed.notify()
}
