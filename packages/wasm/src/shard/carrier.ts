import { messageOf } from '@dwcp/base'
import type { UpgradeReport } from '@dwcp/interface'
import { planStep } from '../module/class-migrations.js'
import { NODE_REQUEST_BYTE } from '../module/class-module.js'
import { newsOf, surveyFor } from '../quickjs/changed-variables.js'
import { SILENCE } from './awake-objects.js'
import type { Heap, Outcome, Surroundings, Turn } from './heap.js'
import { nodeRequest, type Objects } from './objects.js'
import type { ObjectRecord } from './records.js'
import { envFor, releasesOf } from './released-settings.js'
import type { ShardHost } from './shard-host.js'
import type { ShardStore } from './shard-store.js'
import { type Code, type Ground, groundOf, type Versions } from './versions.js'

export interface CarrierParts {
  readonly store: ShardStore
  readonly versions: Versions
  readonly objects: Objects
}

/** A new build, and the env that it gets. */
export interface Target {
  readonly code: Code
  readonly ground: Ground
  readonly env: string | undefined
  /** Whether the variables that have changed are looked for. By the rules of 3.4.0 they start over. */
  readonly keepsVariables: boolean
  /** The clock of the new constructor, if that is not the present time. */
  readonly nowMs?: number | undefined
}

/** The heap that has taken over, and what both heaps have sent. */
export interface Carried {
  readonly heap: Heap
  readonly module: Uint8Array
  readonly ground: Ground
  readonly env: string | undefined
  readonly outcomes: readonly Outcome[]
}

/** What a class says of its upgrades. One that 3.1.0 has built has no `upgradesFrom`. */
export interface Rules {
  readonly converts: boolean
  readonly interruptible: readonly string[]
  readonly upgradesFrom?: readonly string[]
}

/** Runs one turn of a heap. */
export type Run = (heap: Heap, turn: Turn) => Outcome

export const NOT_KEPT = 'the shard has had no room to keep a version through which it has to go'

export const runIn =
  (around: Surroundings): Run =>
  (heap, turn) =>
    heap.run(turn, around)

export const nameOf = ({ name }: ObjectRecord): string =>
  name === '' ? 'the main object' : `the object ${JSON.stringify(name.slice(0, 256))}`

/** The report of the heap that has taken over. The effects of its constructor may follow that reply. */
export const reportOf = ({ outcomes }: Carried): UpgradeReport => JSON.parse(String(repliesOf(outcomes.at(-1)).at(-1))).report

/** Takes the state of an object to a heap of another build. It stores nothing. */
export class Carrier {
  readonly #host: ShardHost
  readonly #parts: CarrierParts

  constructor(host: ShardHost, parts: CarrierParts) {
    this.#host = host
    this.#parts = parts
  }

