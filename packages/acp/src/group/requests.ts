import { randomInt } from 'node:crypto'
import { PendingMap } from '@dwcp/base'
import type { CommandId } from '@dwcp/interface'
import { groupError } from './state/group-errors.js'
import type { Outcome } from './state/state-machines.js'

const NO_BYTES = new Uint8Array(0)
const ignore = (): void => undefined

export interface Applied {
  readonly index: number
  readonly result: Uint8Array
}

/** Says why requests cannot be answered now, if that is known. */
type Problem = () => string | undefined

/** A request that waits until it is answered or its signal aborts. */
class Waiting<Key, Result> {
  readonly answer: Promise<Result>
  /** Whether it was sent, and so may be in a log. */
  wasSent = false
  /** Whether it was already waiting at the last {@link Requests.repeat}. */
  wasPendingLastRound = false
  readonly #others: PendingMap<Key, unknown>
  readonly #key: Key
  readonly #signal: AbortSignal | undefined
  readonly #problem: Problem
  #resolve: (result: Result) => void = ignore
  #reject: (reason: unknown) => void = ignore

  constructor(others: PendingMap<Key, unknown>, key: Key, signal: AbortSignal | undefined, problem: Problem) {
    this.answer = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    this.#others = others
    this.#key = key
    this.#signal = signal
    this.#problem = problem
    if (signal) listenForAbort(signal, this)
  }

  resolve(result: Result): void {
    this.#leave()
    this.#resolve(result)
  }

  reject(reason: unknown): void {
    this.#leave()
    this.#reject(reason)
  }

  cancel(reason: unknown): void {
    const problem = this.#problem()
    const why = problem === undefined ? '' : `. It waited because ${problem}`
    const text = `the command was cancelled before its outcome was known; it may still be applied${why}`
    this.reject(this.wasSent ? groupError('ERR_LOG_OUTCOME_UNKNOWN', text, { cause: reason }) : cancelledBy(reason, why))
  }

  #leave(): void {
    this.#others.delete(this.#key)
    if (this.#signal) stopListening(this.#signal, this)
  }
}

class WaitingProposal extends Waiting<CommandId, Applied> {
  proposal: Uint8Array = NO_BYTES
  /** Whether it must be sent once more, although it was sent. */
  isOwed = false
}

class WaitingRead extends Waiting<number, number> {
  /** The index that must be applied here before the read is answered. */
  index: number | undefined
}

/** The requests of this member's application that wait: commands until they are applied here, reads until the index that they need is. */
export class Requests {
  readonly #proposals = new PendingMap<CommandId, WaitingProposal>()
  readonly #reads = new PendingMap<number, WaitingRead>()
  /** Begins at a random number, because answers to reads of an earlier run may still arrive, and are outdated. */
  #nextRead: number = randomInt(2 ** 47)
  readonly #problem: Problem

  constructor(problem: Problem = () => undefined) {
    this.#problem = problem
  }

