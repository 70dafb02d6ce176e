import type { UpgradeReport, UpgradeWork } from '@dwcp/interface'
import { SILENCE } from './awake-objects.js'
import type { Heap, Outcome, Surroundings, Turn } from './heap.js'
import { FULL, nodeRequest, type Objects } from './objects.js'
import { PRESENCE, type Sleeper } from './records.js'
import type { ShardHost } from './shard-host.js'
import type { ShardStore } from './shard-store.js'
import { type Code, type Ground, groundOf, type Versions } from './versions.js'

interface UpgradesParts {
  readonly store: ShardStore
  readonly versions: Versions
  readonly objects: Objects
  /** Is called when an object has got another heap. */
  onCarried(id: number): void
}

/** A new build, and the env that it gets. */
interface Target {
  readonly code: Code
  readonly ground: Ground
  readonly env: string | undefined
}

/** The heap that has taken over, and what both heaps have sent. */
interface Carried {
  readonly heap: Heap
  readonly outcomes: readonly Outcome[]
}

/** After an upgrade, one sleeping object is carried in this time, so that the shard has most of its time for calls. */
const SWEEP_MS = 20
/** How many objects that need nothing the sweep passes at a time. */
const SWEEP_BATCH = 256
const BUSY = 'it has had calls or effects under way since the upgrade, and is carried when they have ended'
const MAX_NAMES = 100
const MAX_WARNED_OBJECTS = 10

/** Carries each object by itself to the present build: at its next turn with nothing under way, or when the sweep comes to it. */
export class Upgrades {
  readonly #host: ShardHost
  readonly #parts: UpgradesParts

  constructor(host: ShardHost, parts: UpgradesParts) {
    this.#host = host
    this.#parts = parts
  }

  /** Offers an object each version after its last offer, in their order, since `upgraded` knows the fields of the one before it. */
  catchUp(sleeper: Sleeper): void {
    const { store, versions, objects } = this.#parts
    this.#host.note(`{"object":${sleeper.id},"upgrade":true}`)
    objects.awake.save(sleeper)
    // A new constructor may begin an effect, and then the next version has to wait.
    while (sleeper.offered < store.state.version && !sleeper.isBusy && sleeper.presence === PRESENCE.kept) {
      const version = sleeper.offered + 1
      const target = { code: versions.code(version), ground: versions.ground(version), env: store.state.env }
      const carried = this.#carry(sleeper, target, { ...this.#host, note: SILENCE.note })
      if (typeof carried === 'string') this.giveUp(sleeper, carried)
      else this.#adopt(sleeper, version, carried)
    }
  }

  /** Lets an object keep its code in the place of the next version. */
  giveUp(sleeper: Sleeper, reason: string): void {
    const { objects } = this.#parts
    objects.logError(sleeper, `the upgrade could not carry this object, which keeps its former code: ${reason}`)
    objects.records.setNotUpgraded(sleeper, reason.split('\n')[0])
    this.#offer(sleeper)
    objects.touch(sleeper)
  }

  beginSweep(): void {
    const { state } = this.#parts.store
    state.sweep = { after: 0, last: state.lastNumber, atMs: 0 }
  }

  /** Carries the next object that is behind. One that is busy is only reported. */
  sweep(): void {
    const { objects, store } = this.#parts
    const { sweep, version } = store.state
    for (let left = SWEEP_BATCH; sweep !== undefined && left > 0; left--) {
      const sleeper = objects.byId(objects.records.idAfter(sweep.after))
      if (sleeper === undefined || sleeper.id > sweep.last) return void (store.state.sweep = undefined)
      sweep.after = sleeper.id
      if (sleeper.offered === version || sleeper.presence !== PRESENCE.kept) continue
      if (sleeper.isBusy) objects.records.setNotUpgraded(sleeper, BUSY)
      if (sleeper.isBusy) continue
      sweep.atMs = this.#host.now() + SWEEP_MS
      this.catchUp(sleeper)
      return objects.settle(sleeper)
    }
  }

  /**
   * Carries copies of the main object and of the first others, and changes nothing. All objects must be saved.
   *
   * @param limits - It ends after so many objects, or after so much time.
   * @throws Error if the main object cannot be carried.
   */
  rehearse(code: Code, env: string | undefined, limits: { readonly objects: number; readonly ms: number }): UpgradeReport {
    const { objects, store } = this.#parts
    const [target, untilMs] = [{ code, ground: groundOf(code), env }, performance.now() + limits.ms]
    const [reports, failures] = [new Array<UpgradeReport>(), new Array<string>()]
    const attempt = (sleeper: Sleeper | undefined): void => {
      if (sleeper?.presence !== PRESENCE.kept || sleeper.offered < store.state.version) return
      if (sleeper.isBusy && sleeper.name !== '') return
      const carried = this.#carry(sleeper, target, SILENCE)
      if (typeof carried === 'string' && sleeper.name === '') throw new Error(carried)
      if (typeof carried === 'string')
        return void failures.push(
          `the object ${JSON.stringify(sleeper.name)} cannot be carried, and keeps its code: ${carried.split('\n')[0]}`,
        )
      objects.awake.release(carried.heap, target.ground)
      const { report }: { report: UpgradeReport } = JSON.parse(String(carried.outcomes.at(-1)?.sent.at(-1)?.[1]))
      // Its work under way ends before it is carried.
      reports.push(sleeper.isBusy ? { ...report, endedTimers: [], endedCalls: [], unawaitedEffects: [] } : report)
    }
    const main = objects.named('')
    attempt(main)
    for (let id = objects.records.idAfter(0), left = limits.objects; id !== undefined && left > 0; id = objects.records.idAfter(id), left--)
      if (id !== main?.id && performance.now() < untilMs) attempt(objects.byId(id))
    const [tried, count] = [reports.length + failures.length, store.state.objects]
    const rest = `${tried} of ${count} objects were tried; each is carried by itself, and dwcp objects shows those that cannot be`
    return joinReports(reports, count - failures.length, [...failures.slice(0, MAX_WARNED_OBJECTS), ...(tried < count ? [rest] : [])])
  }

