import { randomBytes } from 'node:crypto'
import { ByteReader, ByteWriter, messageOf } from '@dwcp/base'
import type { DwcpError } from '@dwcp/interface'
import { invalidState, unsupported, wasmError } from '../errors.js'
import { instantiate, type ProgramInstance } from '../module/class-engine.js'
import { type EngineMemory, engine } from '../module/engine-types.js'
import { MAX_LOG_BYTES, STEADY_EXPORT, WASI_MODULE } from '../module/host-functions.js'
import { type CheckedModule, WASM_PAGE_BYTES } from '../module/module-check.js'
import { PATCHED_MEMORY, PATCHED_START, patchedGetter, patchedSetter } from '../module/module-patch.js'
import { flatMemory, type ProgramMemory } from '../module/program-memory.js'
import { asksForChanges, changesSoFar, newsOf, type Survey, snapshotOf } from '../quickjs/changed-variables.js'
import { SECRET_KEY_BYTES, SecretRandom } from '../secret-random.js'
import { SeededRandom } from '../seeded-random.js'
import { instantiateShard, type ShardInstance } from '../shard/shard-instance.js'
import { type Answer, ClientRequests, type WorkloadRequest } from './client-requests.js'
import { CryptoResults } from './crypto-results.js'
import { MAX_CURRENT_WORK_BYTES } from './current-work.js'
import { type HostState, INPUT_DIGEST_BYTES } from './host-state.js'
import type { ProgramOptions } from './instance-options.js'
import { extendInputDigest, type SliceInput } from './slice-input.js'
import { Failure, trapError } from './trap-error.js'
import { wasiImports } from './wasi.js'

/** With what the host adds, the reason of a failure still fits into its record. */
const MAX_REASON_LENGTH = 850
const MAX_NOTE_BYTES = 32 << 10
/** A program that has gone idle this often in front of a request for which it has no room will never make room. */
const MAX_BLOCKED_SLICES = 10

/**
 * One instance of a module, whose whole state can be read and set. It is deterministic: what it does follows from the inputs of its
 * slices alone, so it has no clock and no thread.
 */
export class Program {
  /** What its pointers refer to. That is its state too, unless it is a class that sleeps. */
  readonly memory: EngineMemory
  readonly pages: ProgramMemory
  readonly instance: ProgramInstance
  readonly sleepers: ShardInstance | undefined
  /** Whether its state is not all in its pages. A slice with the budget 0 puts it there, and does nothing else. */
  isUnsaved = false
  readonly hasTimeOfDay: boolean
  readonly isClass: boolean
  readonly isHeapFull = (): boolean => this.isClass && this.#begun && Boolean(this.#call('full'))
  finished = false
  /** Whether the last slice left more to do. */
  more = true
  slices = 0
  /** The program's steady time in the last slice, and how far that is ahead of its time of day. */
  nowMs = 0
  leadMs = 0
  wakeMs: number | undefined
  /** Whether the last slice has received a request. */
  hasReceived = false
  /** The requests that were open in the slice that is running or has trapped. */
  readonly opened: WorkloadRequest[] = []
  /** How many bytes of new requests one slice is shown at most. */
  admitBytes: number = Number.POSITIVE_INFINITY
  readonly #module: CheckedModule
  readonly #hasSteadyTimers: boolean
  readonly #options: ProgramOptions
  readonly #crypto = new CryptoResults()
  #clientRequests: ClientRequests
  #random: SeededRandom
  #secret: SecretRandom | undefined
  /** What the program has said of its work since it has received a request, through `note` or `fail`. */
  #note: string | undefined
  #seed: number
  #begun = false
  /** The capacity that was too small for the next request, and in how many idle slices the program has offered it. */
  #blocked: { readonly capacityBytes: number; slices: number } | undefined
  #hasDeclined = false
  /** What a class has replied in `enter`. */
  #entered: Uint8Array | undefined
  /** Takes the replies during `leave`. */
  #leaving: ByteWriter | undefined
  /** The parts that `receive` gives during an upgrade, the next one last. */
  #entering: Uint8Array[] | undefined
  #inputDigest: Uint8Array = new Uint8Array(INPUT_DIGEST_BYTES)

