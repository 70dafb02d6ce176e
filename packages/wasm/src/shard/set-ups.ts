// An object that was awake had time between two releases for what its constructor began: calls, timers and schedules. One that takes a
// release late gets that time too, before it goes on to the next.
import { nodeRequest, type Objects } from './objects.js'
import type { ObjectRecord } from './records.js'
import { releasesOf } from './released-settings.js'
import type { ShardHost } from './shard-host.js'
import type { ShardStore } from './shard-store.js'
import type { Versions } from './versions.js'

interface SetUpsParts {
  readonly store: ShardStore
  readonly versions: Versions
  readonly objects: Objects
}

/** So long an upgrade waits for the work under way of an object, as for that of a shared heap. No call is held back for longer. */
export const GRACE_MS = 10_000
/** A timer that is due later is not waited for, and an effect that begins later is taken for that of a loop. */
const SET_UP_MS = GRACE_MS / 2

/** Says which objects are still busy with what the constructor of their version has begun. By the rules of 3.4.0, none is. */
export class SetUps {
  readonly #host: ShardHost
  readonly #parts: SetUpsParts

  constructor(host: ShardHost, parts: SetUpsParts) {
    this.#host = host
    this.#parts = parts
  }

  get areAwaited(): boolean {
    return releasesOf(this.#parts.store.state) !== undefined
  }

  /** Call this when an object has got a new heap. */
  begin(record: ObjectRecord): void {
    const nowMs = this.#host.now()
    const hasWork = this.areAwaited && (record.isBusy || record.wakeMs <= nowMs + SET_UP_MS)
    this.#parts.objects.records.setSetUp(record, hasWork ? nowMs : undefined)
  }

  /** When the set-up of an object has begun, if it has one and is behind. */
  sinceMs(record: ObjectRecord): number | undefined {
    const { objects, store } = this.#parts
    return this.areAwaited && record.offered < store.state.version ? objects.records.setUpOf(record) : undefined
  }

  /** The effects that began before this time must end before the object leaves its version. */
  lastEffectMs(record: ObjectRecord): number {
    return Math.max(this.#parts.store.state.upgradedMs, (this.sinceMs(record) ?? Number.NEGATIVE_INFINITY) + SET_UP_MS)
  }

  /** @returns how long the object keeps its version at most, or undefined if it has nothing to finish. */
  untilMs(record: ObjectRecord): number | undefined {
    const { objects, store, versions } = this.#parts
    const releases = releasesOf(store.state)
    if (releases === undefined || record.base === 0 || record.offered === store.state.version || versions.hasFailed(record))
      return undefined
    const nowMs = this.#host.now()
    const endMs = releases.get(record.offered + 1)
    if (endMs !== undefined && record.wakeMs <= Math.min(endMs, nowMs)) return nowMs + GRACE_MS
    const sinceMs = this.sinceMs(record)
    if (sinceMs === undefined || nowMs < sinceMs || nowMs >= sinceMs + GRACE_MS) return undefined
    const lastedMs = (endMs ?? nowMs) - (releases.get(record.offered) ?? 0)
    const methods = record.isBusy ? objects.ask(record, nodeRequest('atWork', Number.MAX_SAFE_INTEGER)) : []
    const isAtWork = Array.isArray(methods) && methods.length > 0
    const isSoon = record.wakeMs > sinceMs && record.wakeMs <= sinceMs + Math.min(lastedMs, SET_UP_MS)
    // A build of 3.4.0 does not know the question.
    const waits = isAtWork || (isSoon && objects.ask(record, nodeRequest('setsUp')) !== false)
    return waits ? sinceMs + GRACE_MS : undefined
  }

  /**
   * An object that took its version late has set some timers late, which were due before the next release for those that were awake. Call
   * this when it has no other work, so that no deadline overtakes its effect. @returns whether one of them is now due.
   */
  hastenTimer(record: ObjectRecord): boolean {
    const { objects, store, versions } = this.#parts
    const [startMs, endMs] = [record.offered, record.offered + 1].map((version) => releasesOf(store.state)?.get(version))
    if (startMs === undefined || endMs === undefined || !Number.isFinite(record.wakeMs)) return false
    if (this.sinceMs(record) === undefined || versions.hasFailed(record)) return false
    const nowMs = this.#host.now()
    if (objects.ask(record, nodeRequest('hasten', endMs - startMs, Math.min(endMs, nowMs))) !== true) return false
    objects.records.setSetUp(record, nowMs)
    return true
  }

  /** The time at which an object would have taken a version if it had been awake. It is undefined if the object has run since. */
  releasedMsFor(record: ObjectRecord, version: number): number | undefined {
    const { objects, store } = this.#parts
    const hasSlept = !record.isBusy && (objects.awake.get(record.id) === undefined || this.sinceMs(record) !== undefined)
    const releasedMs = hasSlept ? releasesOf(store.state)?.get(version) : undefined
    return releasedMs !== undefined && releasedMs < this.#host.now() ? releasedMs : undefined
  }
}
