// Carries out the steps on a machine that is on. A driver that has only `power-button` can be stopped, and needs none of the other orders.
import { unlessLate } from '@dwcp/base'
import type { Clock, HostedEnd, HostedWorkload } from '@dwcp/interface'
import * as v from 'valibot'
import type { Order } from '../wanted-note.js'
import type { Guest, Progress } from './next-step.js'

/** How long a stop waits for an answer of QEMU, which may hang. */
const ANSWER_MS = 5_000
const UNKNOWN: Guest = { power: 'unknown', isHeld: false, isOutdated: false }
const GuestSchema = v.object({
  power: v.picklist(['running', 'paused', 'crashed', 'shut down']),
  isHeld: v.boolean(),
  isOutdated: v.boolean(),
})
const Heard = v.object({ isHeard: v.literal(true) })
const Killed = v.object({ hasShutDown: v.literal(true) })

/** What this process has done for one order. */
interface Attempt {
  readonly sinceMs: number
  pressedAtMs?: number
  isDeaf?: boolean
  hasKilled?: boolean
  hasResumed?: boolean
  hasShutDown?: boolean
}

/** One run of a machine on this node, and what this process has done to it. */
export class GuestSteps {
  readonly workload: HostedWorkload
  /** When its secrets are to be compared with the stored ones. Absent if it has those. */
  secretsAtMs: number | undefined
  /** Takes the place of the stored order, if that could not be written. */
  unstored: { readonly order: Order | undefined } | undefined
  readonly #clock: Clock
  readonly #closing: AbortSignal
  #attempt: Attempt | undefined
  #end: HostedEnd | undefined

  constructor(workload: HostedWorkload, { clock, closing }: { readonly clock: Clock; readonly closing: AbortSignal }, onEnd: () => void) {
    this.workload = workload
    this.#clock = clock
    this.#closing = closing
    this.expectSecrets(0)
    void workload.finished.then((end) => {
      this.#end = end
      onEnd()
    })
  }

  /** Whether the guest has shut down, and has not lost its power before. */
  get isClean(): boolean {
    return this.#end?.kind === 'exited' || this.#attempt?.hasShutDown === true
  }

  get hasPressed(): boolean {
    return this.#attempt?.pressedAtMs !== undefined
  }

  /** Notes that it may lack a secret, if it can have any. */
  expectSecrets(afterMs: number): void {
    if (this.workload.orders?.['env'] !== undefined) this.secretsAtMs = this.#clock.monotonicMs() + afterMs
  }

  /** Call this for each new order. Its time runs from the first look. */
  beginAnew(): void {
    this.#attempt = undefined
  }

  progress(): Omit<Progress, 'isInherited'> {
    const nowMs = this.#clock.monotonicMs()
    const { hasKilled = false, hasResumed = false, isDeaf = false, pressedAtMs, sinceMs = nowMs } = this.#attempt ?? {}
    const pressedAgoMs = pressedAtMs === undefined ? undefined : nowMs - pressedAtMs
    const secretsInMs = this.secretsAtMs === undefined ? undefined : Math.max(0, this.secretsAtMs - nowMs)
    return { elapsedMs: nowMs - sinceMs, pressedAgoMs, isDeaf, hasKilled, hasResumed, secretsInMs }
  }

  /** @throws if QEMU does not answer, unless the order is a stop */
  async look(order: Order | undefined): Promise<Guest> {
    const look = async (): Promise<Guest> => v.parse(GuestSchema, await this.tell('guest.look', { version: order?.to === 'upgrade' }))
    const isLooked = order !== undefined && this.#end === undefined
    const guest = isLooked ? await (order.to === 'stop' ? unlessLate(this.#clock, ANSWER_MS, look()) : look()) : undefined
    if (order !== undefined) this.#attempt ??= { sinceMs: this.#clock.monotonicMs() }
    if (guest?.power === 'shut down') this.#note({ hasShutDown: true })
    return this.#end === undefined ? (guest ?? UNKNOWN) : { ...UNKNOWN, power: 'ended' }
  }

  async press(): Promise<void> {
    this.#note({ pressedAtMs: this.#clock.monotonicMs() })
    // A machine that is busy or does not answer may hear the next one.
    const isDeaf = this.tell('power-button').then((answer) => !v.is(Heard, answer))
    this.#note({ isDeaf: (await unlessLate(this.#clock, ANSWER_MS, isDeaf)) === true })
  }

  /** A guest that can kill what it runs loses nothing that it has not yet written to its disk. */
  async kill(): Promise<void> {
    const answer = await this.tell('kill').catch(() => undefined)
    this.#closing.throwIfAborted()
    this.#note({ hasKilled: true, hasShutDown: v.is(Killed, answer) })
  }

  async resume(): Promise<void> {
    this.#note({ hasResumed: true })
    await this.tell('resume')
    this.expectSecrets(0)
  }

  async tell(order: string, args: Readonly<Record<string, unknown>> = {}): Promise<unknown> {
    return this.workload.orders?.[order]?.(args, this.#closing)
  }

  #note(done: Partial<Attempt>): void {
    if (this.#attempt !== undefined) Object.assign(this.#attempt, done)
  }
}
