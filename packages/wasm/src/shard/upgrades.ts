import type { UpgradeReport, UpgradeWork } from '@dwcp/interface'
import { type Carried, Carrier, type CarrierParts, NOT_KEPT, nameOf, reportOf } from './carrier.js'
import type { HeldCalls } from './held-calls.js'
import { nodeRequest } from './objects.js'
import { type ObjectRecord, PRESENCE } from './records.js'
import { releasesOf, settingsIn, withdrawnSince } from './released-settings.js'
import { GRACE_MS, type SetUps } from './set-ups.js'
import type { ShardHost } from './shard-host.js'
import { keyOf, TABLE, textIn } from './shard-store.js'
import type { Successor } from './stops.js'
import { rehearse, type TrialLimits } from './upgrade-trial.js'
import { type Code, groundOf } from './versions.js'

interface UpgradesParts extends CarrierParts {
  readonly held: HeldCalls
  readonly setUps: SetUps
  /** Is called when an object has got another heap. */
  onCarried(id: number): void
}

/** A build that is to become the present one, and the env that it gets. */
interface NextCode {
  readonly code: Code
  readonly env: string | undefined
}

/** After the sweep has carried an object, it rests this many times as long, so that the shard has most of its time for calls. */
const REST_RATIO = 3
const MIN_REST_MS = 15
const MAX_REST_MS = 5000
/** How many objects that need nothing the sweep passes at a time. */
const SWEEP_BATCH = 256
const FULL = 'its shard has no room for that; delete objects or give the workload more memory, and upgrade again'
const SECRET_IS_GONE = 'a release that it has missed lacks a deleted secret'

/** Carries each object by itself to the present build: at its next turn with nothing under way, or when the sweep comes to it. */
export class Upgrades {
  readonly #host: ShardHost
  readonly #parts: UpgradesParts
  readonly #carrier: Carrier

  constructor(host: ShardHost, parts: UpgradesParts) {
    this.#host = host
    this.#parts = parts
    this.#carrier = new Carrier(host, parts)
  }