  constructor(module: CheckedModule, options: ProgramOptions) {
    this.#module = module
    this.#options = options
    this.#clientRequests = new ClientRequests(options.limits)
    this.#seed = options.seed
    this.#random = SeededRandom.seeded(options.seed)
    const imports = new Set(module.layout.imports.map(({ name }) => name))
    this.hasTimeOfDay = imports.has('clock_time_get')
    this.isClass = module.source !== undefined
    this.#hasSteadyTimers = module.sleeps === true || module.layout.exports.has(STEADY_EXPORT)
    if (imports.has('random_get'))
      this.#secret = new SecretRandom({ key: options.key ?? new Uint8Array(randomBytes(SECRET_KEY_BYTES)), position: 0 })
    const wasi = wasiImports({
      view: (pointer, lengthBytes) => this.#view(pointer >>> 0, lengthBytes < 0 ? lengthBytes >>> 0 : lengthBytes),
      nowMs: (isTimeOfDay) => this.nowMs - (isTimeOfDay ? this.leadMs : this.#hiddenLeadMs),
      fillRandom: (bytes) => this.#secret?.fill(bytes),
      log: (text) => options.events.onLog(text),
    })
    try {
      const given = { dwcp: this.#imports(), [WASI_MODULE]: wasi }
      this.sleepers = module.sleeps ? instantiateShard(module, given, options.paging, () => this.leadMs) : undefined
      this.instance = this.sleepers ?? instantiate(module, given, options.restoring)
    } catch (cause) {
      throw unsupported(`the engine refuses the module (${messageOf(cause)})`)
    }
    const memory = this.instance.exports[PATCHED_MEMORY]
    if (!(memory instanceof engine.Memory)) throw unsupported('its memory is not to be had')
    this.memory = memory
    this.pages = this.sleepers?.pages ?? flatMemory(memory)
  }

  get inputDigest(): Uint8Array {
    return this.#inputDigest
  }

  get clientRequests(): ClientRequests {
    return this.#clientRequests
  }

  /** Whether a step of its time of day leaves its timers right. An older class sets them by the time of day, so it must have none. */
  get bearsSteps(): boolean {
    if (this.sleepers !== undefined) return this.sleepers.shard().bearsSteps
    return this.#hasSteadyTimers || (this.isClass && !this.more && this.wakeMs === Number.POSITIVE_INFINITY)
  }

  /** A module without steady timers has the time of day as its only clock. */
  get #hiddenLeadMs(): number {
    return this.#hasSteadyTimers ? 0 : this.leadMs
  }

  /**
   * Runs one slice.
   *
   * @param replayed - The requests of a recorded slice, which are shown to this one as if they had arrived.
   * @param cryptoResults - What the import `crypto` gave to that slice.
   * @throws `ERR_WORKLOAD_TRAPPED`. The program must not run on after that.
   */
  slice(nowMs: number, budget: number, replayed: readonly WorkloadRequest[] = [], cryptoResults: readonly Uint8Array[] = []): SliceInput {
    for (const request of replayed) this.#clientRequests.acceptRecorded(request)
    const isSave = budget === 0 && this.sleepers !== undefined
    const requests = isSave ? [] : this.#clientRequests.admit(replayed.length > 0 ? undefined : this.admitBytes)
    const seeds = this.#begun ? undefined : { seed: this.#seed, ...(this.#secret && { key: this.#secret.state().key }) }
    const input: SliceInput = { slice: this.slices, nowMs, budget, requests, ...seeds, ...(this.leadMs && { leadMs: this.leadMs }) }
    this.#inputDigest = extendInputDigest(this.#options.hash, this.#inputDigest, input)
    this.slices++
    this.nowMs = nowMs
    this.isUnsaved = false
    this.#crypto.begin(cryptoResults)
    if (isSave) this.#guarded(() => this.#call('save'))
    if (isSave) return this.#crypto.end(input)
    this.wakeMs = undefined
    this.hasReceived = false
    this.#hasDeclined = false
    this.#noteOpen()
    const status = this.#guarded(() => {
      this.#begin()
      return this.#call('step', budget)
    })
    if (status !== 0 && status !== 1 && status !== 2) {
      throw wasmError('ERR_WORKLOAD_TRAPPED', `step returned ${String(status)} in slice ${input.slice}; 0, 1 and 2 have a meaning`, {
        status,
        slice: input.slice,
      })
    }
    this.opened.length = 0
    this.#workOn(undefined)
    this.isUnsaved = this.sleepers !== undefined
    this.more = status === 1
    this.finished = status === 2
    if (this.#blocked !== undefined && this.#hasDeclined && status === 0) this.#blocked.slices++
    return this.#crypto.end(input)
  }