  /** Sends a proposal with `send`, which returns whether it may be in a log now. Resolves once the command is applied here. */
  propose(id: CommandId, proposal: Uint8Array, send: (proposal: Uint8Array) => boolean, signal?: AbortSignal): Promise<Applied> {
    if (this.#proposals.has(id)) return Promise.reject(new RangeError(`command "${id}" is already in progress`))
    if (signal?.aborted) return Promise.reject(cancelledBy(signal.reason))
    const waiting = new WaitingProposal(this.#proposals, id, signal, this.#problem)
    waiting.proposal = proposal
    this.#proposals.set(id, waiting)
    try {
      waiting.wasSent = send(proposal)
    } catch (error) {
      waiting.reject(error)
    }
    return waiting.answer
  }

  /** Asks the leader with `requestIndex` for the index that the read needs. @returns the applied index that the read sees. */
  read(requestIndex: (id: number) => void, signal?: AbortSignal): Promise<number> {
    if (signal?.aborted) return Promise.reject(cancelledBy(signal.reason))
    const id = this.#nextRead
    this.#nextRead += 1
    const waiting = new WaitingRead(this.#reads, id, signal, this.#problem)
    this.#reads.set(id, waiting)
    try {
      requestIndex(id)
    } catch (error) {
      waiting.reject(error)
    }
    return waiting.answer
  }

  /** Sends waiting requests again: all of them to a new leader, and to the same one only those that already waited at the last call. */
  repeat(isNewLeader: boolean, send: (proposal: Uint8Array) => boolean, requestIndex: (id: number) => void): void {
    for (const waiting of this.#proposals.values()) {
      if (isNewLeader || waiting.wasPendingLastRound || !waiting.wasSent) waiting.wasSent = send(waiting.proposal) || waiting.wasSent
      waiting.wasPendingLastRound = true
    }
    for (const [id, waiting] of this.#reads) {
      if (waiting.index === undefined && (isNewLeader || waiting.wasPendingLastRound)) requestIndex(id)
      waiting.wasPendingLastRound = true
    }
  }

  /** Offers the proposals that were not sent, or all of them, to a protocol that repeats by itself what it has taken. */
  submitAgain(isAll: boolean, send: (proposal: Uint8Array) => boolean): void {
    for (const waiting of this.#proposals.values()) {
      if (!isAll && waiting.wasSent && !waiting.isOwed) continue
      waiting.isOwed = !send(waiting.proposal)
      waiting.wasSent ||= !waiting.isOwed
    }
  }

  applied(index: number, outcome: Outcome | 'nothing'): void {
    if (outcome === 'nothing') return
    const waiting = this.#proposals.get(outcome.id)
    if (outcome.result) waiting?.resolve({ index, result: outcome.result })
    else {
      const text = `command "${outcome.id}" was repeated too late, or its state machine has failed at it: the group does not know whether it was applied`
      waiting?.reject(groupError('ERR_LOG_OUTCOME_UNKNOWN', text, { retryable: false }))
    }
  }

  setReadIndex(id: number, index: number): void {
    const read = this.#reads.get(id)
    if (read) read.index ??= index
  }

  /** Answers the reads whose index is applied now. */
  appliedUpTo(appliedIndex: number): void {
    for (const waiting of this.#reads.values())
      if (waiting.index !== undefined && waiting.index <= appliedIndex) waiting.resolve(appliedIndex)
  }

  fail(reason: unknown): void {
    const text = 'this member can no longer find out the outcome; the command may still be applied'
    const unknown = groupError('ERR_LOG_OUTCOME_UNKNOWN', text, { cause: reason })
    for (const waiting of this.#proposals.values()) waiting.reject(waiting.wasSent ? unknown : reason)
    for (const waiting of this.#reads.values()) waiting.reject(reason)
  }
}

interface Abortable {
  cancel(reason: unknown): void
}

interface SharedAbortListener {
  readonly waiting: PendingMap<Abortable, Abortable>
  readonly listener: () => void
}

/** Requests with the same signal share one listener, because adding a listener takes longer the more there are. */
const sharedListeners = new WeakMap<AbortSignal, SharedAbortListener>()

function listenForAbort(signal: AbortSignal, waiting: Abortable): void {
  const all = sharedListeners.get(signal) ?? listen(signal)
  all.waiting.set(waiting, waiting)
}

function stopListening(signal: AbortSignal, one: Abortable): void {
  const all = sharedListeners.get(signal)
  if (!all?.waiting.delete(one) || all.waiting.size > 0) return
  signal.removeEventListener('abort', all.listener)
  sharedListeners.delete(signal)
}

function listen(signal: AbortSignal): SharedAbortListener {
  const waiting = new PendingMap<Abortable, Abortable>()
  const all = {
    waiting,
    listener: (): void => {
      for (const one of waiting.values()) one.cancel(signal.reason)
    },
  }
  sharedListeners.set(signal, all)
  signal.addEventListener('abort', all.listener, { once: true })
  return all
}

const cancelledBy = (reason: unknown, why = ''): Error =>
  groupError('ERR_LOG_REFUSED', `the request was cancelled; it had no effect${why}`, { cause: reason })
