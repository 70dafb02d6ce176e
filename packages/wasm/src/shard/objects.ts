import { CLASS_REQUEST } from '@dwcp/interface'
import { NODE_REQUEST_BYTE, trapNotice } from '../module/class-module.js'
import { AwakeObjects } from './awake-objects.js'
import type { Outcome, Surroundings, Turn } from './heap.js'
import { type ObjectRecord, PRESENCE, Records } from './records.js'
import { releasesOf } from './released-settings.js'
import { failureAnswer, type ShardHost } from './shard-host.js'
import type { ShardStore } from './shard-store.js'
import type { Code, Versions } from './versions.js'

/** What an object is asked to do. Without a request, its next timer fires. */
export interface Work {
  readonly request?: Uint8Array | string
  /** The ticket of a client's request. Without one, the answer goes to the shard. */
  readonly ticket?: number
  /** Whether it must be done even if the object keeps failing. */
  readonly isOwed?: boolean
  /** Whether it must be done even then, and if the store is full. */
  readonly isForced?: boolean
}

/** Why a turn was not run, or was undone. */
export interface Refusal {
  readonly message: string
  readonly stack?: string
  /** What the heap has said of the timer or the effect at which it was stopped. */
  readonly note?: string | undefined
  /** When it is worth trying again, if the object is not at fault in this turn. */
  readonly retryMs?: number
}

/** Takes the values of a message that a heap has sent to its shard. */
export type Listener = (record: ObjectRecord, values: never, body: Buffer) => void

/** The rest of a shard, as an object sees it. */
export interface Hooks {
  readonly listeners: Readonly<Record<string, Listener>>
  /** Offers an object the versions that it has not seen, unless its work under way stands against that. */
  upgrade(record: ObjectRecord): void
  /** Whether it still finishes what the constructor of a missed release has begun. */
  isSettingUp(record: ObjectRecord): boolean
}

/** The message of a refusal for lack of room. */
export const FULL =
  'the shard of this object is full, so the call was not carried out; delete objects, or give the workload more memory and upgrade it'
const MAX_TRAPS = 3
const TRAP_WINDOW_MS = 60_000
const MAX_TRAPPED_NAMES = 256
const FULL_RETRY_MS = 10_000
const NO_BYTES = Buffer.alloc(0)

export const isRefusal = (result: Buffer | Refusal): result is Refusal => 'message' in result

export const refusalAnswer = ({ message, stack }: Refusal): string => failureAnswer('ERR_PROGRAM_STOPPED', message, { stack: stack ?? '' })

export const nodeRequest = (...list: readonly unknown[]): Buffer => Buffer.from(CLASS_REQUEST.node + JSON.stringify(list))

/** Finds and makes the objects of a shard, and runs their turns. A turn that fails is undone, and harms no other object. */
export class Objects {
  readonly records: Records
  readonly awake: AwakeObjects
  readonly #host: ShardHost
  readonly #store: ShardStore
  readonly #versions: Versions
  readonly #hooks: Hooks
  readonly #around: Surroundings
  /** The names that were looked up lately. */
  readonly #ids = new Map<string, number>()
  /** The object that runs, and what the host has been told of the work in which it does. */
  #running = 0
  #note = ''

  constructor(host: ShardHost, { store, versions, hooks }: { store: ShardStore; versions: Versions; hooks: Hooks }) {
    this.#host = host
    this.#store = store
    this.#versions = versions
    this.#hooks = hooks
    this.records = new Records(store)
    this.awake = new AwakeObjects(store, this.records, versions)
    this.#around = { ...host, note: (text) => host.note(`{"object":${this.#running},${text.slice(1)}`) }
  }

  byId(id: number | undefined): ObjectRecord | undefined {
    return id === undefined ? undefined : (this.awake.get(id) ?? this.records.read(id))
  }