  /** Offers an object the versions that it has not seen, in their order. */
  catchUp(record: ObjectRecord): void {
    const { held, setUps, store, versions, objects } = this.#parts
    // The versions for which the shard had no room or no secret were not the object's fault, so it is offered them again.
    if (record.offered < store.state.version && this.#isBlameless(objects.records.whyNotUpgraded(record))) {
      this.#offer(record, versions.versionOf(record.base))
      objects.touch(record)
    }
    // A new constructor may begin an effect, and then the next version has to wait.
    while (record.offered < store.state.version && record.presence === PRESENCE.kept && this.#mayLeave(record)) {
      if (setUps.hastenTimer(record)) break
      this.#host.note(`{"object":${record.id},"upgrade":true}`)
      const version = versions.nextFor(record)
      const releasedMs = setUps.releasedMsFor(record, version)
      objects.awake.save(record)
      const gap = versions.isOrdered && !versions.isWelcome(record) ? versions.gapBefore(record) : undefined
      const carried = gap ?? versions.whyNotTo(record, version) ?? this.#carrier.carryLate(record, version, releasedMs)
      if (typeof carried === 'string') this.giveUp(record, this.#withSecrets(version, carried))
      else this.#adopt(record, version, carried)
    }
    held.review(record)
  }

  /** Lets an object keep its code in the place of the next version. It takes no later one either, unless that names its build. */
  giveUp(record: ObjectRecord, reason: string): void {
    const { objects, store, versions } = this.#parts
    const { converts, version } = store.state
    const failed = versions.nextFor(record)
    const isBlameless = this.#isBlameless(reason)
    const mayLeaveOut = versions.isOptional(failed) && !isBlameless
    if (isBlameless) store.state.hasLackedRoom = true
    const goesOn = failed < version && (!versions.isOrdered || versions.isWelcome(record) || mayLeaveOut)
    if (!goesOn || !versions.isOrdered) {
      const isStop = versions.isOrdered && reason !== FULL && (converts || failed < version || versions.gapBefore(record) !== undefined)
      const listed = isStop ? versions.withWayOut(record, reason) : reason.split('\n')[0]
      objects.logError(record, `the upgrade could not carry ${nameOf(record)}, which keeps its former code: ${reason}`)
      objects.records.setNotUpgraded(record, listed)
    } else objects.logError(record, `${nameOf(record)} leaves out a version to which it cannot be carried: ${reason}`, 'warn')
    this.#offer(record, goesOn ? failed : version)
    objects.touch(record)
  }

  /** Begins to carry the objects to the present build, or to another one, which becomes the present one. */
  begin(next?: NextCode): void {
    const { versions } = this.#parts
    const { state } = this.#parts.store
    const { converts, interruptible, upgradesFrom = [] } = this.#carrier.rulesOf(next?.code ?? versions.current)
    if (next) versions.upgrade(next.code, this.#successorOf(next, converts), upgradesFrom)
    Object.assign(state, { converts, interruptible, upgradedMs: this.#host.now() })
    releasesOf(state)?.set(state.version, state.upgradedMs)
    // If each upgrade began with the first object, frequent ones would never reach the last.
    state.sweep = { after: state.sweep?.after ?? 0, last: state.lastNumber, atMs: 0, ...(state.sweep && { againAfter: 0 }) }
  }

  /** Offers the present build once more to the objects that could not be carried. The others keep their heaps. */
  retry(): void {
    const { objects, store } = this.#parts
    for (const key of store.keys(keyOf(TABLE.notUpgraded, []), store.state.notUpgraded)) {
      const record = objects.named(textIn(key))
      if (record === undefined || record.offered < store.state.version) continue
      this.#offer(record, store.state.version - 1)
      objects.touch(record)
    }
    this.begin()
  }

  /** Carries the next object that is behind. It comes back to the busy ones when they have had their time. */
  sweep(): void {
    const { objects, store } = this.#parts
    const { sweep, upgradedMs, version } = store.state
    // The clock stands still in a slice, so only a later one can tell how long the last object took.
    if (sweep?.carriedMs !== undefined) {
      const restMs = Math.min(Math.max(MIN_REST_MS, REST_RATIO * (this.#host.now() - sweep.carriedMs)), MAX_REST_MS)
      return void Object.assign(sweep, { atMs: this.#host.now() + restMs, carriedMs: undefined })
    }
    for (let left = SWEEP_BATCH; sweep !== undefined && left > 0; left--) {
      const record = objects.byId(objects.records.idAfter(sweep.after))
      if (record === undefined || record.id > sweep.last) {
        const { againAfter: after, last } = sweep
        return void (store.state.sweep = after === undefined ? undefined : { after, last, atMs: upgradedMs + GRACE_MS })
      }
      sweep.after = record.id
      if (record.offered === version || record.presence !== PRESENCE.kept) continue
      Object.assign(sweep, { atMs: this.#host.now() + 1, carriedMs: this.#host.now() })
      this.catchUp(record)
      if (record.offered < version && this.#host.now() < upgradedMs + GRACE_MS) sweep.againAfter ??= record.id - 1
      return objects.settle(record)
    }
  }

  /** Tries a build on copies of some objects. All objects must be saved. @throws Error if the upgrade must not go ahead. */
  rehearse(next: NextCode, limits: TrialLimits): UpgradeReport {
    const { code, env } = next
    const { converts, upgradesFrom = [] } = this.#carrier.rulesOf(code)
    const route = this.#parts.versions.routeTo(this.#successorOf(next, converts))
    const target = { code, ground: groundOf(code), env, keepsVariables: true }
    return rehearse({ ...this.#parts, carrier: this.#carrier, target, route, upgradesFrom }, limits)
  }

  /** Whether an object that was awake would not have failed for this reason. */
  #isBlameless(reason = ''): boolean {
    const isOfShard = reason === FULL || reason.startsWith(NOT_KEPT) || reason.startsWith(SECRET_IS_GONE)
    return this.#parts.versions.route.steps !== undefined && isOfShard
  }

  #withSecrets(version: number, reason: string): string {
    const { store, versions } = this.#parts
    const names = versions.has(version) && versions.code(version).importsEnv ? withdrawnSince(store.state, version) : []
    return names.length === 0 ? reason : `${SECRET_IS_GONE}; set ${names.join(', ')} again, and upgrade again: ${reason}`
  }

  #successorOf({ code, env }: NextCode, converts: boolean): Successor {
    const { releasedSettings, version } = this.#parts.store.state
    const hasSameSettings = !code.importsEnv || releasedSettings?.get(version) === settingsIn(env)
    return { module: code.module, converts, hasSameSettings }
  }

  /**
   * Lets a heap without an object check a change of `env`, so that the rules for that have one place.
   *
   * @returns its answer, and the env afterwards.
   */
  changeEnv(code: Code, change: unknown): { readonly answer: Buffer; readonly env: string | undefined } {
    const replies = this.#carrier.askNew(code, nodeRequest('changeEnv', change ?? null))
    const stored = replies.length > 1 ? replies[0]?.toString().slice('!["env",'.length, -1) : undefined
    const env = stored === undefined || stored === 'null' ? this.#parts.store.state.env : stored
    return { answer: replies.at(-1) ?? Buffer.alloc(0), env }
  }

  /** Whether an object has nothing under way, or has had its time and only work that may be ended. */
  #mayLeave(record: ObjectRecord): boolean {
    const { objects, setUps, store } = this.#parts
    const { interruptible, upgradedMs } = store.state
    if (setUps.untilMs(record) !== undefined) return false
    if (!record.isBusy || this.#host.now() < upgradedMs + GRACE_MS) return !record.isBusy
    const methods = objects.ask(record, nodeRequest('atWork', setUps.lastEffectMs(record) - this.#host.lead()))
    const lasting = Array.isArray(methods) ? methods.filter((method) => !interruptible.includes(method)).join(', ') : 'its work'
    if (lasting === '') return true
    objects.records.setNotUpgraded(record, `it waits for ${lasting} to end; to end that, upgrade with it in static interruptible`)
    return false
  }

  #adopt(record: ObjectRecord, version: number, carried: Carried): void {
    const { objects, store, versions } = this.#parts
    const { heap, outcomes } = carried
    if (!this.#fits(record, version, carried)) return this.giveUp(record, FULL)
    const formerBase = record.base
    const base = objects.joinBase(record.name, version, 'carried')
    // A heap that has got the settings of its release takes the present ones before its next turn.
    const envChanges = carried.env === store.state.env ? store.state.envChanges : 0
    Object.assign(record, { base, ground: 'new', isBusy: heap.isBusy, envChanges })
    objects.records.setNotUpgraded(record, undefined)
    objects.records.setWake(record, heap.wakeMs)
    this.#parts.setUps.begin(record)
    for (const outcome of outcomes) objects.deliver(record, outcome)
    this.#offer(record, version)
    objects.awake.replace(record, heap)
    versions.leaveBase(formerBase)
    const losses = lossesIn(reportOf(carried))
    if (losses.length > 0) objects.logError(record, `the upgrade has carried ${nameOf(record)}; ${losses.join('; ')}`, 'warn')
    this.#parts.onCarried(record.id)
  }

  /** An upgrade must not take the room that calls need. So an object that it makes larger has to leave as much as a new one. */
  #fits({ diff }: ObjectRecord, version: number, { heap, outcomes }: Carried): boolean {
    const { store, versions } = this.#parts
    const roomBytes = store.roomBytes - 2 * (outcomes.at(-1)?.sentBytes ?? 0) + diff.length
    if (roomBytes - 5 * heap.heapBytes >= store.reserveBytes) return true
    const { image, layers } = versions.ground(version)
    const { length } = heap.save(layers, image)
    // The first of a lineage is stored once more, as its base.
    return roomBytes - 2.5 * length >= (length > 1.1 * diff.length ? store.reserveBytes : 0)
  }

  #offer(record: ObjectRecord, version: number): void {
    const { versions } = this.#parts
    const former = record.offered
    record.offered = version
    versions.countOffered(version, 1)
    versions.countOffered(former, -1)
  }
}

/** What a report says was dropped, ended or warned of, in the words in which the command prints it. */
function lossesIn({ dropped, endedTimers, endedCalls, unawaitedEffects, warnings }: UpgradeReport): string[] {
  const counted = (all: readonly UpgradeWork[]): string[] => all.map(({ method, count }) => `${count} of ${method}`)
  const parts = {
    'waiting calls ended': counted(endedCalls),
    'effects whose results nobody takes': counted(unawaitedEffects),
    'timers ended': counted(endedTimers),
    dropped,
    warning: warnings,
  }
  return Object.entries(parts).flatMap(([name, items]) => (items.length === 0 ? [] : [`${name}: ${items.join(', ')}`]))
}
