import { createMemoryNetwork, type MemoryTransport } from '@dwcp/compliance'
import { type Clock, isDwcpError, type LogPartition, type MessageTransport, silentLogger } from '@dwcp/interface'
import { SeededRandom } from '@dwcp/sim'
import { createMemoryWal, type Group, joinGroup, type MemoryWalDisk } from '../../../src/internal.ts'
import { Journal, read, text } from '../journal.ts'
import { TurnClock } from './turn-clock.ts'

const VOTERS = ['a', 'b', 'c']
/** A fifth of the default, and all other times with it. */
const TIMEOUT_MS = 200
const ROUNDS = 8
const FAULTS = ['dies', 'loses its disk', 'hangs', 'lags', 'is cut off', 'is cut off from its learners'] as const

interface Seat {
  readonly group: Group
  readonly journal: Journal
  readonly log: LogPartition
  readonly transport: MemoryTransport
  readonly host: Host
}

export interface FedCourse {
  readonly answered: number
  readonly faults: readonly string[]
  /** The longest wait of a write after one fault other than a lag, in election timeouts. */
  readonly longestTimeouts: number
}

/**
 * Runs a whole group with a small fan-out, whose feeders and leaders fail while its learners write and read.
 *
 * @throws if a read lacks an answered command, a command is applied twice, members differ, or a learner waits too long.
 */
