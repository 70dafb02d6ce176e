import type { UpgradeReport, UpgradeWork } from '@dwcp/interface'
import { NODE_REQUEST_BYTE } from '../module/class-module.js'
import { SILENCE } from './awake-objects.js'
import type { Heap, Outcome, Surroundings, Turn } from './heap.js'
import { nodeRequest, type Objects } from './objects.js'
import { type ObjectRecord, PRESENCE } from './records.js'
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

/** After the sweep has carried an object, it rests this many times as long, so that the shard has most of its time for calls. */
const REST_RATIO = 3
const MIN_REST_MS = 15
const MAX_REST_MS = 5000
/** How many objects that need nothing the sweep passes at a time. */
const SWEEP_BATCH = 256
/** So long an upgrade waits for the work under way of an object, as for that of a shared heap. */
const GRACE_MS = 10_000
const FULL = 'its shard has no room for that; delete objects or give the workload more memory, and upgrade again'
/** An upgrade tries at least so many named objects, and fails if none of them can be carried. */
const MIN_TRIED = 3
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

  /** Offers an object the versions after its last offer, in their order, since `upgraded` knows the fields of the one before it. */
  catchUp(record: ObjectRecord): void {
    const { store, versions, objects } = this.#parts
    // A new constructor may begin an effect, and then the next version has to wait.
    while (record.offered < store.state.version && record.presence === PRESENCE.kept && this.#mayLeave(record)) {
      this.#host.note(`{"object":${record.id},"upgrade":true}`)
      objects.awake.save(record)
      const version = versions.after(record.offered)
      const target = { code: versions.code(version), ground: versions.ground(version), env: store.state.env }
      const carried = this.#carry(record, target, { ...this.#host, note: SILENCE.note })
      if (typeof carried === 'string') this.giveUp(record, carried)
      else this.#adopt(record, version, carried)
    }
  }

  /** Lets an object keep its code in the place of the next version. */
  giveUp(record: ObjectRecord, reason: string): void {
    const { objects } = this.#parts
    objects.logError(record, `the upgrade could not carry ${nameOf(record)}, which keeps its former code: ${reason}`)
    objects.records.setNotUpgraded(record, reason.split('\n')[0])
    this.#offer(record)
    objects.touch(record)
  }

  /** Begins to carry the objects to a build, which becomes the present one. */
  begin(code: Code): void {
    const { versions } = this.#parts
    const { state } = this.#parts.store
    const answer = this.#askNew(code, nodeRequest('rules')).at(-1)
    const { converts, interruptible }: Pick<typeof state, 'converts' | 'interruptible'> = JSON.parse(String(answer).slice(1))
    if (code !== versions.current) versions.upgrade(code, converts)
    Object.assign(state, { converts, interruptible, upgradedMs: this.#host.now() })
    // If each upgrade began with the first object, frequent ones would never reach the last.
    state.sweep = { after: state.sweep?.after ?? 0, last: state.lastNumber, atMs: 0, ...(state.sweep && { againAfter: 0 }) }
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

  /**
   * Carries copies of the main object and of the first others, and changes nothing. All objects must be saved.
   *
   * @param limits - It ends after so many objects, or after so much time.
   * @throws Error if the main object cannot be carried, or none of several others.
   */
  rehearse(code: Code, env: string | undefined, limits: { readonly objects: number; readonly ms: number }): UpgradeReport {
    const { objects, store } = this.#parts
    const target = { code, ground: groundOf(code), env }
    const untilMs = performance.now() + limits.ms
    const reports = new Array<UpgradeReport>()
    const failures = new Array<string>()
    const attempt = (record: ObjectRecord | undefined): void => {
      if (record?.presence !== PRESENCE.kept || record.offered < store.state.version) return
      if (record.isBusy && record.name !== '') return
      const carried = this.#carry(record, target, SILENCE)
      if (typeof carried === 'string' && record.name === '') throw new Error(carried)
      if (typeof carried === 'string') return void failures.push(`${nameOf(record)} cannot be carried: ${carried.split('\n')[0]}`)
      objects.awake.release(carried.heap, target.ground)
      const { report }: { report: UpgradeReport } = JSON.parse(String(carried.outcomes.at(-1)?.sent.at(-1)?.[1]))
      // Its work under way ends before it is carried.
      reports.push(record.isBusy ? { ...report, endedTimers: [], endedCalls: [], unawaitedEffects: [] } : report)
    }
    const main = objects.named('')
    attempt(main)
    const ofMain = reports.length
    const hasTime = (): boolean => reports.length - ofMain + failures.length < MIN_TRIED || performance.now() < untilMs
    for (let id = objects.records.idAfter(0), left = limits.objects; id !== undefined && left > 0; id = objects.records.idAfter(id), left--)
      if (id !== main?.id && hasTime()) attempt(objects.byId(id))
    if (reports.length === ofMain && failures.length >= MIN_TRIED)
      throw new Error(`none of the ${failures.length} named objects that were tried has taken the new code; ${failures[0]}`)
    const counts = { objects: store.state.objects, tried: reports.length + failures.length, notCarried: failures.length }
    return { ...counts, ...joinReports(reports, failures.slice(0, MAX_WARNED_OBJECTS)) }
  }

  /**
   * Lets a heap without an object check a change of `env`, so that the rules for that have one place.
   *
   * @returns its answer, and the env afterwards.
   */
  changeEnv(code: Code, change: unknown): { readonly answer: Buffer; readonly env: string | undefined } {
    const replies = this.#askNew(code, nodeRequest('changeEnv', change ?? null))
    const stored = replies.length > 1 ? replies[0]?.toString().slice('!["env",'.length, -1) : undefined
    const env = stored === undefined || stored === 'null' ? this.#parts.store.state.env : stored
    return { answer: replies.at(-1) ?? Buffer.alloc(0), env }
  }

  /** Whether an object has nothing under way, or has had its time and only work that may be ended. */
  #mayLeave(record: ObjectRecord): boolean {
    const { objects, store } = this.#parts
    const { interruptible, upgradedMs } = store.state
    if (!record.isBusy || this.#host.now() < upgradedMs + GRACE_MS) return !record.isBusy
    const methods = objects.ask(record, nodeRequest('atWork', upgradedMs))
    const lasting = Array.isArray(methods) ? methods.filter((method) => !interruptible.includes(method)).join(', ') : 'its work'
    if (lasting === '') return true
    objects.records.setNotUpgraded(record, `it waits for ${lasting} to end; to end that, upgrade with it in static interruptible`)
    return false
  }

  /** @returns the replies of a heap without an object. */
  #askNew(code: Code, request: Buffer): Buffer[] {
    const { objects, store, versions } = this.#parts
    const ground = code === versions.current ? versions.ground(store.state.version) : groundOf(code)
    const heap = objects.awake.borrow(ground, ground.layers)
    const { sent, trap } = this.#serve(heap, [...objects.beginning('', { ...code, importsEnv: true }), request], SILENCE)
    if (trap !== undefined) throw new Error(trap)
    objects.awake.release(heap, ground)
    return sent.map(([, bytes]) => bytes)
  }

  /** @returns why it has failed, if it has. */
  #carry(record: ObjectRecord, { code, ground, env }: Target, around: Surroundings): Carried | string {
    const { awake } = this.#parts.objects
    const outcomes: Outcome[] = []
    let inbox: Uint8Array[] = []
    if (record.base === 0) inbox = splitAtZeros(record.diff)
    else {
      const former = awake.load(record)
      const left = former.run(this.#turn('leave', []), around)
      if (left.trap !== undefined) return left.trap
      awake.release(former, awake.groundOf(record))
      inbox = left.sent.flatMap(([ticket, bytes]) => (ticket < 0 && bytes[0] !== NODE_REQUEST_BYTE ? [bytes] : []))
      outcomes.push(left)
    }
    const heap = awake.borrow(ground, ground.layers)
    const begun = this.#serve(heap, this.#parts.objects.beginning(record.name, code, env), around)
    const entered = begun.trap === undefined ? heap.run(this.#turn('enter', inbox), around) : begun
    return entered.trap ?? { heap, outcomes: [...outcomes, entered] }
  }

  #adopt(record: ObjectRecord, version: number, { heap, outcomes }: Carried): void {
    const { objects, store, versions } = this.#parts
    if (!this.#fits(record, version, { heap, outcomes })) return this.giveUp(record, FULL)
    const formerBase = record.base
    const base = objects.joinBase(record.name, version, 'carried')
    Object.assign(record, { base, ground: 'new', isBusy: heap.isBusy, envChanges: store.state.envChanges })
    objects.records.setNotUpgraded(record, undefined)
    objects.records.setWake(record, heap.wakeMs)
    for (const outcome of outcomes) objects.deliver(record, outcome)
    this.#offer(record)
    objects.awake.replace(record, heap)
    versions.leaveBase(formerBase)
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

  #offer(record: ObjectRecord): void {
    const { versions } = this.#parts
    const former = record.offered
    record.offered = versions.after(former)
    versions.countOffered(record.offered, 1)
    versions.countOffered(former, -1)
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

const nameOf = ({ name }: ObjectRecord): string => (name === '' ? 'the main object' : `the object ${JSON.stringify(name.slice(0, 256))}`)

function splitAtZeros(bytes: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = []
  for (let start = 0, end = bytes.indexOf(0); end >= 0; start = end + 1, end = bytes.indexOf(0, start))
    parts.push(bytes.subarray(start, end))
  return parts
}

function joinReports(reports: readonly UpgradeReport[], warnings: readonly string[]): Omit<UpgradeReport, 'objects'> {
  const names = (key: 'kept' | 'added' | 'changed' | 'dropped' | 'transient' | 'warnings'): string[] =>
    [...new Set(reports.flatMap((report) => report[key]))].slice(0, MAX_NAMES - warnings.length)
  const work = (key: 'keptSchedules' | 'endedTimers' | 'endedCalls' | 'unawaitedEffects'): UpgradeWork[] => {
    const counts = new Map<string, number>()
    for (const { method, count } of reports.flatMap((report) => report[key])) counts.set(method, (counts.get(method) ?? 0) + count)
    return [...counts].slice(0, MAX_NAMES).map(([method, count]) => ({ method, count }))
  }
  return {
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