  /**
   * Lets a heap without an object check a change of `env`, so that the rules for that have one place.
   *
   * @returns its answer, and the env afterwards.
   */
  changeEnv(code: Code, change: unknown): { readonly answer: Buffer; readonly env: string | undefined } {
    const { objects, store, versions } = this.#parts
    const { env } = store.state
    const ground = code === versions.current ? versions.ground(store.state.version) : groundOf(code)
    const heap = objects.awake.borrow(ground, ground.layers)
    const requests = [...objects.beginning('', { ...code, importsEnv: true }), nodeRequest('changeEnv', change ?? null)]
    const { sent, trap } = this.#serve(heap, requests, SILENCE)
    if (trap !== undefined) throw new Error(trap)
    objects.awake.release(heap, ground)
    const stored = sent.length > 1 ? sent[0]?.[1].toString().slice('!["env",'.length, -1) : undefined
    return { answer: sent.at(-1)?.[1] ?? Buffer.alloc(0), env: stored === undefined || stored === 'null' ? env : stored }
  }

  /** @returns why it has failed, if it has. */
  #carry(sleeper: Sleeper, { code, ground, env }: Target, around: Surroundings): Carried | string {
    const { awake } = this.#parts.objects
    const outcomes: Outcome[] = []
    let inbox: Uint8Array[] = []
    if (sleeper.base === 0) inbox = splitAtZeros(sleeper.diff)
    else {
      const former = awake.load(sleeper)
      const left = former.run(this.#turn('leave', []), around)
      if (left.trap !== undefined) return left.trap
      awake.release(former, awake.groundOf(sleeper))
      inbox = left.sent.flatMap(([ticket, bytes]) => (ticket < 0 && bytes[0] !== '!'.charCodeAt(0) ? [bytes] : []))
      outcomes.push(left)
    }
    const heap = awake.borrow(ground, ground.layers)
    const begun = this.#serve(heap, this.#parts.objects.beginning(sleeper.name, code, env), around)
    const entered = begun.trap === undefined ? heap.run(this.#turn('enter', inbox), around) : begun
    return entered.trap ?? { heap, outcomes: [...outcomes, entered] }
  }

  #adopt(sleeper: Sleeper, version: number, { heap, outcomes }: Carried): void {
    const { objects, store, versions } = this.#parts
    // The new heap has about as much as the former one, and the first of a lineage some more.
    if (store.roomBytes + store.reserveBytes / 2 < 4 * sleeper.diff.length + 2 * (outcomes.at(-1)?.sentBytes ?? 0))
      return this.giveUp(sleeper, FULL)
    const formerBase = sleeper.base
    const base = objects.joinBase(sleeper.name, version, 'carried')
    Object.assign(sleeper, { base, ground: 'new', isBusy: heap.isBusy, envChanges: store.state.envChanges })
    objects.records.setNotUpgraded(sleeper, undefined)
    objects.records.setWake(sleeper, heap.wakeMs)
    for (const outcome of outcomes) objects.deliver(sleeper, outcome)
    this.#offer(sleeper)
    objects.awake.replace(sleeper, heap)
    versions.leaveBase(formerBase)
    this.#parts.onCarried(sleeper.id)
  }

  #offer(sleeper: Sleeper): void {
    this.#parts.versions.countOffered(++sleeper.offered, 1)
    this.#parts.versions.countOffered(sleeper.offered - 1, -1)
  }

  /** @returns the outcome of the last request, or of the one that has trapped. */
  #serve(heap: Heap, requests: readonly Uint8Array[], around: Surroundings): Outcome {
    const none: Outcome = { sent: [], sentBytes: 0 }
    return requests.reduce((last, request) => (last.trap === undefined ? heap.run(this.#turn('serve', [request]), around) : last), none)
  }

  #turn(call: Turn['call'], inbox: readonly Uint8Array[]): Turn {
    return { call, inbox, ticket: -1, nowMs: this.#host.now() }
  }
}

function splitAtZeros(bytes: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = []
  for (let start = 0, end = bytes.indexOf(0); end >= 0; start = end + 1, end = bytes.indexOf(0, start))
    parts.push(bytes.subarray(start, end))
  return parts
}

function joinReports(reports: readonly UpgradeReport[], objects: number, warnings: readonly string[]): UpgradeReport {
  const names = (key: 'kept' | 'added' | 'changed' | 'dropped' | 'transient' | 'warnings'): string[] =>
    [...new Set(reports.flatMap((report) => report[key]))].slice(0, MAX_NAMES - warnings.length)
  const work = (key: 'keptSchedules' | 'endedTimers' | 'endedCalls' | 'unawaitedEffects'): UpgradeWork[] => {
    const counts = new Map<string, number>()
    for (const { method, count } of reports.flatMap((report) => report[key])) counts.set(method, (counts.get(method) ?? 0) + count)
    return [...counts].slice(0, MAX_NAMES).map(([method, count]) => ({ method, count }))
  }
  return {
    objects,
    kept: names('kept'),
    added: names('added'),
    changed: names('changed'),
    dropped: names('dropped'),
    transient: names('transient'),
    keptSchedules: work('keptSchedules'),
    endedTimers: work('endedTimers'),
    endedCalls: work('endedCalls'),
    unawaitedEffects: work('unawaitedEffects'),
    warnings: [...names('warnings'), ...warnings],
  }
}
