// Many objects of a class that sleeps, with clients that never stop calling them. A shard keeps 32 awake, so nearly each call wakes one.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { connectClient, type DwcpClient } from '@dwcp/core'
import { SeededRandom } from '@dwcp/sim'
import { expect, onTestFinished } from 'vitest'
import { LONG } from './durable-nodes.ts'

const WAYS = ['at once', 'timer', 'schedule', 'fetch', 'call', 'spin', 'forget'] as const
const DRAWN = [...WAYS, ...Array.from({ length: 20 }, () => WAYS.slice(0, 5)).flat()]
const CALLERS = 8
const REST_MS = 150
/** Some schedules outlast a fault or two. */
const LONGEST_SCHEDULE_MS = 10_000

type Way = (typeof WAYS)[number]

interface State {
  count: number
  fired: number
  version?: number | undefined
}

interface Room {
  raise(way: Way, argument?: string | number): number
  state(): State
}

/** Gives the class of the sockets' oracle what the crowd calls. */
export function sleepingRoom(source: string): string {
  const members = `static sleeps = true
  twin = 'twin ' + crypto.randomUUID()
  count = 0
  calls = 0
  fired = 0
  async raise(way, argument) {
    const secret = crypto.randomUUID()
    if (way === 'timer') await new Promise((resolve) => setTimeout(resolve, 30))
    if (way === 'schedule') schedule(this, '_fire', { afterMs: argument })
    if (way === 'fetch' && (await (await fetch(argument, { method: 'POST', body: secret })).text()) !== secret)
      throw new Error('a fetch has got the result of another')
    if (way === 'call' && (await program('room', this.twin).raise('at once')) !== ++this.calls)
      throw new Error('a call to another object was lost or repeated')
    if (way === 'forget') forget()
    this.count++
    while (way === 'spin') new Uint8Array(300 << 20)
    return this.count
  }
  _fire() { this.fired++ }
  state() { return { count: this.count, fired: this.fired, version: Room.version } }
`
  return source.replace('{ Feed }', '{ Feed, forget, program, schedule }').replace('class Room {', `class Room {\n  ${members}`)
}

/** Calls the objects in all ways, and notes each answer that contradicts those before it. */
export class Crowd {
  /** The server that the objects fetch from. */
  host = ''
  /** What the last upgrade has set. */
  version: number | undefined
  readonly #states: State[]
  readonly #random: SeededRandom
  readonly #counts: Record<string, number> = {}
  readonly #progress: number[] = Array.from({ length: CALLERS }, () => 0)
  readonly #failures: unknown[] = []
  readonly #working: Promise<unknown>[] = []
  /** What came with each `Idempotency-Key`. */
  readonly #fetched = new Map<string, string>()
  readonly #spun = new Set<number>()
  #client: DwcpClient | undefined
  #isOver = false

  private constructor(objects: number, seed: number) {
    this.#states = Array.from({ length: objects }, () => ({ count: 0, fired: 0 }))
    this.#random = new SeededRandom(seed)
  }

  static async open(objects: number, seed: number): Promise<Crowd> {
    const crowd = new Crowd(objects, seed)
    const server = createServer((request, response) => {
      const answer = (secret: string): void => {
        const key = String(request.headers['idempotency-key'])
        if ((crowd.#fetched.get(key) ?? secret) !== secret) crowd.#failures.push(`the key ${key} has come with two bodies`)
        crowd.#fetched.set(key, secret)
        response.end(secret)
      }
      // A node may be killed while it sends.
      text(request).then(answer, () => response.destroy())
    })
    onTestFinished(() => server.close().closeAllConnections())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    crowd.host = `127.0.0.1:${(server.address() as AddressInfo).port}`
    return crowd
  }

  /** Makes all objects, and then lets each caller go on with its share of them. */
  async begin(nodes: readonly string[]): Promise<void> {
    const client = await connectClient({ nodes })
    this.#client = client
    onTestFinished(() => ((this.#isOver = true), client.close()))
    await this.#forAll((index) => this.#raise(index, 'at once'))
    for (let caller = 0; caller < CALLERS; caller++)
      this.#working.push(this.#call(caller).catch((error: unknown) => this.#failures.push(error)))
  }

  /** Waits until each caller has got further. */
  async answers(): Promise<void> {
    const before = [...this.#progress]
    await expect.poll(() => this.#failures.length > 0 || this.#progress.every((now, at) => now > Number(before[at]) + 1), LONG).toBe(true)
    expect(this.#failures).toEqual([])
  }

  /** Compares what the callers were told with what each object has in the end. @returns how often each way was taken. */
  async finish(): Promise<Record<string, number>> {
    this.#isOver = true
    await Promise.all(this.#working)
    expect(this.#failures).toEqual([])
    await this.#forAll(async (index) => {
      const wanted = { ...this.#states[index], version: this.version }
      await expect.poll(() => this.#room(index).state(), { ...LONG, message: `object ${index}` }).toEqual(wanted)
    })
    // A fetch that had left before its state was durable would have a key of its own.
    expect(this.#fetched.size).toBe(this.#counts['fetch'] ?? 0)
    return this.#counts
  }

  async #call(caller: number): Promise<void> {
    for (; !this.#isOver; await pause(REST_MS)) {
      // Half of the calls go to a few objects, so that timers, effects and upgrades meet in them.
      const share = Math.floor(this.#states.length / CALLERS)
      const index = caller + CALLERS * this.#random.below(this.#random.chance(0.5) ? share : Math.min(share, 12))
      const way = this.#random.pick(DRAWN) ?? 'at once'
      // An object that is stopped three times in a minute has to pause.
      await this.#raise(index, way === 'spin' && this.#spun.size === this.#spun.add(index).size ? 'at once' : way)
      this.#progress[caller] = Number(this.#progress[caller]) + 1
    }
  }

  async #raise(index: number, way: Way): Promise<void> {
    const state = this.#states[index] as State
    const raised = this.#room(index).raise(way, way === 'fetch' ? `http://${this.host}/` : this.#random.below(LONGEST_SCHEDULE_MS))
    if (way === 'spin') await expect(raised).rejects.toMatchObject({ code: 'ERR_PROGRAM_STOPPED' })
    else expect(await raised, `a call was lost or repeated: object ${index}, ${way}`).toBe(++state.count)
    if (way === 'schedule') state.fired++
    if (way === 'forget') Object.assign(state, { count: 0, fired: 0 })
    this.#counts[way] = (this.#counts[way] ?? 0) + 1
  }

  async #forAll(visit: (index: number) => Promise<void>): Promise<void> {
    const indexes = this.#states.keys()
    const work = async (): Promise<void> => {
      for (const index of indexes) await visit(index)
    }
    await Promise.all(Array.from({ length: 32 }, work))
  }

  #room(index: number) {
    return (this.#client as DwcpClient).program<Room>('room', `object ${index}`, { timeoutMs: LONG.timeout })
  }
}
