import {
  CLASS_REQUEST,
  isObjectName,
  LINK_SWEEP_MS,
  MAX_OBJECT_NAME_LENGTH,
  noEffectsAnswer,
  SOCKETS_METHOD,
  type UpgradeReport,
} from '@dwcp/interface/internal'
import { planMigrations } from '../module/class-migrations.js'
import { Effects } from './effects.js'
import { HeldCalls } from './held-calls.js'
import type { LaterRules } from './later-rules.js'
import { Links } from './links.js'
import { FULL, type Hooks, isRefusal, type Listener, nodeRequest, Objects, type Refusal, readMessage, refusalAnswer } from './objects.js'
import type { PagedMemory } from './paged-memory.js'
import { Readers } from './readers.js'
import { PRESENCE } from './records.js'
import { keepSettings } from './released-settings.js'
import { mustResultWait } from './reserve.js'
import { SetUps } from './set-ups.js'
import { badRequest, failureAnswer, type ShardHost, tooMany } from './shard-host.js'
import { ShardStore } from './shard-store.js'
import { enterSharedState } from './shared-state.js'
import { untried } from './upgrade-trial.js'
import { Upgrades } from './upgrades.js'
import { type Code, Versions } from './versions.js'

/** A build that is to replace the present one. */
export interface NextBuild {
  readonly module: Uint8Array
  readonly maxMemoryBytes: number
  /** What the node would give the build before the state of a former one. */
  readonly firstPart: Uint8Array | undefined
  /** Whether it is the present build. The objects that have it already are then not carried again. */
  readonly isRepeated?: boolean | undefined
}

/** A node does not pass on the requests of clients before a class has its env, since a constructor may read it. */
export const NO_ENV = 'the class has not been given its env, so the call was not carried out: see dwcp logs'
const NO_CALL = 'this workload is a class, and the request is no call; use client.program or `dwcp call`'
const LETTERS = Object.values(CLASS_REQUEST).join('')
/** The requests whose text begins with the name of their object. */
const NAME_FIRST_LETTERS =
  CLASS_REQUEST.plainCall + CLASS_REQUEST.jsonCall + CLASS_REQUEST.http + CLASS_REQUEST.visit + CLASS_REQUEST.feedRead
const STUCK = 'it did not return in time (stopTimeoutMs), as in an endless loop'
const RESULT_WAITS = 'the shard is full, so the result of an effect waits; delete objects, or give the workload more memory and upgrade it'
const QUOTE = 0x22
const BACKSLASH = 0x5c
const SOCKETS_TAIL = Buffer.from(`","${SOCKETS_METHOD}"`)

/**
 * A class whose objects sleep, as one program. It takes the requests that a class takes, and gives each to the heap of its object. All
 * that it does follows from its inputs, and after {@link Shard.save} its whole state is in its memory.
 */
export class Shard {
  readonly #host: ShardHost
  readonly #memory: PagedMemory
  readonly #store: ShardStore
  readonly #versions: Versions
  readonly #objects: Objects
  readonly #effects: Effects
  readonly #readers: Readers
  readonly #links: Links
  readonly #upgrades: Upgrades
  readonly #held: HeldCalls

  /** @param memory - Is empty, or has what a shard has saved. */
  constructor(host: ShardHost, memory: PagedMemory, code: Code, laterRules: LaterRules) {
    const store = new ShardStore(memory, laterRules)
    const versions = new Versions(store, code, () => memory.maxBytes)
    const listeners: Record<string, Listener> = {
      kept: (record) => objects.records.setPresence(record, PRESENCE.kept),
      trial: (record) => objects.records.setPresence(record, PRESENCE.trial),
      gone: (record, [feedStart]: [number]) => {
        objects.records.setPresence(record, PRESENCE.gone)
        store.state.feedStart = Math.max(store.state.feedStart, feedStart)
        this.#readers.wake(record.id)
        this.#held.review(record)
      },
      pushed: ({ id }) => this.#readers.wake(id),
      effect: (record, values, body) => this.#effects.add(record.id, values, values[1] ? this.#held.outgoing(record, body) : body),
      session: ({ id }, values) => this.#links.setSession(id, values),
      notice: (_, values) => this.#links.notify(values),
    }
    const hooks: Hooks = {
      listeners,
      upgrade: (one) => this.#upgrades.catchUp(one),
      isSettingUp: (one) => setUps.untilMs(one) !== undefined,
    }
    const objects: Objects = new Objects(host, { store, versions, hooks })
    const setUps: SetUps = new SetUps(host, { store, versions, objects })
    this.#host = host
    this.#memory = memory
    this.#store = store
    this.#versions = versions
    this.#objects = objects
    this.#effects = new Effects(host, store, objects)
    this.#readers = new Readers(host, store, objects)
    this.#held = new HeldCalls(host, { store, versions, objects, setUps, onOrder: (object, order) => this.#links.send(object, order) })
    this.#links = new Links(host, store, objects, this.#held)
    this.#upgrades = new Upgrades(host, { store, versions, objects, setUps, held: this.#held, onCarried: (id) => this.#readers.wake(id) })
  }