  /** Tells, once, of a request that blocks all others for good. A program that offers no room at all only asks for the length. */
  takeBlockage(): DwcpError | undefined {
    if (this.#blocked === undefined || this.#blocked.slices < MAX_BLOCKED_SLICES || this.#blocked.capacityBytes === 0) return undefined
    const { capacityBytes } = this.#blocked
    const neededBytes = this.#clientRequests.peek()
    if (neededBytes === undefined || neededBytes <= capacityBytes) return undefined
    this.#blocked.slices = Number.NEGATIVE_INFINITY
    return wasmError(
      'ERR_WORKLOAD_TRAPPED',
      `the program offers ${capacityBytes} bytes for a request of ${neededBytes} and makes no room, so no other request can reach it`,
      { capacityBytes, neededBytes },
    )
  }

  /** How much work is under way that an upgrade would cut off. */
  busy(): number {
    return this.#begun && this.#module.hasLaterImports ? Number(this.#guarded(() => this.#call('busy'), 'busy') ?? 0) : 0
  }

  /** Lets the program write its state for its successor. It must not run afterwards. @throws `ERR_WORKLOAD_TRAPPED` */
  leave(orders: readonly Uint8Array[], survey?: Survey): Uint8Array {
    const news = newsOf(survey, () => snapshotOf(this.#module), this.memory.buffer)
    const parts = news.parts.reduce((all, part) => all.varint(part.length).raw(part), new ByteWriter())
    this.#entering = [...news.orders, ...orders].toReversed()
    this.#guarded(() => {
      this.#begin()
      this.#leaving = parts
      this.#call('leave')
    }, 'leave')
    return parts.finish()
  }

  /**
   * Lets a new program take over the clock, the clients and what `leave` gave. A class may answer the requests that the former one held.
   *
   * @returns what a class has replied, which is its report.
   * @throws `ERR_WORKLOAD_TRAPPED`
   */
  enter(former: HostState, parts: Uint8Array): Uint8Array | undefined {
    const { globals, memoryPages, secret } = this.state(0, 1)
    this.restore({ ...former, globals, memoryPages, ...(secret && { secret }), begun: false, more: true })
    if (this.hasTimeOfDay) this.nowMs = Math.max(this.nowMs + former.sinceMs, Date.now() + this.leadMs)
    const entering: Uint8Array[] = []
    for (const reader = new ByteReader(parts, invalidState); !reader.isAtEnd;) entering.push(reader.take(reader.varint()))
    this.#entering = []
    this.#guarded(() => {
      this.#begin()
      this.#entering = entering.toReversed()
      this.#call('enter')
      if (this.#entering.length > 0) throw new Error(`it has not received ${this.#entering.length} parts of the former program's state`)
    }, 'enter')
    this.#clientRequests.dropHeld()
    this.#entering = undefined
    return this.#entered
  }