  named(name: string): ObjectRecord | undefined {
    const known = this.awake.get(this.#ids.get(name) ?? 0)
    if (known !== undefined && known.presence !== PRESENCE.gone) return known
    const found = this.byId(this.records.idOf(name))
    if (this.#ids.size >= 256) this.#ids.clear()
    if (found !== undefined) this.#ids.set(name, found.id)
    return found
  }

  /** Makes a record. It leaves nothing behind unless its heap makes the object. */
  add(name: string, state?: Uint8Array): ObjectRecord {
    const { state: shard } = this.#store
    const offered = state === undefined ? shard.version : 0
    const id = ++shard.lastNumber
    const base = state === undefined ? this.joinBase(name, offered, 'made') : 0
    this.#versions.countOffered(offered, 1)
    const idle = { presence: PRESENCE.gone, isBusy: false, wakeMs: Number.POSITIVE_INFINITY }
    return {
      id,
      name,
      ...idle,
      base,
      ground: 'new',
      offered,
      envChanges: shard.envChanges,
      rewinds: shard.rewinds,
      diff: state ?? NO_BYTES,
    }
  }

  /** Heaps that have come about in the same way have the most in common. */
  joinBase(name: string, version: number, origin: 'made' | 'carried'): number {
    return this.#versions.joinBase(version, name === '' ? 'main' : `${origin} ${this.#store.state.envChanges}`)
  }

  /** The requests that make a snapshot the heap of an object. */
  beginning(name: string, { importsEnv }: Code, env: string | undefined = this.#store.state.env): Buffer[] {
    const { incarnation, feedStart, firstPosition } = this.#store.state
    const begin = nodeRequest('begin', name, incarnation, feedStart, firstPosition)
    return importsEnv && env !== undefined ? [begin, Buffer.from(`!["takeEnv",${env}]`)] : [begin]
  }

  /** Tells the host what is worked on, for the case that the thread has to be ended. Without an object, it is a client's request. */
  blame(record?: ObjectRecord): void {
    this.#note = record === undefined ? '' : `{"object":${record.id}}`
    if (record !== undefined) this.#host.note(this.#note)
  }

  /** The same for a call that was held back, whose request is no longer open. */
  blameHeld(number: number): void {
    this.#note = `{"held":${number}}`
    this.#host.note(this.#note)
  }

  /** Lets the object of a name work, and makes it if it is new. */
  call(name: string, work: Work): Buffer | Refusal {
    const known = this.named(name)
    if (known !== undefined) return this.run(known, work)
    const refusal = this.#pauseOf(name) ?? (this.#store.isFull ? { message: FULL } : undefined)
    if (refusal !== undefined) return refusal
    const record = this.add(name)
    for (const request of this.beginning(name, this.#versions.current)) this.#turn(record, { request, isForced: true })
    const result = this.#turn(record, work)
    this.settle(record)
    return result
  }

  /** Lets an object work, after it has caught up with upgrades, reverts and its env. @returns its reply, or why it has not worked. */
  run(record: ObjectRecord, work: Work): Buffer | Refusal {
    const refusal = (work.isOwed || work.isForced ? undefined : this.#pauseOf(record.name)) ?? this.#catchUp(record)
    const wasBusy = record.isBusy
    const result = refusal ?? this.#turn(record, work)
    // A timer may have ended a set-up.
    if (wasBusy || releasesOf(this.#store.state) !== undefined) this.upgrade(record)
    this.settle(record)
    return result
  }

  /** Answers a request for the piece of a response that waits outside of its heap. @returns undefined for any other request. */
  readSpooled(request: Buffer): Buffer | string | undefined {
    return this.awake.spools.read(request, (name, turn) => {
      const record = this.named(name)
      if (record === undefined) return undefined
      const spool = this.#catchUp(record) === undefined ? this.awake.rehearse(record, turn, this.#around) : undefined
      this.settle(record)
      return spool
    })
  }

  /** Fires the timer of an object. One that stops the object is dropped, and one that cannot run now is put off. */
  fire(record: ObjectRecord): void {
    const result = this.run(record, {})
    if (!isRefusal(result) || !Number.isFinite(record.wakeMs)) return
    if (result.retryMs === undefined && result.note !== undefined) return this.giveUp(record, result.note)
    this.records.setWake(record, result.retryMs ?? this.#host.now() + FULL_RETRY_MS)
    this.touch(record)
  }

  /** Tells an object to drop the timer or the effect of a note. */
  giveUp(record: ObjectRecord, note: string): void {
    this.run(record, { request: trapNotice(note), isForced: true })
  }

  /** Stores a change of the record that no turn has made. */
  touch(record: ObjectRecord): void {
    if (this.awake.get(record.id) === undefined) this.records.write(record)
  }

  /** An object that is stopped a few times in a minute has to pause, since it holds up all others each time. */
  countTrap({ name }: ObjectRecord): void {
    const { traps } = this.#store.state
    const timesMs = [...(traps.get(name) ?? []), this.#host.now()].slice(-MAX_TRAPS)
    traps.delete(name)
    traps.set(name, timesMs)
    for (const [other, times] of traps)
      if (traps.size > MAX_TRAPPED_NAMES || (times.at(-1) ?? 0) + TRAP_WINDOW_MS < this.#host.now()) traps.delete(other)
  }

  logError({ name }: ObjectRecord, text: string, level: 'warn' | 'error' = 'error'): void {
    this.#host.log(`[${level} ${JSON.stringify(name.slice(0, 256))}] ${text}`)
  }

  /** Lets out what a turn has sent. @returns its last reply. */
  deliver(record: ObjectRecord, { sent }: Outcome): Buffer {
    let reply: Buffer = NO_BYTES
    for (const [ticket, bytes] of sent) {
      if (ticket >= 0) this.#host.answer(ticket, bytes)
      else if (bytes[0] !== NODE_REQUEST_BYTE) reply = bytes
      else {
        const [[kind, ...values], body] = readMessage(bytes)
        if (Object.hasOwn(this.#hooks.listeners, kind))
          Reflect.apply(Object(this.#hooks.listeners[kind]), undefined, [record, values, body])
      }
    }
    return reply
  }

  /** Asks the heap of an object a question of the shard. @returns undefined if that has failed. */
  ask(record: ObjectRecord, request: Buffer): unknown {
    const result = this.#turn(record, { request, isForced: true })
    return isRefusal(result) ? undefined : JSON.parse(result.toString('utf8', 1))
  }

  /** How many objects have to pause. */
  get paused(): number {
    const nowMs = Date.now() + this.#host.lead()
    return [...this.#store.state.traps.values()].filter((timesMs) => (timesMs.at(-MAX_TRAPS) ?? 0) + TRAP_WINDOW_MS > nowMs).length
  }

  /** Offers an object the versions that it has not seen. */
  upgrade(record: ObjectRecord): void {
    if (record.offered === this.#store.state.version || record.presence !== PRESENCE.kept) return
    this.#hooks.upgrade(record)
    this.#host.note(this.#note)
  }

  #catchUp(record: ObjectRecord): Refusal | undefined {
    const { state } = this.#store
    // What a busy object is about to hear may end its work, so it is asked afterwards.
    if (!record.isBusy) this.upgrade(record)
    if (record.base === 0) {
      const message = 'the upgrade from a shared heap could not carry this object; see dwcp objects, and upgrade again or revert'
      return { message, retryMs: this.#host.now() + TRAP_WINDOW_MS }
    }
    if (record.rewinds < state.rewinds) this.#turn(record, { request: nodeRequest('rewind'), isForced: true })
    // A set-up goes on with the settings of its release.
    const envChanges = record.envChanges === 0 && this.#hooks.isSettingUp(record) ? 0 : state.envChanges
    if (record.envChanges < envChanges && this.#versions.code(this.#versions.versionOf(record.base)).importsEnv) {
      const result = this.#turn(record, { request: `!["takeEnv",${state.env}]` })
      if (isRefusal(result)) return result
    }
    record.rewinds = state.rewinds
    record.envChanges = envChanges
    return undefined
  }

  #turn(record: ObjectRecord, { request, ticket = -1, isForced = false }: Work): Buffer | Refusal {
    const inbox = request === undefined ? [] : [typeof request === 'string' ? Buffer.from(request) : request]
    const turn: Turn = { call: request === undefined ? 'fire' : 'serve', inbox, ticket, nowMs: this.#host.now(), leadMs: this.#host.lead() }
    this.#running = record.id
    const outcome = this.awake.run(record, turn, this.#around, isForced ? isAnything : isDeletion)
    if (outcome === undefined) return { message: FULL, retryMs: turn.nowMs + FULL_RETRY_MS }
    if (outcome.trap !== undefined) {
      const [message = '', ...frames] = outcome.trap.split('\n')
      this.countTrap(record)
      this.logError(record, outcome.trap)
      return { message, stack: frames.join('\n'), note: outcome.note }
    }
    const heap = this.awake.heapOf(record)
    record.isBusy = heap.isBusy
    this.records.setWake(record, heap.wakeMs)
    return this.deliver(record, outcome)
  }

  /** Deletes a heap that has no object and no work left. */
  settle(record: ObjectRecord): void {
    if (record.presence === PRESENCE.gone && !record.isBusy && !Number.isFinite(record.wakeMs)) {
      this.awake.discard(record)
      this.records.remove(record)
      this.#versions.leaveBase(record.base)
      this.#versions.countOffered(record.offered, -1)
    }
    this.awake.trim()
  }

  #pauseOf(name: string): Refusal | undefined {
    const { traps } = this.#store.state
    const retryMs = traps.size === 0 ? 0 : (traps.get(name)?.at(-MAX_TRAPS) ?? -TRAP_WINDOW_MS) + TRAP_WINDOW_MS
    if (retryMs === 0 || retryMs <= this.#host.now()) return undefined
    return {
      message: 'the call was not carried out, since this object keeps failing; it resumes within a minute, and the log says why',
      retryMs,
    }
  }
}

/** Takes a request or a message apart into the list behind its first letter, and the body. @throws SyntaxError */
export function readMessage(bytes: Buffer): readonly [list: [string, ...unknown[]], body: Buffer] {
  const zero = bytes.indexOf(0)
  return zero < 0
    ? [JSON.parse(bytes.toString('utf8', 1)), NO_BYTES]
    : [JSON.parse(bytes.toString('utf8', 1, zero)), bytes.subarray(zero + 1)]
}

const isAnything = (): boolean => true
const isDeletion = ({ sent }: Outcome): boolean =>
  sent.some(([ticket, bytes]) => ticket < 0 && bytes.toString('latin1', 0, 8) === '!["gone"')
