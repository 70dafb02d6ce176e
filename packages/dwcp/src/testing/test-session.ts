// Stands in for a gateway and one typed client. class-protocol.ts of @dwcp/interface has the messages.
import { randomUUID } from 'node:crypto'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import {
  decodeResult,
  encodeCall,
  readValue,
  SOCKETS_METHOD,
  type SocketNotice,
  type SocketOrder,
  type SocketRequest,
  standInOf,
  writeValue,
} from '@dwcp/program/internal/wire'
import type { TestHost } from './test-host.js'
import type { ConnectOptions } from './test-types.js'

const SLOT = 1

/** Joins, and gives a `TestSession`. */
export async function connect(host: TestHost, method: string, options: ConnectOptions): Promise<object> {
  const { object = '', url = object === '' ? '/sockets' : `/sockets/${encodeURIComponent(object)}`, headers } = options
  const session = new Session(host, object)
  await session.join(method, new Request(new URL(url, 'http://localhost'), { headers: new Headers(headers) }))
  return {
    call: standInOf(
      (name) =>
        (...args: unknown[]) =>
          session.call(name, args),
    ),
    events: (feed: string) => session.events(feed),
    close: () => session.close(),
    get endReason() {
      return session.endReason
    },
  }
}

class Session {
  endReason: string | undefined
  readonly #host: TestHost
  readonly #object: string
  /** It names the session, and its link too. */
  readonly #id = randomUUID()
  /** These wait for a result by the number of its call, or for a page by that of its reader, which is negative. */
  readonly #waiting = new Map<number, (notice: SocketNotice | undefined) => void>()
  /** The results that the next call confirms. */
  readonly #received: number[] = []
  #sent: Promise<unknown> = Promise.resolve()
  #lastBatch = 0
  #lastCall = 0
  #lastReader = 0

  constructor(host: TestHost, object: string) {
    this.#host = host
    this.#object = object
  }

  async join(method: string, { url, headers }: Request): Promise<void> {
    await this.#ask(['join', this.#id, method, false, url, [...headers]]).catch((error: unknown) => {
      if (!isDwcpError(error, 'ERR_PROGRAM_THREW')) throw error
      const { status }: Record<string, unknown> = Object(error.details['thrown'])
      throw Object.assign(error, { status: typeof status === 'number' && status >= 400 && status < 500 ? status : 403 })
    })
    await this.#send(['attach', SLOT, this.#id])
    this.#poll().catch((error: unknown) => this.#end(String(error)))
    await this.#host.settle()
  }

  async call(method: string, args: readonly unknown[]): Promise<unknown> {
    const text = writeValue(args)
    const number = ++this.#lastCall
    const [, , result] = await this.#noticeOf(number, ['call', SLOT, number, method, text, this.#received.splice(0)])
    this.#received.push(number)
    return valueOf(result)
  }

  async events(feed: string): Promise<unknown[]> {
    const events: unknown[] = []
    for (let from: number | 'oldest' | undefined = 'oldest'; from !== undefined;) {
      const reader = ++this.#lastReader
      const page: SocketNotice = await this.#noticeOf(-reader, ['follow', SLOT, reader, feed, from])
      const texts = page[2] === '' ? [] : page[2].split('\n')
      events.push(...texts.map(valueOf))
      from = page[0] === 'page' && page[5] === 0 ? page[4] + texts.length : undefined
    }
    return events
  }

  async close(): Promise<void> {
    if (this.endReason !== undefined) return
    await this.#send(['detach', SLOT, true])
    this.#end('the test has closed it')
    // The class runs closed() from a timer.
    await this.#host.advance(1)
  }

  async #noticeOf(key: number, order: SocketOrder): Promise<SocketNotice> {
    const noticed = this.endReason === undefined && new Promise<SocketNotice | undefined>((resolve) => this.#waiting.set(key, resolve))
    if (noticed) await this.#send(order)
    const notice = await noticed
    this.#waiting.delete(key)
    await this.#host.settle()
    if (notice) return notice
    throw new DwcpError('ERR_CORE_CLOSED', `the session has ended: ${this.endReason}`)
  }

  #send(order: SocketOrder): Promise<unknown> {
    const send = (one: SocketOrder): Promise<unknown> => this.#ask(['send', this.#id, ++this.#lastBatch, [one]])
    const fail = (error: unknown): Promise<unknown> =>
      order[0] === 'call' && isDwcpError(error, 'ERR_WORKLOAD_TRAPPED') ? send(['fail', SLOT, order[2]]) : Promise.reject(error)
    const sent = this.#sent.then(() => send(order).catch(fail))
    // The calls after one that was not taken could never be carried out.
    this.#sent = sent.catch((error: unknown) => this.#end(String(error)))
    return sent
  }

  async #poll(): Promise<void> {
    for (let next = 0; this.endReason === undefined;) {
      const answer = await this.#ask(['poll', this.#id, next])
      if (answer === null) return this.#end('the class has dropped it')
      const notices: SocketNotice[] = Array.isArray(answer) ? answer[1] : []
      next += notices.length
      for (const notice of notices) {
        if (notice[0] === 'end') this.#end(notice[2])
        else if (notice[0] !== 'event') this.#waiting.get(notice[0] === 'page' ? -notice[3] : notice[3])?.(notice)
      }
    }
  }

  #end(reason: string): void {
    this.endReason ??= reason
    for (const resolve of this.#waiting.values()) resolve(undefined)
  }

  /** An upgrade answers a held poll with no bytes, which gives undefined. */
  async #ask(args: SocketRequest): Promise<unknown> {
    const answer = await this.#host.ask(encodeCall({ object: this.#object, method: SOCKETS_METHOD, args, encoding: 'json' }))
    return answer.length === 0 && args[0] === 'poll' ? undefined : decodeResult(answer)
  }
}

/** A client is told no stack and no details of an error. */
function valueOf(text: string): unknown {
  if (!text.startsWith('E')) return readValue(text)
  return decodeResult(Buffer.from(`E${JSON.stringify({ stack: '', details: {}, ...JSON.parse(text.slice(1)) })}`))
}
