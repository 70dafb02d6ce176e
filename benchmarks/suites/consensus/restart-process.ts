// The clients of restart-case.ts.
import { randomBytes, randomInt } from 'node:crypto'
import { setTimeout as wait } from 'node:timers/promises'
import { answerParent } from '../../harness/process.js'
import { dwcpStore } from './dwcp-store.js'
import { etcdStore } from './etcd-store.js'
import type { BulkStore, Keyed } from './store.js'
import { connectCluster, type StoreKind } from './stores.js'

export interface Filling {
  readonly kind: StoreKind
  readonly ports: readonly number[]
  readonly keys: number
  readonly keysAtOnce: number
}

const VALUE_BYTES = 256
const KEYS_UNDER_WAY = 256
const CHECKED_KEYS = 1000
const PAUSE_MS = 10
const PATIENCE_MS = 60_000
const RANDOM = randomBytes(2 ** 20 + VALUE_BYTES)

let writes: { readonly slowestMs: Promise<number>; readonly connectFollower: () => Promise<BulkStore> } | undefined
let isWriting = false

answerParent({
  /** @returns the time that the slowest write took. */
  async fill(filling: Filling): Promise<number> {
    await using store = await connect(filling, await leaderOf(filling))
    let next = 0
    let slowestMs = 0
    const { keys, keysAtOnce } = filling
    const write = async (): Promise<void> => {
      while (next < keys) {
        const entries = Array.from({ length: Math.min(keysAtOnce, keys - next) }, () => entryOf(next++))
        const [first] = entries
        const startMs = performance.now()
        await (first && keysAtOnce === 1 ? store.put(first.key, first.value) : store.putAll(entries))
        slowestMs = Math.max(slowestMs, performance.now() - startMs)
      }
    }
    await Promise.all(Array.from({ length: Math.ceil(KEYS_UNDER_WAY / keysAtOnce) }, write))
    return slowestMs
  },

  /** @returns the follower to restart. */
  async beginWrites(filling: Filling): Promise<number> {
    const leader = await leaderOf(filling)
    const follower = (leader + 1) % filling.ports.length
    isWriting = true
    writes = { slowestMs: keepWriting(await connect(filling, leader)), connectFollower: () => connect(filling, follower) }
    return follower
  },

  /** Call this after the kill. It resolves when the follower answers again. */
  async awaitReturn() {
    const endMs = performance.now() + PATIENCE_MS
    // The loop ends when the member answers or the time is up.
    for (;;) {
      await wait(PAUSE_MS)
      try {
        return await checkFollower([0])
      } catch (error) {
        if (performance.now() > endMs) throw error
      }
    }
  },

  /** Checks a sample of the follower's keys. @returns the time that the slowest write took. */
  async endWrites({ keys }: Filling): Promise<number> {
    isWriting = false
    await checkFollower([keys - 1, ...Array.from({ length: CHECKED_KEYS }, () => randomInt(keys))])
    return await begun().slowestMs
  },
})

function begun(): NonNullable<typeof writes> {
  if (writes === undefined) throw new TypeError('begin the writes first')
  return writes
}

/** The odd factor scatters the keys, and gives each number a key of its own. */
function entryOf(number: number): Keyed {
  const scattered = Math.imul(number, 2_654_435_761) >>> 0
  const at = scattered % 2 ** 20
  return { key: `key/${scattered.toString(16).padStart(8, '0')}`, value: RANDOM.subarray(at, at + VALUE_BYTES) }
}

async function checkFollower(numbers: readonly number[]): Promise<void> {
  await using store = await begun().connectFollower()
  const check = async ({ key, value }: Keyed): Promise<void> => {
    if (Buffer.compare(await store.get(key), value) !== 0) throw new Error(`${key} has another value after the restart`)
  }
  await Promise.all(numbers.map(entryOf).map(check))
}

/** Pauses between writes, so that they do not take the processor from the member that starts. */
async function keepWriting(leader: BulkStore): Promise<number> {
  await using store = leader
  let slowestMs = 0
  for (; isWriting; await wait(PAUSE_MS)) {
    const startMs = performance.now()
    await store.put('meanwhile', randomBytes(VALUE_BYTES))
    slowestMs = Math.max(slowestMs, performance.now() - startMs)
  }
  return slowestMs
}

async function leaderOf({ kind, ports }: Filling): Promise<number> {
  const { all, member } = await connectCluster(kind, ports)
  await Promise.all(all.map((store) => store[Symbol.asyncDispose]()))
  return member
}

const connect = ({ kind, ports }: Filling, member: number): Promise<BulkStore> =>
  (kind === 'etcd' ? etcdStore : dwcpStore)(ports[member] ?? 0)
