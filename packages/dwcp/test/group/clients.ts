import { setTimeout as wait } from 'node:timers/promises'
import { History, IS_WHOLE, type KeyValueInput, type KeyValueOutput } from '@dwcp/sim'
import type { Chance } from '../chance.ts'
import { ENDED, type GroupFleet } from './fleet.ts'

const KEYS_AT_ONCE = 3
/** How long a client waits for an answer before it goes on with another request. */
const PATIENCE_MS = 1000
/** The longest rest of a client between its requests. In the long form it has none, and keeps all cores busy. */
const REST_MS = 40
/**
 * How many unknown outcomes a key may have before a new key takes its place: each makes the later answers on the key more expensive to
 * check.
 */
const UNKNOWN_PER_KEY = 6

const isLeft = (error: unknown): boolean =>
  error instanceof Error && /has left the group|had to leave|ended before it knew/.test(error.message)

/** Clients that send requests to all members, and record the history of requests and answers. */
export class Clients {
  readonly history: History<KeyValueInput, KeyValueOutput> = new History(() => performance.now())
  readonly keys: Set<string> = new Set()
  readonly #fleet: GroupFleet
  readonly #chance: Chance
  readonly #seen = new Map<string, KeyValueOutput>()
  readonly #unknown = new Map<string, number>()
  #isOver = false
  #values = 0
  answers = 0

  constructor(fleet: GroupFleet, chance: Chance) {
    this.#fleet = fleet
    this.#chance = chance
  }

  /** Runs `count` clients until {@link stop} is called. */
  async run(count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, (_, at) => this.#client(`client-${at}`)))
  }

  stop(): void {
    this.#isOver = true
  }

  /** Sends one request. @returns whether it was answered */
  async ask(client: string, id: string, input: KeyValueInput, patienceMs: number = PATIENCE_MS): Promise<boolean> {
    const member = this.#fleet.member(id)
    if (!member.isAlive) return false
    const call = this.history.call(client, input)
    let timer: NodeJS.Timeout | undefined
    const patience = new Promise<typeof ENDED>((resolve) => (timer = setTimeout(() => resolve(ENDED), patienceMs)))
    // A member whose disk is full has left the group, and cannot know whether the command was applied.
    const answered = member.ask(input).catch((error: unknown) => (isLeft(error) ? ENDED : Promise.reject(error)))
    const answer = await Promise.race([answered, patience])
    clearTimeout(timer)
    if (answer === ENDED) {
      if (input.kind === 'get') call.refused()
      else this.#unknown.set(input.key, (this.#unknown.get(input.key) ?? 0) + 1)
      return false
    }
    const output = typeof answer === 'string' || typeof answer === 'boolean' ? answer : undefined
    call.answered(output)
    this.answers += 1
    if (input.kind === 'get') this.#seen.set(input.key, output)
    else if (input.kind === 'put' || output === true) this.#seen.set(input.key, String(input.value))
    return true
  }

  async #client(name: string): Promise<void> {
    while (!this.#isOver) {
      const isAnswered = await this.ask(name, this.#chance.pick(this.#fleet.ids), this.#next())
      if (!IS_WHOLE) await wait(this.#chance.fraction() * REST_MS)
      else if (!isAnswered) await wait(10)
    }
  }

  #next(): KeyValueInput {
    const key = this.#key()
    const kind = this.#chance.pick(['get', 'put', 'swap'] as const)
    if (kind === 'get') return { kind, key }
    this.#values += 1
    const value = String(this.#values)
    if (kind === 'put') return { kind, key, value }
    const expected = this.#seen.get(key)
    return { kind, key, expected: typeof expected === 'string' ? expected : undefined, value }
  }

  #key(): string {
    const slot = this.#chance.pick(Array.from({ length: KEYS_AT_ONCE }, (_, at) => at))
    let generation = 0
    while ((this.#unknown.get(`${slot}/${generation}`) ?? 0) >= UNKNOWN_PER_KEY) generation += 1
    const key = `${slot}/${generation}`
    this.keys.add(key)
    return key
  }
}
