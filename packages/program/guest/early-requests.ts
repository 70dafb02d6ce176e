// A constructor may read `env`, so a class that imports it keeps its clients' requests until the node has given it.
import type { EnvChange } from '../src/messages/env.js'
import { answer, countUnderWay, type Held, Refusal, refuse } from './calls.js'
import { logError } from './console.js'
import { changeEnv, describeEnv, envStatus } from './env.js'
import { host, RUN_JOBS } from './host.js'
import { objectNamed } from './objects.js'
import { addTimer, dropTimer } from './timers.js'

interface Early {
  readonly held: Held
  readonly serve: () => void
  timer?: number
}

const WAIT_MS = 10_000
const NO_ENV = `the class has not been given its env, so the call was not carried out: see dwcp logs, or upgrade its node if that is older than the class`

const early = new Set<Early>()

/** Is false for nearly all requests, and costs them no closure. */
export const mayHaveToWait = (): boolean => envStatus.isUsed && (envStatus.stored === undefined || early.size > 0)

/** Keeps a client's request if it has come too early, and calls `serve` in a later turn. */
export function waitsForEnv(held: Held, serve: () => void): boolean {
  if (envStatus.stored !== undefined) {
    // No request may overtake those that have waited.
    for (const one of early) release(one)
    return false
  }
  // As for a program that is full, the caller may ask again.
  const refusal = new Refusal('ERR_PROGRAM_BAD_REQUEST', NO_ENV, { isFull: true })
  if (held.ticket === -1) refuse(held, refusal)
  else later({ held, serve }, WAIT_MS, () => refuse(held, refusal))
  return true
}

/** Answers the node's request `env`. */
export function serveEnv(held: Held, change: EnvChange | undefined): void {
  if (change !== undefined) {
    const isFirst = envStatus.stored === undefined
    changeEnv(change)
    if (envStatus.isUsed) makeMainObject()
    // Each gets a turn of its own, so that a trap fails only the request that has caused it.
    if (isFirst) for (const one of [...early]) later(one, 0, one.serve)
  }
  answer(held, `J${JSON.stringify(describeEnv())}`)
}

/** A constructor that throws may lack a setting. It does not stop the program, and is tried again at the next call or change. */
export function makeMainObject(): void {
  try {
    objectNamed('')
  } catch (thrown) {
    logError('the constructor has thrown:', thrown)
  }
}

function later(one: Early, delayMs: number, run: () => void): void {
  dropTimer(one.timer)
  const leave = (): void => void (early.delete(one) && countUnderWay(-1))
  early.add(one)
  countUnderWay(1)
  const fire = (): void => {
    leave()
    run()
  }
  one.timer = addTimer(fire, { owner: 'runtime', dueMs: Date.now() + delayMs, call: one.held, onDropped: leave }).id
}

function release(one: Early): void {
  dropTimer(one.timer)
  one.serve()
  host(RUN_JOBS)
}
