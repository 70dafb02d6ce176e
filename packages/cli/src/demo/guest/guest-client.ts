import { setTimeout as delay } from 'node:timers/promises'
import { Notifier, seededRandom } from '@dwcp/base'
import { connectRedis, type RedisConnection } from './redis-connection.js'

/** Options of {@link startGuestClient}. */
export interface GuestClientOptions {
  /** How many records {@link fillGuest} has written. */
  readonly records: number
  /** How many of them are overwritten each second, in steps of 10. @defaultValue 100 */
  readonly writesPerSecond?: number
}

/**
 * A client of the guest's Redis. It raises a counter every 10 ms on one connection and overwrites records on another. It never connects
 * again: once a connection is lost, `answers` and `checkRecords` reject.
 *
 * @beta
 */
export interface GuestClient extends Disposable {
  readonly answered: number
  /** How many answers were not the number after the one before. */
  readonly wrong: number
  /** Returns the longest time between two answers since the last call, including a wait that has not ended yet. */
  takeLongestWaitMs(): number
  /** Resolves after this many further answers. */
  answers(count: number): Promise<void>
  /** Reads each record back, and resolves to the number of those that differ from what was written last. */
  checkRecords(onProgress?: (done: number) => void): Promise<number>
  /** Ends the client when all that it has sent is answered. The result does `checkRecords` on a new connection, as after a boot. */
  finish(): Promise<(onProgress?: (done: number) => void, port?: number) => Promise<number>>
}

const COUNT_EVERY_MS = 10
const WRITE_EVERY_MS = 100
const RECORDS_PER_BATCH = 500
/** A prime, so that the writes visit all records and neighbours in time lie far apart in memory. */
const STRIDE = 7919
const VOCABULARY = Array.from({ length: 5000 }, (_, index) => (Math.imul(index, 2654435761) >>> 4).toString(36))

/** Writes records of about 1 KiB into the guest's Redis. They are the same each time. @beta */
export async function fillGuest(port: number, records: number, onProgress?: (done: number) => void): Promise<void> {
  using redis = await connectRedis(port)
  await inBatches(records, (index) => redis.call('SET', `key:${index}`, recordOf(index)), onProgress)
}

/** Connects to the Redis of a guest that {@link fillGuest} has filled and no other client has written to. @beta */
export async function startGuestClient(port: number, { records, writesPerSecond = 100 }: GuestClientOptions): Promise<GuestClient> {
  const [counter, writer] = await Promise.all([connectRedis(port), connectRedis(port)])
  const first = Number(await counter.call('INCR', 'count'))
  const seeds = new Map<number, number>()
  const changed = new Notifier()
  let answered = 0
  let wrong = 0
  let writes = 0
  let longestMs = 0
  let lastMs = performance.now()
  let failure: unknown

  const count = async (): Promise<void> => {
    if (Number(await counter.call('INCR', 'count')) !== first + ++answered) wrong++
    longestMs = Math.max(longestMs, performance.now() - lastMs)
    lastMs = performance.now()
    changed.notify()
  }
  const overwrite = (): Promise<string> => {
    const index = (++writes * STRIDE) % records
    const seed = records + writes
    seeds.set(index, seed)
    return writer.call('SET', `key:${index}`, recordOf(seed))
  }
  const repeat = async (step: () => Promise<unknown>, everyMs: number): Promise<void> => {
    try {
      while (failure === undefined) await Promise.all([step(), delay(everyMs)])
    } catch (error) {
      failure ??= error
      changed.notify()
    }
  }
  const running = Promise.all([
    repeat(count, COUNT_EVERY_MS),
    repeat(() => Promise.all(Array.from({ length: (writesPerSecond * WRITE_EVERY_MS) / 1000 }, overwrite)), WRITE_EVERY_MS),
  ])
  const checkRecords = async (redis: RedisConnection, onProgress?: (done: number) => void): Promise<number> => {
    let differing = 0
    // Redis keeps the order of a connection, so a record must be the one that was sent last before the question.
    const check = async (index: number): Promise<void> => {
      const expected = recordOf(seeds.get(index) ?? index)
      if ((await redis.call('GET', `key:${index}`)) !== expected) differing++
    }
    await inBatches(records, check, onProgress)
    return differing
  }

  return {
    get answered() {
      return answered
    },
    get wrong() {
      return wrong
    },
    takeLongestWaitMs() {
      const waitMs = Math.max(longestMs, performance.now() - lastMs)
      longestMs = 0
      return waitMs
    },
    async answers(more) {
      const until = answered + more
      while (failure === undefined && answered < until) await changed.wait()
      if (failure !== undefined) throw failure
    },
    checkRecords: (onProgress) => checkRecords(writer, onProgress),
    async finish() {
      failure ??= new Error('the client has finished')
      await running
      return async (onProgress, to = port) => {
        using redis = await connectRedis(to)
        return await checkRecords(redis, onProgress)
      }
    },
    [Symbol.dispose]() {
      counter[Symbol.dispose]()
      writer[Symbol.dispose]()
    },
  }
}

async function inBatches(count: number, step: (index: number) => Promise<unknown>, onProgress?: (done: number) => void): Promise<void> {
  for (let first = 0; first < count; first += RECORDS_PER_BATCH) {
    const length = Math.min(RECORDS_PER_BATCH, count - first)
    await Promise.all(Array.from({ length }, (_, offset) => step(first + offset)))
    onProgress?.(first + length)
  }
}

/** Returns a record as an application might keep it: fields, words of a skewed vocabulary, and tokens that do not compress. */
function recordOf(seed: number): string {
  const random = seededRandom(seed)
  const below = (limit: number): number => Math.floor(random() * limit)
  const word = (): string => VOCABULARY[Math.floor(VOCABULARY.length ** random())] ?? ''
  const token = (): string => below(2 ** 32).toString(16) + below(2 ** 32).toString(16)
  const items = Array.from({ length: 4 }, () => ({ sku: token(), price: below(10_000) }))
  const note = Array.from({ length: 100 }, word).join(' ')
  return JSON.stringify({ id: seed, session: token() + token(), created: 1.7e12 + below(2 ** 32), items, note })
}
