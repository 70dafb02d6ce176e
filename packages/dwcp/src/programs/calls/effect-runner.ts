import { createHash } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { LinkedAbort, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import { DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'
import {
  decodeEffects,
  type Effect,
  encodeEffectResult,
  encodeEffectsPoll,
  encodeError,
  encodeResult,
  MAX_MESSAGE_BYTES,
} from '@dwcp/program/internal/wire'
import { RETRY_MS } from '../../limits.js'
import type { EffectUse, OwnedProgram } from '../../workloads/owned-programs.js'
import { allowedHosts } from './allowed-hosts.js'
import { Downloads } from './downloads.js'
import { EffectTurns } from './effect-turns.js'
import { whyEffectsFail } from './effect-uses.js'
import { type CallParts, OutgoingCalls } from './outgoing-calls.js'
import { fetchFor } from './outgoing-fetch.js'
import type { EffectOptions } from './program-types.js'
import { isPutOff, PUT_OFF_MS } from './put-off-results.js'

/** The name that a restored copy has had until a backup was taken. */
export interface Original {
  readonly workload: WorkloadId
  readonly untilMs: number
}

export interface EffectParts extends CallParts {
  readonly options: EffectOptions
  /** Resolves when no restore of the cluster is under way, with the originals of a workload that is a copy. */
  readonly restored: (workload: WorkloadId, signal: AbortSignal) => Promise<readonly Original[]>
  /** Aborted when the node begins to close. */
  readonly closing: AbortSignal
}

const EFFECT_TIMEOUT_MS = 60_000
const MAX_OPEN_EFFECTS = 64

/**
 * Carries out the effects of one program while it runs on this node. The program gives an effect only when the state that asked for it is
 * durable, and gives it to each new runner until it has taken a result. So nothing is kept here that would have to survive.
 */
export class EffectRunner {
  readonly #program: OwnedProgram
  readonly #parts: EffectParts
  readonly #isAllowed: (url: URL) => boolean
  readonly #downloads: Downloads
  readonly #turns: EffectTurns
  readonly #calls: OutgoingCalls
  /** Whether the program has had no effect to give since this runner or its code began. A former runner may have begun those before. */
  #hasCaughtUp = false
  /** How many results the program has been given and has not taken yet. */
  #givenCount = 0
  #originals: readonly Original[] | undefined

  constructor(program: OwnedProgram, parts: EffectParts) {
    this.#program = program
    this.#parts = parts
    this.#isAllowed = allowedHosts(parts.options.allowFetch ?? [])
    this.#calls = new OutgoingCalls(program, parts)
    const options = { ...parts.options, effectTimeoutMs: parts.options.effectTimeoutMs ?? EFFECT_TIMEOUT_MS }
    this.#downloads = new Downloads({ options, clock: parts.clock, signal: program.signal })
    const maxOpen = options.maxOpenEffects ?? MAX_OPEN_EFFECTS
    this.#turns = new EffectTurns({ maxOpen, clock: parts.clock, isBehind: () => this.#givenCount > 0 })
    setMaxListeners(0, program.signal)
  }

  /** Resolves when the program has left. */
  async run(): Promise<void> {
    const { signal } = this.#program
    let after = 0
    let maxMemoryBytes: number | undefined
    const onHeld = (): void => void (this.#hasCaughtUp = true)
    while (!signal.aborted) {
      try {
        this.#originals ??= await this.#parts.restored(this.#program.id, signal)
        // A program that has fallen asleep with nothing under way begins no effect before something else wakes it.
        if (this.#program.sleep?.isBusy === false) {
          onHeld()
          await unlessAborted(signal, this.#program.sleep.ended)
        }
        // A class cannot see its limit, and needs it to keep a reserve.
        if (after === 0 || maxMemoryBytes === undefined) maxMemoryBytes = await this.#program.maxMemoryBytes()
        // The program holds the request while it sleeps, and a small Buffer would keep its whole pool in memory.
        const answer = await this.#program.request(
          new Uint8Array(encodeEffectsPoll(after, maxMemoryBytes)),
          this.#hasCaughtUp ? undefined : onHeld,
        )
        // An upgrade gives no bytes, and the new program may count from 1.
        if (answer.length === 0) {
          after = 0
          this.#hasCaughtUp = false
        }
        const effects = answer.length === 0 ? [] : decodeEffects(answer)
        for (const effect of effects) {
          after = effect.id
          void this.#settle(effect)
        }
      } catch (error) {
        await this.#pauseAfter(error, 'its effects could not be read')
      }
    }
  }

  async #settle(effect: Effect): Promise<void> {
    const { signal } = this.#program
    let result = encodeEffectResult(effect.id, await this.#carryOut(effect).catch(encodeError))
    if (result.length > MAX_MESSAGE_BYTES)
      result = encodeEffectResult(effect.id, encodeError(new RangeError(`it was carried out, but its result is larger than 1 MiB`)))
    // What fails because this node closes has not failed for the program. The next runner carries it out again.
    while (!signal.aborted && !this.#parts.closing.aborted) {
      try {
        if (!isPutOff(await this.#give(result))) return
        await sleepUntilAborted(this.#parts.clock, PUT_OFF_MS, signal)
      } catch (error) {
        // The same result would trap again.
        if (isDwcpError(error, 'ERR_WORKLOAD_TRAPPED') || isDwcpError(error, 'ERR_WORKLOAD_LIMIT'))
          result = encodeEffectResult(effect.id, encodeError(error))
        await this.#pauseAfter(error, 'the result of an effect was not taken')
      }
    }
  }

  async #give(result: Uint8Array): Promise<Uint8Array> {
    this.#givenCount++
    try {
      return await this.#program.request(result)
    } finally {
      this.#givenCount--
    }
  }

  async #carryOut(effect: Effect): Promise<Uint8Array> {
    const { id: workload, signal } = this.#program
    const { clock, logger, options, rules } = this.#parts
    const tenant = rules.tenantOf(workload)
    // A restore renumbers effects from its time in microseconds. So a lower number was given by the original, and keeps its key.
    const author = this.#originals?.find(({ untilMs }) => effect.id < untilMs * 1000)?.workload ?? workload
    if (effect.kind === 'call') return this.#calls.make(effect, nameFor(author, effect.incarnation), !this.#hasCaughtUp)
    const served = this.#downloads.serve(effect)
    if (served !== undefined) return served
    const use: EffectUse = effect.kind === 'fetch' ? { kind: 'fetch', name: originOf(effect.url) } : { kind: 'function', name: effect.name }
    // What this node refuses too is no reason to stay here.
    using _use = whyEffectsFail(this.#parts, workload, [use]) === undefined ? this.#program.noteUse(use) : undefined
    const turn = await this.#turns.take()
    const timeoutMs = options.effectTimeoutMs ?? EFFECT_TIMEOUT_MS
    const what = effect.kind === 'fetch' ? 'fetch' : effect.name
    using abort = new LinkedAbort(signal).abortAfter(clock, timeoutMs, () =>
      Object.assign(new Error(`${what} has not ended within ${timeoutMs} ms (effectTimeoutMs)`), { name: 'TimeoutError' }),
    )
    // The key goes to strangers, and must not tell them the name under which the program calls other workloads.
    const context = { workload, idempotencyKey: nameFor(author, effect.key), signal: abort.signal }
    try {
      signal.throwIfAborted()
      const rights = { tenant, allowFetch: options.allowFetch ?? [], isAllowed: this.#isAllowed }
      if (effect.kind === 'fetch')
        return await this.#downloads.start(effect, context, (aborted) => fetchFor(effect, { ...context, ...rights, signal: aborted }))
      if (tenant !== undefined && !tenant.effects?.includes(effect.name))
        throw new DwcpError('ERR_CORE_DENIED', `the spec of the tenant ${tenant.name} has no function "${effect.name}" in "effects"`)
      const functions = options.effects ?? {}
      const run = Object.hasOwn(functions, effect.name) ? functions[effect.name] : undefined
      if (run === undefined) throw new DwcpError('ERR_CORE_DENIED', `the node has no function "${effect.name}": give it one in "effects"`)
      return encodeResult(await unlessAborted(abort.signal, Promise.resolve(Reflect.apply(run, context, effect.args))))
    } catch (error) {
      if (isDwcpError(error, 'ERR_CORE_DENIED')) logger.warn({ workload, error }, 'an effect was refused')
      throw error
    } finally {
      void this.#turns.end(turn, this.#downloads.connectionOf(effect))
    }
  }

  async #pauseAfter(error: unknown, what: string): Promise<void> {
    const { id: workload, signal } = this.#program
    if (!signal.aborted) this.#parts.logger.warn({ workload, error }, `${what}; trying again`)
    await sleepUntilAborted(this.#parts.clock, RETRY_MS, signal)
  }
}

const originOf = (url: string): string => (URL.canParse(url) ? new URL(url).origin : '')

/** The workload is part of it, since a copy that was restored under another name has the same incarnation, and counts on by itself. */
const nameFor = (workload: WorkloadId, secret: string): string =>
  createHash('sha256').update(`${secret} ${workload}`).digest('hex').slice(0, 32)