  /** Lets a memory from before an upgrade go on with the clock, the random numbers and the clients of its successor. */
  rewind(saved: HostState, present: HostState): void {
    const { begun, finished, globals, leadMs, memoryPages } = saved
    const { secret: laterSecret, ...later } = present
    const secret = saved.secret && (laterSecret ?? this.#secret?.state())
    // The timers in the memory go by its own steady time, and the clock of a namesake may be behind that.
    const nowMs = Math.max(saved.nowMs, present.nowMs, present.nowMs - present.leadMs + leadMs)
    this.restore({
      ...later,
      nowMs,
      leadMs,
      begun,
      finished,
      globals,
      memoryPages,
      ...(secret && { secret }),
      wakeMs: undefined,
      more: true,
    })
    if (this.hasTimeOfDay) this.nowMs += present.sinceMs
    // The memory still has the tickets of requests that were answered long ago. No new request may get one of those.
    this.#clientRequests.dropHeld(saved.mailbox.held?.nextTicket)
    this.tellRewound(begun)
  }

  /** Tells a class that later states of it have used numbers of events and effects, which it must not use again. */
  tellRewound(hasBegun: boolean): void {
    if (this.hasTimeOfDay) this.nowMs = Math.max(this.nowMs, Date.now() + this.leadMs)
    if (!hasBegun || !this.isClass) return
    // It numbers them by a clock that must never go back, and an older class has only its time of day for that.
    if (!this.#hasSteadyTimers) Object.assign(this, { nowMs: this.nowMs - Math.min(0, this.leadMs), leadMs: 0 })
    this.#entering = []
    this.#guarded(() => this.#call('rewind'), 'rewind')
    this.#entering = undefined
  }

  /** @param sinceMs - How much time has passed on the program's clock since the last slice. */
  state(sinceMs: number, budget: number): HostState {
    return {
      begun: this.#begun,
      finished: this.finished,
      memoryPages: this.pages.lengthBytes / WASM_PAGE_BYTES,
      globals: this.#module.mutableGlobals.map((_, position) => this.#global(position)),
      nowMs: this.nowMs,
      leadMs: this.leadMs,
      sinceMs,
      wakeMs: this.wakeMs,
      more: this.more,
      seed: this.#seed,
      random: this.#random.state(),
      slices: this.slices,
      budget,
      inputDigest: this.#inputDigest,
      mailbox: this.#clientRequests.state(),
      ...(this.#secret && { secret: this.#secret.state() }),
    }
  }

  /** Restores everything but the memory's content. Throws `ERR_MIGRATION_UNSUPPORTED` if the state does not fit the module. */
  restore(state: HostState): void {
    const { mutableGlobals, layout } = this.#module
    if (state.globals.length !== mutableGlobals.length)
      throw unsupported(`${state.globals.length} globals arrived, the module has ${mutableGlobals.length}`)
    for (const [position, index] of mutableGlobals.entries()) {
      const bits = state.globals[position]
      const wide = layout.globals[index]?.type === 'i64' || layout.globals[index]?.type === 'f64'
      if (wide !== (typeof bits === 'bigint')) throw unsupported(`global ${index} arrived with the wrong width`)
      this.#call(patchedSetter(position), bits)
    }
    this.pages.growTo(state.memoryPages * WASM_PAGE_BYTES)
    this.#begun = state.begun
    this.finished = state.finished
    this.more = state.more
    this.nowMs = state.nowMs
    this.leadMs = state.leadMs
    this.wakeMs = state.wakeMs
    this.#seed = state.seed
    this.#random = new SeededRandom(state.random)
    if (this.#secret !== undefined) {
      if (state.secret === undefined) throw unsupported('the key of its random_get has not arrived')
      this.#secret = new SecretRandom(state.secret)
    }
    this.slices = state.slices
    this.#inputDigest = state.inputDigest
    this.#clientRequests = new ClientRequests(this.#options.limits, state.mailbox)
  }

  #begin(): void {
    if (this.#begun) return
    this.#begun = true
    this.#call(PATCHED_START)
    // A module that former versions run has had to do without this call, and may make it itself.
    if (this.#module.hasLaterImports) this.#call('_initialize')
    this.#call('init')
  }

  #imports(): Readonly<Record<string, unknown>> {
    return {
      now: () => this.nowMs - this.#hiddenLeadMs,
      random: () => this.#random.unit(),
      wake: (atMs: number) => {
        this.wakeMs = Number.isNaN(atMs) ? undefined : atMs + this.#hiddenLeadMs
      },
      receive: (pointer: number, capacityBytes: number) => this.#receive(pointer >>> 0, capacityBytes >>> 0),
      reply: (pointer: number, lengthBytes: number) => this.#reply(this.#replyAt(pointer >>> 0, lengthBytes >>> 0)),
      hold: () => this.#hold(),
      crypto: (pointer: number, lengthBytes: number) => this.#crypto.answer(this.#view(pointer >>> 0, lengthBytes >>> 0)),
      answer: (ticket: number, pointer: number, lengthBytes: number) => {
        const bytes = this.#replyAt(pointer >>> 0, lengthBytes >>> 0)
        if (this.#entering === undefined || (this.isClass && !this.#leaving))
          this.#answer(this.#clientRequests.answer(ticket, bytes.slice()))
      },
      note: (pointer: number, lengthBytes: number) => {
        const { buffer, byteOffset, length } = this.#view(pointer >>> 0, Math.min(lengthBytes >>> 0, MAX_CURRENT_WORK_BYTES))
        this.#workOn(Buffer.from(buffer, byteOffset, length).toString() || this.opened.at(-1))
      },
      fail: (pointer: number, lengthBytes: number) => {
        const bytes = this.#view(pointer >>> 0, lengthBytes >>> 0)
        const end = bytes.indexOf(0)
        const text = (part: Uint8Array): string => new TextDecoder().decode(part.subarray(0, MAX_NOTE_BYTES))
        if (end >= 0) this.#note = text(bytes.subarray(end + 1))
        throw new Failure(text(end < 0 ? bytes : bytes.subarray(0, end)).slice(0, MAX_REASON_LENGTH))
      },
      log: (pointer: number, lengthBytes: number) => {
        const bytes = this.#view(pointer >>> 0, lengthBytes >>> 0)
        this.#options.events.onLog(new TextDecoder().decode(bytes.subarray(0, MAX_LOG_BYTES)))
      },
    }
  }

  #replyAt(pointer: number, lengthBytes: number): Uint8Array {
    const { maxReplyBytes } = this.#options.limits
    if (lengthBytes > maxReplyBytes) throw new RangeError(`a reply of ${lengthBytes} bytes; ${maxReplyBytes} are allowed (maxReplyBytes)`)
    return this.#view(pointer, lengthBytes)
  }

  #hold(): number {
    const { open } = this.#clientRequests
    const ticket = this.#entering === undefined ? this.#clientRequests.hold() : -1
    if (open !== undefined && ticket >= 0) this.#options.events.onHeld?.(open.client)
    return ticket
  }

  #noteOpen(): void {
    const { open } = this.#clientRequests
    if (open === undefined) return
    this.opened.push(open)
    this.#workOn(open)
  }

  #workOn(work: WorkloadRequest | string | undefined): void {
    this.#note = typeof work === 'string' ? work : undefined
    this.#options.currentWork?.set(work)
    this.#options.events.onWork?.()
  }

