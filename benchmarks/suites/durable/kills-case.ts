import { randomInt } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { hashChain } from '@dwcp/core/samples'
import type { Case, Measurement } from '../../harness/suite.js'
import { GROUP, LONE, Nodes, until } from './nodes.js'
import { chainFollower, checkEpochs, ownCounter, type Probe, sharedCounter } from './oracle.js'

const COUNTS = ['kills', 'of a lone node', 'of an owner', 'of a keeper', 'of a starting node', 'take-overs', 'answers checked'] as const
type Count = (typeof COUNTS)[number]

/** Checkpoints are taken as often as possible, so that kills hit them. */
const DURABLE = { replayMs: 5, logBytes: 65_536 }
/** A kill comes within this time after the clients have begun to ask without a pause. */
const BUSY_MS = 60
/** At other times the clients pause, which leaves the processor to nodes that start. */
const PAUSE_MS = 600
/** An owner that is left dead is restarted after the take-over, or after this time. */
const DEAD_MS = 1_500

export const killsCase: Case = {
  name: 'kills',
  metrics: COUNTS.map((name) => ({ name, unit: 'times', better: 'higher', exact: false })),
  async open(context) {
    const kills = Number(process.env['DWCP_DURABLE_KILLS'] ?? (context.short ? 3 : 1_000))
    if (!(Number.isSafeInteger(kills) && kills > 0)) throw new RangeError('DWCP_DURABLE_KILLS must be a whole number above 0')
    context.note('kills: one answer that is lost, repeated or given by two nodes fails the suite')
    const run = (): Promise<Measurement> => killAll(kills, context.short ? [LONE] : [LONE, LONE, GROUP])
    return {
      data: { kind: 'counters that are raised by compare-and-swap, and a hash chain', bytes: 0 },
      contenders: [{ name: 'durable', ours: true, slow: true, timeoutMs: 120_000 + kills * 3_000, run }],
      [Symbol.asyncDispose]: async () => undefined,
    }
  },
}

/** The sites run side by side, since each of them often waits for a timeout. The first fault stops all of them. */
async function killAll(kills: number, sites: readonly (readonly string[])[]): Promise<Measurement> {
  const counts = new Map<Count, number>()
  const count = (name: Count): void => {
    const now = (counts.get(name) ?? 0) + 1
    counts.set(name, now)
    if (name === 'kills' && now % 100 === 0) console.error(`kills: ${now} of ${kills}`)
  }
  const fault = new AbortController()
  const runSite = async (names: readonly string[], index: number): Promise<void> => {
    await using nodes = await Nodes.open(names)
    const site = new Site(nodes, count, fault)
    try {
      await site.begin(index === 0)
      while ((counts.get('kills') ?? 0) < kills) await site.killOne()
      await site.finish()
    } catch (cause) {
      const statuses = JSON.stringify(await Promise.all(names.map((name) => nodes.ask(name, 'workloads').catch(String))))
      fault.abort(new Error(`after ${counts.get('kills')} kills, lately ${site.history.slice(-4).join(', ')}: ${statuses}`, { cause }))
    }
  }
  await Promise.all(sites.map(runSite))
  fault.signal.throwIfAborted()
  return Object.fromEntries(counts)
}

/** A lone node or a group, with clients that never stop asking. Each client was given one address. */
class Site {
  readonly history: string[] = []
  readonly #nodes: Nodes
  readonly #count: (name: Count) => void
  readonly #fault: AbortController
  readonly #answers = new Map<Probe, number>()
  readonly #sleepers: (() => void)[] = []
  #asking: Promise<unknown> | undefined
  #failure: unknown
  #pace: 'calm' | 'busy' | 'finished' = 'calm'
  #owner = 'a'
  #startMs = 200

  constructor(nodes: Nodes, count: (name: Count) => void, fault: AbortController) {
    this.#nodes = nodes
    this.#count = count
    this.#fault = fault
  }

