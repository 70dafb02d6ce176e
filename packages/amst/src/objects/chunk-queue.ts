import type { TrafficClass } from '@dwcp/interface'
import type { Frame } from '../protocol/frame.js'
import type { Stream } from '../streams/stream.js'
import type { Outgoing } from './outgoing-object.js'

/** The outgoing objects of a session by their class. Those of one class take turns, a chunk at a time. */
export class ChunkQueue {
  readonly #turns = new Map<TrafficClass, Outgoing[]>()

  get isEmpty(): boolean {
    return this.#turns.size === 0
  }

  /** Bytes that are not yet acknowledged, for each class that has objects. */
  get backlogBytes(): ReadonlyMap<TrafficClass, number> {
    return new Map([...this.#turns].map(([name, turn]) => [name, turn.reduce((sum, object) => sum + object.backlogBytes, 0)]))
  }

  add(object: Outgoing, className: TrafficClass): void {
    this.#turns.set(className, [...(this.#turns.get(className) ?? []), object])
  }

  remove(object: Outgoing): void {
    for (const [name, turn] of this.#turns) {
      const others = turn.filter((other) => other !== object)
      if (others.length > 0) this.#turns.set(name, others)
      else this.#turns.delete(name)
    }
  }

  /** Whether the class has a chunk that is ready to be sent. */
  isWaiting(className: TrafficClass): boolean {
    return this.#turns.get(className)?.some(({ window }) => window.isReady) ?? false
  }

  next(className: TrafficClass, stream: Stream): Frame | undefined {
    const turn = this.#turns.get(className) ?? []
    for (let tries = turn.length; tries > 0; tries -= 1) {
      const object = turn.shift()
      if (!object) return undefined
      turn.push(object)
      const chunk = object.window.take(stream)
      if (chunk) return chunk
    }
    return undefined
  }

  /** Sends again what a dead stream carried. */
  requeue(stream: Stream): void {
    // A copy, because the turns change as soon as an object has something to send.
    for (const object of [...this.#turns.values()].flat()) object.requeue(stream)
  }
}
