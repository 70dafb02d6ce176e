// Does for one class what its node would: it passes requests, runs effects, undoes traps and upgrades. Its clock stands still.
import timers from 'node:timers/promises'
import { disposable, SharedAbort, unlessAborted } from '@dwcp/base'
import { DwcpError, isDwcpError, nodeRequestHead, type UpgradeReport } from '@dwcp/interface/internal'
import {
  decodeEffects,
  decodeLogLine,
  type Effect,
  encodeEffectResult,
  encodeEffectsPoll,
  encodeError,
  MAX_MESSAGE_BYTES,
} from '@dwcp/program/internal/wire'
import { findChangedVariables, type MigrationPlan, moduleTraits, planMigrations } from '@dwcp/wasm/internal'
import { Downloads } from '../programs/calls/downloads.js'
import { FieldWarnings, withObject } from '../programs/calls/field-warnings.js'
import { Engine, type Outcome, type Ticketed } from './engine.js'
import { carryOut } from './stand-ins.js'
import type { TestLogLine, TestProgramOptions } from './test-types.js'

// They are taken now, since a test may mock the module's timers later.
const { setImmediate: nextTurn, setTimeout: sleep } = timers

interface Asker {
  resolve(answer: Uint8Array): void
  reject(error: unknown): void
}

/** A node's defaults: `effectTimeoutMs`, `stopTimeoutMs`, and how often it tells a busy class of its upgrade. */
const EFFECT_TIMEOUT_MS = 60_000
const STOP_TIMEOUT_MS = 10_000
const NOTICE_MS = 200
/** The real time that a slow stand-in gets for each of those notices. */
const STAND_IN_WAIT_MS = 10
/** A class that begins one effect after another never comes to rest, so the test goes on after this many turns of the event loop. */
const MAX_SETTLING_TURNS = 1000
/** A class that is stopped this often in a row does so whatever it is told. */
const MAX_TRAPS = 100

export class TestHost {
  nowMs: number
  readonly logs: TestLogLine[] = []
  readonly #options: TestProgramOptions
  #engine: Engine
  #module: Uint8Array
  /** The sources of the classes without migrations that it has run. */
  readonly #earlier = new Set<string | undefined>()
  readonly #inbox: Ticketed[] = []
  readonly #askers = new Map<number, Asker>()
  /** The effects whose stand-ins have not answered, by their keys. */
  readonly #open = new Map<string, { readonly abort: AbortController; readonly effect: Effect; readonly dueMs: number }>()
  /** The time limits of downloads. */
  readonly #limits = new Set<{ readonly dueMs: number; run(): void }>()
  readonly #fields = new FieldWarnings(() => String(this.#upgrades))
  #upgrades = 0
  #crashed = new SharedAbort()
  #downloads = this.#openDownloads()
  #lastTicket = 0
  #slices = 0
  #pollTicket = 0
  /** Clients' requests wait for this. */
  #upgrade: Promise<unknown> | undefined

  /** @param first - The request that comes before all others. */
  constructor(module: Uint8Array, options: TestProgramOptions, first: Uint8Array) {
    this.#options = options
    this.nowMs = Math.floor(Number(options.now ?? Date.now()))
    this.#engine = new Engine(module)
    this.#module = module
    this.#tell(first)
    this.#poll(0)
    this.#run()
  }

  /** Gives the answer when the class has come to rest. */
  async request(payload: Uint8Array): Promise<Uint8Array> {
    try {
      return await this.ask(payload)
    } finally {
      await this.settle()
    }
  }