  #reply(bytes: Uint8Array): void {
    if (this.#entering === undefined) return this.#answer(this.#clientRequests.reply(bytes.slice()))
    if (this.isClass && asksForChanges(bytes))
      return void this.#entering.push(...changesSoFar(() => snapshotOf(this.#module), this.memory.buffer))
    if (this.#leaving === undefined) return void (this.#entered = this.isClass ? bytes.slice() : undefined)
    const maxBytes = this.#module.maximumPages * WASM_PAGE_BYTES
    if (this.#leaving.length + bytes.length > maxBytes) throw new RangeError(`its state has more than ${maxBytes} bytes`)
    this.#leaving.varint(bytes.length).raw(bytes)
  }

  #receive(pointer: number, capacityBytes: number): number {
    const needed = this.#entering === undefined ? this.#clientRequests.peek() : this.#entering.at(-1)?.length
    if (needed === undefined) return -1
    if (needed > capacityBytes) {
      if (this.#blocked?.capacityBytes !== capacityBytes) this.#blocked = { capacityBytes, slices: 0 }
      this.#hasDeclined = true
      return -(needed + 1)
    }
    this.#blocked = undefined
    this.hasReceived = true
    const target = this.#view(pointer, needed)
    const part = this.#entering?.pop()
    if (part !== undefined) {
      target.set(part)
      return needed
    }
    const received = this.#clientRequests.receive()
    if (received === undefined) return -1
    this.#noteOpen()
    this.#answer(received.abandoned)
    target.set(received.payload)
    return needed
  }

  #answer(answer: Answer | undefined): void {
    if (answer !== undefined) this.#options.events.onAnswer(answer)
  }

  #view(pointer: number, lengthBytes: number): Uint8Array {
    // The constructor checks the bounds. Its RangeError becomes the program's trap.
    return new Uint8Array(this.memory.buffer, pointer, lengthBytes)
  }

  #global(position: number): number | bigint {
    const bits = this.#call(patchedGetter(position))
    if (typeof bits !== 'number' && typeof bits !== 'bigint') throw new TypeError(`global ${position} is a ${typeof bits}`)
    return bits
  }

  #call(name: string, ...values: readonly unknown[]): unknown {
    const target = this.instance.exports[name]
    return typeof target === 'function' ? target(...values) : undefined
  }

  #guarded<Result>(run: () => Result, where?: string): Result {
    try {
      return run()
    } catch (cause) {
      throw trapError(cause, { isClass: this.isClass, slice: this.slices - 1, where, note: this.#note })
    }
  }
}
