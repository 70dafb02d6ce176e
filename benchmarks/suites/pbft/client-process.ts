// The clients of the suite. Each writes a key of its own, so that the key's version tells how often its writes were applied.
import { randomBytes } from 'node:crypto'
import { setTimeout as wait } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { answerParent } from '../../harness/process.js'
import { quantileOf } from '../../harness/statistics.js'
import { type DwcpStore, dwcpStore } from '../consensus/dwcp-store.js'
import type { SwitchOrder } from '../consensus/member-process.js'

/** The members that the clients can reach, and the protocol that those must run at the end. */
export interface Members {
  readonly ports: readonly number[]
  readonly protocol: 'raft' | 'pbft'
}

export interface Load extends Members {
  /** They are spread over the members, and the first one asks the leader. */
  readonly clients: number
  readonly seconds: number
}

export interface LoadResult {
  readonly answers: number
  readonly seconds: number
  readonly latencyMsP50: number
  readonly latencyMsP99: number
}

interface Answer {
  readonly askedMs: number
  readonly answeredMs: number
}

const VALUE_BYTES = 256
/** How long clients write before and after a kill or a switch. */
const AROUND_MS = 200
const LOOK_MS = 10
const PATIENCE_MS = 30_000
const RANDOM = randomBytes(2 ** 16 + VALUE_BYTES)

/** What was answered so far, by key. */
const written = new Map<string, { readonly version: number; readonly value: Uint8Array }>()

answerParent({
  async load(load: Load): Promise<LoadResult> {
    await using group = await connect(load)
    const startMs = performance.now()
    const answers = await writeDuring(group.stores, load.clients, () => wait(load.seconds * 1000))
    const seconds = (performance.now() - startMs) / 1000
    await check(group.stores, load)
    const latenciesMs = answers.map(({ askedMs, answeredMs }) => answeredMs - askedMs)
    return { answers: answers.length, seconds, latencyMsP50: quantileOf(latenciesMs, 0.5), latencyMsP99: quantileOf(latenciesMs, 0.99) }
  },

  /** Stops the primary while each other member has a client. @returns the time until a write is answered that began after that. */
  async stopPrimary(members: Members & { readonly pids: readonly number[]; readonly signal: NodeJS.Signals }) {
    await using group = await connect(members)
    const others = group.stores.slice(1)
    const member = group.leader
    let stoppedMs = 0
    const answers = await writeDuring(others, others.length, async (latest) => {
      await wait(AROUND_MS)
      process.kill(members.pids[member] ?? Number.NaN, members.signal)
      stoppedMs = performance.now()
      while ((latest()?.askedMs ?? 0) <= stoppedMs) await wait(LOOK_MS)
    })
    await check(others, members)
    return { member, silenceMs: (answers.find(({ askedMs }) => askedMs > stoppedMs)?.answeredMs ?? Number.NaN) - stoppedMs }
  },

  /** Switches while each member has a client. @returns the longest time that any one client went without an answer. */
  async switchProtocol({ ports, ...order }: Members & SwitchOrder): Promise<number> {
    await using group = await connect({ ports })
    const { stores } = group
    let beganMs = 0
    const answers = await writeDuring(stores, stores.length, async () => {
      await wait(AROUND_MS)
      beganMs = performance.now()
      await stores.at(-1)?.switchProtocol(order)
      await wait(AROUND_MS)
    })
    await check(stores, order)
    return answers.reduce((most, { askedMs, answeredMs }) => (answeredMs > beganMs ? Math.max(most, answeredMs - askedMs) : most), 0)
  },
})

/** Connects to the members once they agree on a leader. If the leader is among them, it comes first, and `leader` is its place in `ports`. */
async function connect({ ports }: Pick<Members, 'ports'>): Promise<{ stores: readonly DwcpStore[]; leader: number } & AsyncDisposable> {
  const all = await Promise.all(ports.map(dwcpStore))
  for (const endMs = performance.now() + PATIENCE_MS; performance.now() < endMs; await wait(LOOK_MS)) {
    const statuses = await Promise.all(all.map((store) => store.status()))
    if (statuses.some(({ leader }) => leader === undefined || leader !== statuses[0]?.leader)) continue
    const leader = statuses.findIndex(({ role }) => role === 'leader')
    return {
      stores: [...all.slice(leader), ...all.slice(0, leader)],
      leader,
      async [Symbol.asyncDispose]() {
        await Promise.all(all.map((store) => store[Symbol.asyncDispose]()))
      },
    }
  }
  throw new Error(`the members do not agree on a leader after ${PATIENCE_MS} ms`)
}

/** Lets each client write again as soon as it is answered, until `work` is done. @returns the answers in their order. */
async function writeDuring(
  stores: readonly DwcpStore[],
  clients: number,
  work: (latest: () => Answer | undefined) => Promise<void>,
): Promise<readonly Answer[]> {
  const answers: Answer[] = []
  const done = new AbortController()
  const write = async (key: string, store: DwcpStore | undefined): Promise<void> => {
    while (store && !done.signal.aborted) {
      const version = (written.get(key)?.version ?? 0) + 1
      const value = RANDOM.subarray(version % 2 ** 16, (version % 2 ** 16) + VALUE_BYTES)
      const askedMs = performance.now()
      await store.put(key, value)
      answers.push({ askedMs, answeredMs: performance.now() })
      written.set(key, { version, value })
    }
  }
  const writing = Array.from({ length: clients }, (_, client) => write(`client-${client}`, stores[client % stores.length]))
  await Promise.all([...writing, work(() => answers.at(-1)).finally(() => done.abort())])
  return answers
}

/** Each member must have applied every answered write once, and must have given each key the same revisions as the others. */
async function check(stores: readonly DwcpStore[], { protocol }: Pick<Members, 'protocol'>): Promise<void> {
  const [entries = [], ...others] = await Promise.all(stores.map((store) => store.list()))
  if (!others.every((other) => isDeepStrictEqual(other, entries))) throw new Error('the members have different states')
  if (entries.length !== written.size) throw new Error(`the store has ${entries.length} keys, and ${written.size} were written`)
  for (const { key, value, version } of entries) {
    const last = written.get(key)
    if (last?.version !== version) throw new Error(`${key} was written ${version} times, and ${last?.version} writes were answered`)
    if (Buffer.compare(last.value, value) !== 0) throw new Error(`${key} does not have the value that was written last`)
  }
  for (const status of await Promise.all(stores.map((store) => store.status()))) {
    if (status.protocol !== protocol) throw new Error(`a member runs ${status.protocol}, not ${protocol}`)
    if (status.evidence?.length) throw new Error('a member holds evidence against another one, and none has lied')
  }
}