export async function liveFed(
  seed: number,
  { rounds = ROUNDS, snapshotEntries = 0 }: Partial<Record<'rounds' | 'snapshotEntries', number>> = {},
): Promise<FedCourse> {
  using clock = new TurnClock()
  const life = new FedLife(new SeededRandom(seed), clock, snapshotEntries)
  try {
    return await Promise.race([life.run(rounds), life.failed.promise])
  } catch (error) {
    throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : String(error)}\n${life.describe()}`, { cause: error })
  } finally {
    life.end()
  }
}

/** Passes timers and messages on to a member in their order, late while it lags and not at all while it hangs. */
class Host {
  lagMs = 0
  isHung = false
  readonly clock: Clock
  readonly #turns: TurnClock
  readonly #waiting: { readonly atMs: number; readonly run: () => void }[] = []

  constructor(turns: TurnClock) {
    this.#turns = turns
    this.clock = {
      nowMs: () => turns.nowMs(),
      monotonicMs: () => turns.monotonicMs(),
      after: (delayMs, callback) => {
        let isWanted = true
        const run = (): void => void (isWanted && callback())
        const timer = turns.after(delayMs, () => (this.isHung ? this.#pass(run) : run()))
        return { [Symbol.dispose]: () => void ((isWanted = false), timer[Symbol.dispose]()) }
      },
    }
  }

  connect(transport: MemoryTransport): MessageTransport {
    const { maxDatagramBytes, maxMessageBytes, self } = transport
    return {
      self,
      maxMessageBytes,
      maxDatagramBytes,
      send: (...message) => transport.send(...message),
      receive: (channel, on) => transport.receive(channel, (...message) => this.#pass(() => on(...message))),
      sendObject: (...object) => transport.sendObject(...object),
      receiveObject: (channel, on) =>
        transport.receiveObject(channel, (...object) => new Promise((resolve) => this.#pass(() => resolve(on(...object))))),
      peers: (options) => transport.peers(options),
    }
  }

  #pass(run: () => void): void {
    if (this.#waiting.push({ atMs: this.#turns.nowMs() + this.lagMs, run }) === 1) this.#drain()
  }

  #drain(): void {
    for (let next = this.#waiting[0]; next; next = this.#waiting[0]) {
      if (this.isHung || next.atMs > this.#turns.nowMs()) return void this.#turns.after(1, () => this.#drain())
      next.run()
      this.#waiting.shift()
    }
  }
}

class FedLife {
  readonly failed = Promise.withResolvers<never>()
  readonly #clock: TurnClock
  readonly #random: SeededRandom
  readonly #network: ReturnType<typeof createMemoryNetwork>
  readonly #learners: readonly string[]
  readonly #options: { readonly fanOut: number; readonly snapshotEntries: number }
  readonly #disks = new Map<string, MemoryWalDisk>()
  readonly #seats = new Map<string, Seat>()
  readonly #answered: string[] = []
  readonly #told: string[] = []
  readonly #faults: string[] = []
  #said = 0
  #isBusy = true

  constructor(random: SeededRandom, clock: TurnClock, snapshotEntries: number) {
    this.#random = random
    this.#clock = clock
    this.#network = createMemoryNetwork({ clock })
    this.#learners = Array.from({ length: 8 + random.below(20) }, (_, at) => `l${at}`)
    // A log that is compacted within each round trip reaches a slow member only as snapshots, which answer none of its commands.
    const drawn = { fanOut: 3 + random.below(3), snapshotEntries: random.chance(0.3) ? 10_000 : 60 + random.below(100) }
    this.#options = { ...drawn, snapshotEntries: snapshotEntries || drawn.snapshotEntries }
  }

  async run(rounds: number): Promise<FedCourse> {
    await Promise.all([...VOTERS, ...this.#learners].map((id) => this.#join(id)))
    await this.#until('nobody leads', () => this.#leader !== undefined)
    // The learners must then be told of the epoch, too.
    if (this.#random.chance(0.3)) await this.#leader?.startNextEpoch(VOTERS, { reason: 'the seed wants it' })
    await this.#until('nobody leads', () => this.#leader !== undefined)
    await this.#leader?.reconfigure({ addLearners: this.#learners })
    await this.#settle()
    void this.#keepBusy()
    let longestMs = 0
    for (let round = 0; round < rounds; round += 1) {
      const isAlone = this.#random.chance(0.6)
      const victims = new Set(Array.from({ length: isAlone ? 1 : 3 }, () => this.#pickVictim()))
      const others = this.#learners.filter((id) => !victims.has(id))
      const mends = await Promise.all([...victims].map((id) => this.#strike(id)))
      const beganMs = this.#clock.nowMs()
      // A feeder that lags still answers, so it takes several slow answers to replace it.
      const isPromised = isAlone && this.#faults.at(-1) !== 'a feeder lags'
      await this.#within(isPromised ? 6 : 15, 'a write waits', Promise.all(others.map((id) => this.#write(id))))
      if (isPromised) longestMs = Math.max(longestMs, this.#clock.nowMs() - beganMs)
      await this.#within(15, 'a read waits', Promise.all(others.map((id) => this.#read(id))))
      for (const mend of mends) await mend()
      await this.#settle()
    }
    this.#isBusy = false
    await this.#within(15, 'a read waits', Promise.all([...this.#seats.keys()].map((id) => this.#read(id))))
    return { answered: this.#answered.length, faults: this.#faults, longestTimeouts: longestMs / TIMEOUT_MS }
  }

  describe(): string {
    const states = [...this.#seats].map(([id, { group }]) => {
      const { commitIndex, epoch, feeder, leader, newcomers, term } = group.status()
      return `${id}: ${JSON.stringify({ epoch, term, leader, feeder, commitIndex, newcomers })}`
    })
    return [JSON.stringify(this.#options), ...this.#told, `${this.#clock.nowMs()}: the end`, ...states].join('\n')
  }

  end(): void {
    this.#isBusy = false
    for (const { group } of this.#seats.values()) void group.close()
  }

  get #leader(): Group | undefined {
    return VOTERS.map((id) => this.#seat(id).group).find((group) => group.status().role === 'leader')
  }

  #fedBy(feeder: string): readonly string[] {
    return this.#learners.filter((id) => this.#seat(id).group.status().feeder === feeder)
  }

  #pickVictim(): string {
    const feeder = this.#random.pick(this.#learners.filter((id) => this.#fedBy(id).length > 0))
    return (this.#random.chance(0.2) ? this.#leader?.id : feeder) ?? feeder ?? ''
  }

  /** @returns what ends the fault. */
  async #strike(id: string): Promise<() => unknown> {
    const { group, host, transport } = this.#seat(id)
    // A leader that reaches its voters stays, however slow or far from its learners it is.
    const fault = this.#random.pick(VOTERS.includes(id) ? (['dies', 'hangs', 'is cut off'] as const) : FAULTS)
    this.#told.push(`${this.#clock.nowMs()}: "${id}" ${fault}, and has fed ${this.#fedBy(id).join()}`)
    this.#faults.push(`${VOTERS.includes(id) ? 'the leader' : 'a feeder'} ${fault}`)
    if (fault === 'dies' || fault === 'loses its disk') {
      await Promise.all([group.close(), transport.close()])
      if (fault === 'loses its disk') this.#disks.delete(id)
      return () => this.#join(id)
    }
    if (fault === 'hangs' || fault === 'lags') {
      Object.assign(host, fault === 'hangs' ? { isHung: true } : { lagMs: this.#random.below(4 * TIMEOUT_MS) })
      return () => Object.assign(host, { isHung: false, lagMs: 0 })
    }
    const peers = (fault === 'is cut off' ? [...this.#seats.keys()] : this.#learners).filter((peer) => peer !== id)
    for (const peer of peers) this.#network.cut(id, peer)
    return () => peers.forEach((peer) => this.#network.heal(id, peer))
  }

  /** Waits until all learners are admitted, and fed by members that feed no more than the fan-out. */
  async #settle(): Promise<void> {
    const index = Math.max(...VOTERS.map((id) => this.#seat(id).group.status().commitIndex))
    const isFed = (id: string): boolean => {
      const { appliedIndex, feeder, newcomers } = this.#seat(id).group.status()
      return appliedIndex >= index && feeder !== undefined && newcomers.length === 0
    }
    const isWithinFanOut = (id: string): boolean => this.#fedBy(id).length <= this.#options.fanOut
    await this.#until('not all are fed', () => this.#learners.every(isFed) && [...this.#seats.keys()].every(isWithinFanOut))
    await this.#clock.wait(this.#random.below(2 * TIMEOUT_MS))
  }

  async #keepBusy(): Promise<void> {
    while (this.#isBusy) {
      const id = this.#random.pick(this.#learners) ?? ''
      // A member that stops refuses what waits there.
      const done = this.#random.chance(0.5) ? this.#write(id) : this.#read(id)
      done.catch((error: unknown) => isDwcpError(error) || this.failed.reject(error))
      await this.#clock.wait(this.#random.below(TIMEOUT_MS / 2))
    }
  }

  async #write(id: string): Promise<void> {
    const line = `${++this.#said}`
    await this.#seat(id).log.propose(text(line), { id: line, version: 1 })
    this.#answered.push(line)
  }

  async #read(id: string): Promise<void> {
    const answered = [...this.#answered]
    const lines = read((await this.#seat(id).log.read(text(''))).result)
      .split(' ')
      .filter(Boolean)
    const found = new Set(lines)
    if (found.size !== lines.length) throw new Error(`"${id}" has applied a command twice`)
    if (answered.some((line) => !found.has(line))) throw new Error(`a read of "${id}" lacks an answered command`)
    for (const [other, { journal }] of this.#seats)
      if (lines.some((line, at) => line !== (journal.lines[at] ?? line))) throw new Error(`"${id}" and "${other}" differ`)
  }

  async #join(id: string): Promise<void> {
    const transport = this.#network.transport(id)
    const host = new Host(this.#clock)
    const group = await joinGroup({
      ...this.#options,
      members: VOTERS.includes(id) ? VOTERS : [],
      transport: host.connect(transport),
      storage: createMemoryWal(this.#disks.getOrInsert(id, new Map())),
      clock: host.clock,
      logger: {
        ...silentLogger,
        error: (fields, message) => this.failed.reject(new Error(`"${id}": ${message} ${JSON.stringify(fields)}`)),
      },
      electionTimeoutMs: TIMEOUT_MS,
      heartbeatMs: TIMEOUT_MS / 10,
    })
    const journal = new Journal()
    this.#seats.set(id, { group, journal, log: group.mount('journal', journal), transport, host })
  }

  async #until(complaint: string, holds: () => boolean): Promise<void> {
    const untilMs = this.#clock.nowMs() + 30 * TIMEOUT_MS
    while (!holds()) {
      if (this.#clock.nowMs() > untilMs) throw new Error(complaint)
      await this.#clock.wait(TIMEOUT_MS / 4)
    }
  }

  async #within(timeouts: number, complaint: string, done: Promise<unknown>): Promise<void> {
    using _late = this.#clock.after(timeouts * TIMEOUT_MS, () => this.failed.reject(new Error(`${complaint} for ${timeouts} timeouts`)))
    await done
  }

  #seat(id: string): Seat {
    const seat = this.#seats.get(id)
    if (!seat) throw new RangeError(`nobody sits at "${id}"`)
    return seat
  }
}