  async ask(payload: Uint8Array): Promise<Uint8Array> {
    if (payload.length > MAX_MESSAGE_BYTES)
      throw new DwcpError('ERR_WORKLOAD_LIMIT', `a request of ${payload.length} bytes; ${MAX_MESSAGE_BYTES} are allowed`)
    while (this.#upgrade !== undefined) await this.#upgrade
    return new Promise((resolve, reject) => {
      this.#tell(payload, { resolve, reject })
      this.#run()
    })
  }

  /** Waits for the stand-ins that need no timer and no I/O, and for what follows from their results. */
  async settle(): Promise<void> {
    for (let turns = 0, idle = 0; idle < 3 && turns < MAX_SETTLING_TURNS; turns++) {
      const slices = this.#slices
      await nextTurn()
      idle = slices === this.#slices ? idle + 1 : 0
    }
  }

  async advance(ms: number): Promise<void> {
    const endMs = this.nowMs + ms
    await this.settle()
    while (this.nowMs < endMs) {
      const dueMs = Math.min(this.#engine.wakeMs, ...[...this.#open.values(), ...this.#limits].map((one) => one.dueMs), endMs)
      this.nowMs = Math.max(this.nowMs, Math.ceil(dueMs))
      for (const { abort, effect, dueMs: limitMs } of this.#open.values()) if (limitMs <= this.nowMs) abort.abort(timeoutOf(effect))
      for (const limit of this.#limits) if (limit.dueMs <= this.nowMs && this.#limits.delete(limit)) limit.run()
      const answered = this.#askers.size
      this.#run()
      if (this.#open.size > 0 || this.#askers.size !== answered) await this.settle()
    }
  }

  async crash(downMs: number): Promise<void> {
    while (this.#upgrade !== undefined) await this.#upgrade
    await this.settle()
    for (const [key, { abort, effect }] of this.#open) {
      // Another workload knows a repeated call, and carries it out once.
      if (effect.kind === 'call') continue
      this.#open.delete(key)
      abort.abort(new Error('the program has crashed'))
    }
    this.#crashed.abort(new Error('the program has crashed'))
    this.#crashed = new SharedAbort()
    this.#downloads = this.#openDownloads()
    this.#engine.replay()
    this.nowMs += downMs
    this.#poll(0)
    this.#run()
    await this.settle()
  }

  async upgrade(module: Uint8Array): Promise<UpgradeReport> {
    while (this.#upgrade !== undefined) await this.#upgrade
    const upgrade = this.#drain().then(() => this.#replace(module))
    const end = (): void => void (this.#upgrade = undefined)
    this.#upgrade = upgrade.then(end, end)
    try {
      return await upgrade
    } finally {
      await this.settle()
    }
  }

  #openDownloads(): Downloads {
    const after = (delayMs: number, run: () => void): Disposable => {
      const limit = { dueMs: this.nowMs + delayMs, run }
      this.#limits.add(limit)
      return disposable(() => void this.#limits.delete(limit))
    }
    return new Downloads({ options: { effectTimeoutMs: EFFECT_TIMEOUT_MS }, clock: { after }, signal: this.#crashed.signal })
  }

  async #drain(): Promise<void> {
    await this.settle()
    for (let waitedMs = 0; !this.#engine.sleeps && this.#engine.isBusy && waitedMs < STOP_TIMEOUT_MS; waitedMs += NOTICE_MS) {
      this.#tell(Buffer.from(nodeRequestHead('drain', waitedMs < STOP_TIMEOUT_MS / 2 ? 1 : 2)))
      this.#run()
      if (this.#open.size > 0) await sleep(STAND_IN_WAIT_MS)
      if (this.#engine.isBusy) await this.advance(NOTICE_MS)
    }
  }

  #replace(module: Uint8Array): UpgradeReport {
    const plan = planMigrations(this.#module, module, { isEarlier: this.#earlier.has(moduleTraits(module).source) })
    const report = this.#engine.sleeps ? this.#upgradeInPlace(module) : this.#handOver(new Engine(module), plan)
    const { migrations, source } = moduleTraits(this.#module)
    if (migrations === undefined) this.#earlier.add(source)
    this.#module = module
    return report
  }

  #upgradeInPlace(module: Uint8Array): UpgradeReport {
    const { trap, replies } = this.#engine.upgrade(this.nowMs, module)
    if (isDwcpError(trap?.cause, 'ERR_WORKLOAD_VERSION')) throw trap.cause
    if (trap !== undefined) throw new DwcpError('ERR_WORKLOAD_TRAPPED', `the upgrade has failed: ${trap.message}`)
    this.#upgrades++
    this.#run()
    return JSON.parse(String(replies.at(-1))).report
  }

  #handOver(next: Engine, plan: MigrationPlan): UpgradeReport {
    const news = findChangedVariables(this.#module, next.module, this.#engine.memory)
    const left = this.#engine.leave(this.nowMs, [...news.orders, ...plan.orders])
    const entered = left.trap ? left : next.enter(this.nowMs, [...news.parts, ...left.replies])
    const { report, obstacles = [] }: { report: UpgradeReport; obstacles?: string[] } = JSON.parse(String(entered.replies.at(-1) ?? '{}'))
    if (entered.trap !== undefined || obstacles.length > 0) {
      this.#engine.replay()
      if (entered.trap) throw new DwcpError('ERR_WORKLOAD_TRAPPED', `the upgrade has failed: ${entered.trap.message}`)
      const remedy = `let them end, or let the new class allow that with \`static interruptible = ${JSON.stringify(obstacles)}\``
      throw new DwcpError('ERR_WORKLOAD_BUSY', `the upgrade would cut off calls or effects that are under way: ${remedy}`)
    }
    this.#engine = next
    this.#upgrades++
    this.#askers.delete(this.#pollTicket)
    this.#take(entered)
    this.#take({ lines: [], replies: [], answers: [...this.#askers.keys()].map((ticket) => ({ ticket, bytes: new Uint8Array(0) })) })
    this.#poll(0)
    this.#run()
    return { ...report, ...plan.report }
  }

  #tell(bytes: Uint8Array, asker?: Asker): number {
    const ticket = ++this.#lastTicket
    if (asker !== undefined) this.#askers.set(ticket, asker)
    this.#inbox.push({ ticket, bytes })
    return ticket
  }

  /** Runs slices until the class waits for a request or for a later time. */
  #run(): void {
    for (let traps = 0; this.#inbox.length > 0 || this.#engine.wakeMs <= this.nowMs; this.#slices++) {
      const request = this.#inbox.shift()
      const outcome = this.#engine.step(this.nowMs, request)
      this.#take(outcome)
      if (outcome.trap === undefined) continue
      const { message, note } = outcome.trap
      const error = new DwcpError('ERR_WORKLOAD_TRAPPED', message)
      this.logs.push({ timeMs: this.nowMs, level: 'error', object: '', text: message })
      if (note !== undefined && ++traps < MAX_TRAPS) {
        this.#inbox.unshift(
          { ticket: ++this.#lastTicket, bytes: Buffer.from(`${nodeRequestHead('trapped')}\0${note}`) },
          ...(request ? [request] : []),
        )
        continue
      }
      const asker = this.#askers.get(request?.ticket ?? 0)
      if (request === undefined || asker === undefined) throw error
      this.#askers.delete(request.ticket)
      asker.reject(error)
    }
  }

  #take({ answers, lines }: Outcome): void {
    for (const line of lines.map(decodeLogLine)) {
      const news = this.#fields.take('', line)
      if (news !== 'repeated') this.logs.push({ timeMs: this.nowMs, ...line })
      if (news === 'new') (this.#options.onWarning ?? emitWarning)(withObject(line))
    }
    for (const { ticket, bytes } of answers) {
      const asker = this.#askers.get(ticket)
      this.#askers.delete(ticket)
      asker?.resolve(bytes)
    }
  }

  #poll(after: number): void {
    this.#askers.delete(this.#pollTicket)
    const resolve = (answer: Uint8Array): void => {
      const effects = decodeEffects(answer)
      for (const effect of effects) if (!this.#open.has(effect.key)) void this.#settleEffect(effect)
      this.#poll(effects.at(-1)?.id ?? after)
    }
    this.#pollTicket = this.#tell(encodeEffectsPoll(after), { resolve, reject: () => this.#poll(after) })
  }

  async #settleEffect(effect: Effect): Promise<void> {
    const abort = new AbortController()
    const entry = { abort, effect, dueMs: effect.kind === 'call' ? Number.POSITIVE_INFINITY : this.nowMs + EFFECT_TIMEOUT_MS }
    this.#open.set(effect.key, entry)
    // A stand-in may call the class, so it must not run in the middle of a slice's answers.
    const carried = Promise.resolve().then(() => carryOut(effect, this.#options, this.#downloads, abort.signal))
    let result = encodeEffectResult(effect.id, await unlessAborted(abort.signal, carried).catch(encodeError))
    if (result.length > MAX_MESSAGE_BYTES)
      result = encodeEffectResult(effect.id, encodeError(new RangeError('it was carried out, but its result is larger than 1 MiB')))
    // Without this turn, an endless chain of effects would keep the test from ever going on.
    await nextTurn()
    if (this.#open.get(effect.key) !== entry) return
    this.#open.delete(effect.key)
    const tellError = (error: unknown): void => void this.#tell(encodeEffectResult(effect.id, encodeError(error)))
    this.#tell(result, { resolve: () => {}, reject: tellError })
    this.#run()
  }
}

function emitWarning(warning: string): void {
  process.emitWarning(warning, 'DwcpWarning')
}

function timeoutOf(effect: Effect): Error {
  const what = effect.kind === 'function' ? effect.name : 'fetch'
  return Object.assign(new Error(`${what} has not ended within ${EFFECT_TIMEOUT_MS} ms (effectTimeoutMs)`), { name: 'TimeoutError' })
}
