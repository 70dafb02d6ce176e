// Callers that append to ledgers through the HTTP API, and the oracle that compares their answers with the ledgers.
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { vi } from 'vitest'

/** The class that is called. An answer is the place that the entry got, so a ledger shows what became of each call. */
export const LEDGER = `export default class Ledger {
  entries: number[] = []
  append(entry: number) {
    return this.entries.push(entry) - 1
  }
  read() {
    return this.entries
  }
}`

/** How a caller reaches the Service of the API. */
export interface Api {
  /** The addresses of the pods that are ready. */
  readonly addresses: () => readonly string[]
  /** The certificate, which is for the name `api`. */
  readonly ca: string
  readonly token: string
}

/** The entries whose acknowledged place the ledger does not show, and those that it has more than once. */
interface Verdict {
  readonly lost: readonly number[]
  readonly doubled: readonly number[]
}

const CALLERS = 2
const PAUSE_MS = 50
const ATTEMPT_MS = 5000
const RETRY = { timeout: 300_000, interval: 100 }
/** A workload remembers 1,024 idempotency keys, so no caller may get further ahead of a call that is still repeated. */
const MOST_AHEAD = 512

let attempts = 0

/** Calls a method until some pod answers with 200. Each attempt goes to the next pod, as through a Service. */
export function call<Result>(api: Api, workload: string, method: string, args: readonly unknown[], key?: string): Promise<Result> {
  const headers = { authorization: `Bearer ${api.token}`, ...(key !== undefined && { 'idempotency-key': key }) }
  const options = { port: 7480, method: 'POST', path: `/v1/workloads/${workload}/calls/${method}`, servername: 'api', ca: api.ca, headers }
  const attempt = async (): Promise<Result> => {
    const addresses = api.addresses()
    const host = addresses[attempts++ % addresses.length]
    if (host === undefined) throw new Error('no pod is ready')
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ ...options, host, signal: AbortSignal.timeout(ATTEMPT_MS) }, resolve)
        .on('error', reject)
        .end(JSON.stringify(args))
    })
    const body = await text(response)
    if (response.statusCode !== 200) throw new Error(`${workload} at ${host}: ${response.statusCode} ${body}`)
    return JSON.parse(body)
  }
  return vi.waitFor(attempt, RETRY)
}

/** The load on one ledger. It begins at once. */
export class LedgerLoad {
  readonly name: string
  /** The place that was acknowledged for each entry. */
  readonly #places = new Map<number, number>()
  readonly #pending = new Set<number>()
  readonly #api: Api
  readonly #callers: Promise<unknown>
  #next = 0
  #isStopped = false
  #longestMs = 0

  constructor(api: Api, name: string) {
    this.name = name
    this.#api = api
    this.#callers = Promise.all(Array.from({ length: CALLERS }, () => this.#keepCalling()))
  }

  /** Waits until all earlier calls and some more are answered, and then compares every answer so far with the ledger. */
  async judge(): Promise<Verdict & { readonly answers: number; readonly longestMs: number }> {
    const goal = this.#next + 10
    await vi.waitUntil(() => Math.min(this.#next, ...this.#pending) >= goal, RETRY)
    const places = [...this.#places]
    const entries = await call<number[]>(this.#api, this.name, 'read', [])
    const longestMs = this.#longestMs
    this.#longestMs = 0
    const seen = new Set<number>()
    return {
      lost: places.filter(([entry, place]) => entries[place] !== entry).map(([entry]) => entry),
      doubled: entries.filter((entry) => seen.has(entry) || !seen.add(entry)),
      answers: places.length,
      longestMs,
    }
  }

  /** Lets the callers end after the calls that are under way. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#callers
  }

  async #keepCalling(): Promise<void> {
    for (; !this.#isStopped; await delay(PAUSE_MS)) {
      if (this.#next - Math.min(...this.#pending) >= MOST_AHEAD) continue
      const entry = this.#next++
      const startMs = performance.now()
      this.#pending.add(entry)
      this.#places.set(entry, await call(this.#api, this.name, 'append', [entry], `${this.name}-${entry}`))
      this.#pending.delete(entry)
      this.#longestMs = Math.max(this.#longestMs, performance.now() - startMs)
    }
  }
}