  /** @param earlier - Has the state, if the record's heap no longer has. @returns why it has failed, if it has. */
  carry(record: ObjectRecord, { code, ground, env, keepsVariables, nowMs }: Target, run: Run, earlier?: Carried): Carried | string {
    const { objects, versions } = this.#parts
    const { awake } = objects
    const outcomes: Outcome[] = []
    let inbox: Uint8Array[] = []
    if (record.base === 0 && earlier === undefined) inbox = splitAtZeros(record.diff)
    else {
      const module = earlier?.module ?? versions.code(versions.versionOf(record.base)).module
      const orders = ordersFor(module, code.module)
      if (typeof orders === 'string') return orders
      const former = earlier?.heap ?? awake.load(record)
      const snapshot = (): ArrayBuffer => (earlier?.ground ?? versions.ground(versions.versionOf(record.base))).image
      const news = newsOf(keepsVariables ? surveyFor(module, code.module) : undefined, snapshot, former.memory)
      const left = run(former, this.#turn('leave', [...news.orders, ...orders]))
      if (left.trap !== undefined) return left.trap
      awake.release(former, earlier?.ground ?? awake.groundOf(record))
      inbox = [...news.parts, ...repliesOf(left)]
      outcomes.push(left)
    }
    const heap = awake.borrow(ground, ground.layers)
    const runThen: Run = (one, turn) => run(one, { ...turn, nowMs: nowMs ?? turn.nowMs })
    const begun = this.#serve(heap, objects.beginning(record.name, code, env), runThen)
    const entered = begun.trap === undefined ? runThen(heap, { ...this.#turn('enter', inbox), snapshot: ground.image }) : begun
    return entered.trap ?? { heap, module: code.module, ground, env, outcomes: [...outcomes, entered] }
  }

  /** Carries it to a version of the shard. */
  carryTo(record: ObjectRecord, version: number, run: Run, earlier?: Carried, nowMs?: number): Carried | string {
    const { store, versions } = this.#parts
    if (!versions.has(version)) return NOT_KEPT
    const target = { code: versions.code(version), ground: versions.ground(version), env: envFor(store.state, version) }
    return this.carry(record, { ...target, nowMs, keepsVariables: releasesOf(store.state) !== undefined }, run, earlier)
  }

  /**
   * Carries it to a version with the clock of that release, so that its timers are due when those of the other objects were. A
   * constructor that begins an effect runs again with the present time, which whoever receives the effect may check.
   */
  carryLate(record: ObjectRecord, version: number, releasedMs: number | undefined): Carried | string {
    const around = { ...this.#host, note: SILENCE.note }
    if (releasedMs === undefined) return this.carryTo(record, version, runIn(around))
    const lines: Parameters<Surroundings['log']>[0][] = []
    const log: Surroundings['log'] = (line) => void lines.push(typeof line === 'string' ? line : Buffer.from(line))
    const carried = this.carryTo(record, version, runIn({ ...around, log }), undefined, releasedMs)
    if (typeof carried !== 'string' && carried.heap.isBusy) {
      this.#parts.objects.awake.release(carried.heap, carried.ground)
      return this.carryTo(record, version, runIn(around))
    }
    for (const line of lines) around.log(line)
    return carried
  }

  /** @throws Error */
  rulesOf(code: Code): Rules {
    return JSON.parse(String(this.askNew(code, nodeRequest('rules')).at(-1)).slice(1))
  }

  /** @returns the replies of a heap without an object. @throws Error */
  askNew(code: Code, request: Buffer): Buffer[] {
    const { objects, store, versions } = this.#parts
    const ground = code === versions.current ? versions.ground(store.state.version) : groundOf(code)
    const heap = objects.awake.borrow(ground, ground.layers)
    const { sent, trap } = this.#serve(heap, [...objects.beginning('', { ...code, importsEnv: true }), request], runIn(SILENCE))
    if (trap !== undefined) throw new Error(trap)
    objects.awake.release(heap, ground)
    return sent.map(([, bytes]) => bytes)
  }

  /** @returns the outcome of the last request, or of the one that has trapped. */
  #serve(heap: Heap, requests: readonly Uint8Array[], run: Run): Outcome {
    const none: Outcome = { sent: [], sentBytes: 0 }
    return requests.reduce((last, request) => (last.trap === undefined ? run(heap, this.#turn('serve', [request])) : last), none)
  }

  #turn(call: Turn['call'], inbox: readonly Uint8Array[]): Turn {
    return { call, inbox, ticket: -1, nowMs: this.#host.now(), leadMs: this.#host.lead() }
  }
}

/** @returns what `leave` has to receive, or why an object cannot go from the one module to the other. */
function ordersFor(former: Uint8Array, next: Uint8Array): readonly Uint8Array[] | string {
  try {
    return planStep(former, next).orders
  } catch (error) {
    return messageOf(error)
  }
}

function repliesOf(outcome: Outcome | undefined): Buffer[] {
  return (outcome?.sent ?? []).flatMap(([ticket, bytes]) => (ticket < 0 && bytes[0] !== NODE_REQUEST_BYTE ? [bytes] : []))
}

function splitAtZeros(bytes: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = []
  for (let start = 0, end = bytes.indexOf(0); end >= 0; start = end + 1, end = bytes.indexOf(0, start))
    parts.push(bytes.subarray(start, end))
  return parts
}
