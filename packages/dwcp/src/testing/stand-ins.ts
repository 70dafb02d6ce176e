import { createHash } from 'node:crypto'
import { messageOf, unlessAborted } from '@dwcp/base'
import { CLASS_REQUEST, DwcpError } from '@dwcp/interface'
import { decodeResult, type Effect, encodeResult } from '@dwcp/program/internal/wire'
import type { Downloads, FetchEffect, Fetched } from '../programs/calls/downloads.js'
import type { TestProgramOptions } from './test-types.js'

/** The name that `this.workload` has in a stand-in. */
const WORKLOAD = 'test'

/** Gives an effect to its stand-in, and encodes the result. It throws what the class shall get as an error. */
export async function carryOut(
  effect: Effect,
  options: TestProgramOptions,
  downloads: Downloads,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const served = downloads.serve(effect)
  if (served !== undefined) return served
  const idempotencyKey = createHash('sha256').update(effect.key).digest('hex').slice(0, 32)
  if (effect.kind === 'function') {
    const run = own(options.effects, effect.name) ?? lacking(`the function "${effect.name}"`, 'effects')
    return encodeResult(await Reflect.apply(run, { workload: WORKLOAD, idempotencyKey, signal }, effect.args))
  }
  if (effect.kind === 'call') {
    const { workload, object, request } = effect
    // A call is a list in the encoding of a result, but for its first letter.
    const list = decodeResult(
      Buffer.from(
        Buffer.from(request)
          .toString()
          .replace(new RegExp(`^${CLASS_REQUEST.plainCall}`), 'J'),
      ),
    )
    const [, method, ...args]: unknown[] = Array.isArray(list) ? list : []
    const run = own(own(options.programs, workload), String(method)) ?? lacking(`"${String(method)}" of "${workload}"`, 'programs')
    return encodeResult(await Reflect.apply(run, { object }, args))
  }
  return downloads.start(effect, { idempotencyKey, signal }, (aborted) => fetchFrom(options, effect, idempotencyKey, aborted))
}

async function fetchFrom(options: TestProgramOptions, effect: FetchEffect, idempotencyKey: string, signal: AbortSignal): Promise<Fetched> {
  const { method, url, body, redirect } = effect
  const answer = options.fetch ?? lacking(`the fetch of ${url}`, 'fetch')
  const headers = new Headers(effect.headers)
  if (!headers.has('idempotency-key')) headers.set('idempotency-key', idempotencyKey)
  const request = new Request(url, { method, headers, redirect, signal, body: body.length > 0 ? Buffer.from(body) : null })
  const response = await unlessAborted(
    signal,
    Promise.resolve(request)
      .then(answer)
      .catch((error: unknown) => Promise.reject(new TypeError(`fetch of ${new URL(url).host} failed: ${messageOf(error)}`))),
  )
  if (!(response instanceof Response)) throw new TypeError('the stand-in for fetch must return a Response')
  const { status, statusText } = response
  return { status, statusText, url, headers: [...response.headers], body: response.body }
}

const own = <Value>(table: Readonly<Record<string, Value>> | undefined, name: string): Value | undefined =>
  table !== undefined && Object.hasOwn(table, name) ? table[name] : undefined

function lacking(what: string, option: string): never {
  throw new DwcpError('ERR_CORE_DENIED', `the test has no stand-in for ${what}: give testProgram one in "${option}"`)
}