  async begin(hasChain: boolean): Promise<void> {
    const nodes = this.#nodes
    await nodes.run('kv', 'store', DURABLE)
    const probes = sharedCounter([await nodes.client(), await nodes.client()], 'store')
    for (const key of ['one', 'two', 'three']) probes.push(ownCounter(await nodes.client(), 'store', key))
    if (hasChain) {
      await nodes.run('hash-chain', 'chain', DURABLE)
      const client = await nodes.client()
      await client.request('chain', hashChain.pace(20_000))
      probes.push(chainFollower(client, 'chain'))
    }
    this.#asking = Promise.all(probes.map((probe, index) => this.#keepAsking(probe, index === 0))).catch((error: unknown) => {
      this.#failure = error
    })
    await this.#allAnswered()
  }

  async killOne(): Promise<void> {
    const nodes = this.#nodes
    const [owner = 'a', keeper] = await nodes.keepers('store')
    // The owner dies in five of eight cases, its keeper in two, and both in one.
    const lot = randomInt(8)
    const victims = keeper === undefined || lot < 5 ? [owner] : lot < 7 ? [keeper] : [owner, keeper]
    this.#pace = 'busy'
    this.#wake()
    await sleep(randomInt(BUSY_MS))
    await Promise.all(
      victims.map((name) => this.#kill(name, keeper === undefined ? 'of a lone node' : name === owner ? 'of an owner' : 'of a keeper')),
    )
    this.#pace = 'calm'
    const deadUntilMs = performance.now() + (keeper !== undefined && lot < 3 ? DEAD_MS : 0)
    await Promise.all(victims.map((name) => nodes.load(name)))
    while (this.#owner === owner && performance.now() < deadUntilMs) await sleep(20)
    await Promise.all(victims.map((name) => this.#restart(name)))
    await this.#allAnswered()
  }

  async finish(): Promise<void> {
    this.#pace = 'finished'
    await this.#asking
    if (this.#failure !== undefined) throw this.#failure
    checkEpochs(await readFile(this.#nodes.epochFile, 'utf8'))
  }

  /** One start in four is killed too. Recovery and catching up follow the start, and take about twice as long. */
  async #restart(name: string): Promise<void> {
    while (randomInt(4) === 0) {
      const moment = sleep(Math.random() * 3 * this.#startMs)
      await Promise.race([moment, this.#nodes.start(name).then(() => moment)])
      await this.#kill(name, 'of a starting node')
      await this.#nodes.load(name)
    }
    const beganMs = performance.now()
    await this.#nodes.start(name)
    this.#startMs = performance.now() - beganMs
  }

  #kill(name: string, kind: Count): Promise<void> {
    this.history.push(`${kind} (${name})`)
    this.#count('kills')
    this.#count(kind)
    return this.#nodes.kill(name)
  }

  async #keepAsking(probe: Probe, followsOwner: boolean): Promise<void> {
    for (let answers = 0; this.#pace !== 'finished' && !this.#fault.signal.aborted; answers++) {
      this.#answers.set(probe, answers)
      const { node } = await probe()
      this.#count('answers checked')
      if (followsOwner && node !== this.#owner) {
        this.#owner = node
        this.#count('take-overs')
      }
      if (this.#pace === 'calm')
        await Promise.race([sleep(randomInt(PAUSE_MS)), new Promise<void>((resolve) => this.#sleepers.push(resolve))])
    }
  }

  #wake(): void {
    for (const wake of this.#sleepers.splice(0)) wake()
  }

  /** Waits until each client has the answer to a request that it has sent after this call. */
  async #allAnswered(): Promise<void> {
    const before = [...this.#answers]
    await until('all clients are answered', async () => {
      if (this.#failure !== undefined) throw this.#failure
      this.#fault.signal.throwIfAborted()
      this.#wake()
      return before.every(([probe, answers]) => (this.#answers.get(probe) ?? 0) >= answers + 2) || undefined
    })
  }
}