  get lacksEnv(): boolean {
    return this.#versions.current.importsEnv && this.#store.state.env === undefined
  }

  get openEffects(): number {
    return this.#store.state.openEffects
  }

  get condition(): { readonly isFull: boolean; readonly notUpgraded: number; readonly paused: number } {
    return { isFull: this.#store.isFull, notUpgraded: this.#store.state.notUpgraded, paused: this.#objects.paused }
  }

  /** Whether a step of the time of day leaves all timers right. Older builds set theirs by the time of day. */
  get bearsSteps(): boolean {
    const { modules, version } = this.#store.state
    const isSteady = (one: number): boolean => this.#versions.code(one).hasSteadyTimers
    return !Number.isFinite(this.#objects.records.firstTimer.atMs) || [...modules, version].every(isSteady)
  }

  /** Requests and other work take turns. @returns 1 if more may be left. */
  step(budget: number): 0 | 1 {
    const { state } = this.#store
    if (state.incarnation === '') {
      state.incarnation = this.#host.secretBytes(16).toString('hex')
      if (!this.lacksEnv) this.#makeMainObject()
    }
    const leadMs = this.#host.lead() || undefined
    if (leadMs !== state.leadMs) Object.assign(state, { leadMs, untold: [0, 0] })
    for (let left = budget; left >= 0; left--) {
      const request = this.#host.receive()
      // Another notice may follow, and name the timer that is due.
      const isNotice = request !== undefined && this.#serve(request)
      const hasWorked = !isNotice && this.#work()
      this.#effects.flush()
      this.#links.flush()
      if (state.readers.size + state.links.size > 0) state.tickMs ??= this.#host.now() + LINK_SWEEP_MS
      if (request !== undefined || hasWorked) continue
      const never = Number.POSITIVE_INFINITY
      this.#host.wake(Math.min(this.#objects.records.firstTimer.atMs, state.tickMs ?? never, state.sweep?.atMs ?? never, this.#held.dueMs))
      return 0
    }
    return 1
  }

  save(): void {
    this.#objects.awake.saveAll()
    this.#objects.awake.spools.unload()
    this.#store.saveState()
  }

  /** Takes the state that a shared heap has left. */
  enter(): void {
    const parts = { store: this.#store, objects: this.#objects, effects: this.#effects, links: this.#links }
    enterSharedState(this.#host, this.#versions.current, parts)
    this.#upgrades.begin()
    this.save()
  }

  /** Goes on in the place of a later state, whose numbers of effects and events must not be used again. Each heap hears of it when it wakes. */
  rewind(): void {
    const { state } = this.#store
    const firstNumber = Math.floor(this.#host.now()) * 1000
    const counts = { rewinds: state.rewinds + 1, firstPosition: firstNumber, lastEffect: Math.max(state.lastEffect, firstNumber) }
    if (state.poll !== undefined) this.#host.answer(state.poll.ticket, noEffectsAnswer(state.incarnation))
    Object.assign(state, counts, { poll: undefined, isPollRewound: true })
    this.#readers.dropAll()
    this.#links.dropAll()
    this.#held.dropAll()
    this.save()
  }

  /**
   * Tries a new build on some objects, and changes nothing. It must have been saved.
   *
   * @returns the report, and a function that makes the build the present one. That needs a saved shard too.
   * @throws Error
   */
  prepareUpgrade(
    next: NextBuild,
    limits: Parameters<Upgrades['rehearse']>[1],
  ): { readonly report: UpgradeReport; readonly commit: () => void } {
    const { state } = this.#store
    const memory = this.#memory
    const plan = planMigrations(this.#versions.current.module, next.module)
    this.#versions.requireMigrations(next.module)
    const neededBytes = 2 * this.#versions.current.module.length - this.#versions.spareBytes
    const lacksRoom = !next.isRepeated && this.#store.roomBytes + next.maxMemoryBytes - memory.maxBytes < neededBytes
    // Former versions are given up only once the last upgrade has reached all objects.
    const waiting = lacksRoom && state.sweep !== undefined ? 'wait until the last upgrade has ended, ' : ''
    if (next.maxMemoryBytes < memory.lengthBytes || lacksRoom)
      throw new Error(`the shard has no room for one more version of the class; ${waiting}delete objects, or give the workload more memory`)
    const code = this.#versions.load(next.module, next.maxMemoryBytes)
    const [{ envChange = {} } = {}]: { envChange?: object }[] = next.firstPart
      ? JSON.parse(Buffer.from(next.firstPart).toString('utf8', 1))
      : []
    const { answer, env } = this.#upgrades.changeEnv(code, envChange)
    if (answer[0] === 'E'.charCodeAt(0)) throw new Error(JSON.parse(answer.toString('utf8', 1)).message)
    const report = next.isRepeated ? untried(state.objects) : { ...this.#upgrades.rehearse({ code, env }, limits), ...plan.report }
    const commit = (): void => {
      memory.maxBytes = next.maxMemoryBytes
      // The present version may have come from a shared heap, or from an older node.
      if (!state.releasedSettings?.has(state.version)) keepSettings(state)
      // The env may have changed since the trial.
      this.#setEnv(this.#upgrades.changeEnv(code, envChange).env)
      if (next.isRepeated) {
        this.#versions.reload()
        this.#upgrades.retry()
      } else this.#upgrades.begin({ code, env: state.env })
      // Other settings may be the cure for the objects that could not be carried.
      if (!next.isRepeated || state.notUpgraded > 0) keepSettings(state)
      state.traps.clear()
      this.save()
    }
    return { report, commit }
  }

  /** @returns whether it was the notice of a trap. */
  #serve(request: Buffer): boolean {
    const host = this.#host
    const kind = String.fromCharCode(request[0] ?? 0)
    this.#objects.blame()
    let name = NAME_FIRST_LETTERS.includes(kind) ? plainNameIn(request) : undefined
    if (name === undefined) {
      const [list, body] = listIn(request)
      if (list === undefined || !LETTERS.includes(kind)) host.answer(-1, badRequest(NO_CALL))
      else if (kind === CLASS_REQUEST.node) this.#serveNode(list, body)
      else if (kind === CLASS_REQUEST.feedWaits) this.#readers.wait(list, request.length)
      else if (kind === CLASS_REQUEST.names) host.answer(-1, this.#objects.records.list(list))
      else if (kind === CLASS_REQUEST.jsonCall && list[1] === SOCKETS_METHOD && list[2] !== 'join')
        this.#links.serve(String(list[0]), list.slice(2))
      // The typed encoding begins with the places of the list's items.
      else name = (kind === CLASS_REQUEST.typedCall ? list[Number(Object(list[0])[0])] : list[0]) ?? null
      if (name === undefined) return kind === CLASS_REQUEST.node && list?.[0] === 'trapped'
    }
    if (!isObjectName(name))
      host.answer(-1, badRequest(`the name of an object is a string of at most ${MAX_OBJECT_NAME_LENGTH} characters`))
    else if (this.lacksEnv) host.answer(-1, tooMany(NO_ENV))
    else {
      const piece = this.#objects.readSpooled(request)
      if (piece !== undefined) host.answer(-1, piece)
      if (piece !== undefined) return false
      const ticket = host.hold()
      if (this.#held.holdCall(name, request, ticket)) return false
      const result = this.#objects.call(name, { request, ticket, isOwed: kind === CLASS_REQUEST.feedRead })
      if (isRefusal(result)) host.answer(ticket, this.#answerOf(result))
      else if (ticket < 0) host.answer(ticket, result)
    }
    return false
  }

  /** A gateway shows no message of a program to visitors, so it needs a field to tell them of a full shard. */
  #answerOf(refusal: Refusal): string {
    const isFull = refusal.message === FULL && this.#store.laterRules.apply()
    return isFull ? failureAnswer('ERR_PROGRAM_STOPPED', FULL, { details: { isShardFull: true } }) : refusalAnswer(refusal)
  }

  #serveNode([what, value]: readonly unknown[], body: Buffer): void {
    if (what === 'effects') return this.#effects.poll(Number(value))
    if (what === 'env') {
      const { answer, env } = this.#upgrades.changeEnv(this.#versions.current, value)
      this.#setEnv(env)
      this.#host.answer(-1, answer)
      return value !== undefined && this.#versions.current.importsEnv && !this.lacksEnv ? this.#makeMainObject() : undefined
    }
    if (what === 'result' && mustResultWait(this.#store, body.length)) return this.#host.answer(-1, tooMany(RESULT_WAITS))
    if (what === 'result') this.#effects.settle(Number(value), body)
    else if (what === 'trapped') this.#takeNotice(JSON.parse(body.toString()))
    else return this.#host.answer(-1, badRequest(`the program is older than the request ${JSON.stringify(what)}`))
    this.#host.answer(-1, 'J')
  }

  /** Hears that the thread was ended in the work of an object, as a slow built-in function can make it. */
  #takeNotice({ object, upgrade, held, ...note }: { object?: number; upgrade?: boolean; held?: number }): void {
    if (held !== undefined) this.#held.giveUp(held, `the call was stopped because ${STUCK}`)
    const record = this.#objects.byId(object)
    if (record === undefined) return
    this.#objects.countTrap(record)
    if (upgrade && record.offered < this.#store.state.version) this.#upgrades.giveUp(record, STUCK)
    else if (Object.keys(note).length > 0) this.#objects.giveUp(record, JSON.stringify(note))
  }

  #setEnv(env: string | undefined): void {
    const { state } = this.#store
    if (env !== state.env) Object.assign(state, { env, envChanges: state.envChanges + 1 })
  }

  #makeMainObject(): void {
    this.#objects.call('', { request: nodeRequest('make') })
  }

  /** Does one piece of each kind of work that no request has asked for. @returns false if there was none. */
  #work(): boolean {
    const { state } = this.#store
    const nowMs = this.#host.now()
    const { atMs, id } = this.#objects.records.firstTimer
    if (atMs <= nowMs) this.#fire(id)
    const hasTold = this.#tellOfStep()
    if (state.tickMs !== undefined && state.tickMs <= nowMs) {
      state.tickMs = undefined
      this.#readers.tick()
      this.#links.tick()
    }
    const isSweepDue = state.sweep !== undefined && state.sweep.atMs <= nowMs
    if (isSweepDue) this.#upgrades.sweep()
    const hasRead = this.#readers.work()
    const hasUnlinked = this.#links.work()
    return this.#held.work() || atMs <= nowMs || isSweepDue || hasRead || hasUnlinked || hasTold
  }

  /** After a step, a schedule for a time of day may be due sooner than the index says. So each object with a timer gets a turn. */
  #tellOfStep(): boolean {
    const { state } = this.#store
    if (state.untold === undefined) return false
    const { atMs, id } = this.#objects.records.timerFrom(state.untold)
    state.untold = Number.isFinite(atMs) ? [atMs, id + 1] : undefined
    if (state.untold !== undefined) this.#fire(id)
    return true
  }

  #fire(id: number): void {
    const record = this.#objects.byId(id)
    if (record === undefined) throw new Error('a timer has no object')
    this.#objects.blame(record)
    this.#objects.fire(record)
  }
}

/** The name with which a request begins, if that is quick to tell and the request is for that object. */
function plainNameIn(request: Buffer): unknown {
  if (request[2] !== QUOTE) return undefined
  let end = 3
  while (end < request.length && request[end] !== QUOTE) if (request[end++] === BACKSLASH) return undefined
  const mayBeForSockets = request[end + 3] === SOCKETS_TAIL[3] && request.indexOf(SOCKETS_TAIL, end) === end
  return mayBeForSockets ? undefined : request.toString('utf8', 3, end)
}

function listIn(request: Buffer): readonly [list: readonly unknown[] | undefined, body: Buffer] {
  try {
    const [list, body] = readMessage(request)
    return [Array.isArray(list) ? list : undefined, body]
  } catch {
    return [undefined, request]
  }
}
