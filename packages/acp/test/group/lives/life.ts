import { createMemoryNetwork, type MemoryTransport } from '@dwcp/compliance'
import { isDwcpError, type Logger, type LogPartition, silentLogger } from '@dwcp/interface'
import { SeededRandom } from '@dwcp/sim'
import { type Group, joinGroup } from '../../../src/index.ts'
import { Journal, read, text } from '../journal.ts'
import { createSlowWal, type SlowDisk, type SlowWal, type SlowWalOptions } from './slow-wal.ts'
import { TurnClock } from './turn-clock.ts'

const NAMES = ['a', 'b', 'c']
const MACHINES = ['one', 'two']
const ROUNDS = 12
const MOST_WAIT_MS = 300
const PATIENCE_MS = 30_000
const LONGEST_MS = 300_000

interface Seat {
  readonly group: Group
  readonly storage: SlowWal
  readonly transport: MemoryTransport
  readonly journals: ReadonlyMap<string, Journal>
  readonly logs: ReadonlyMap<string, LogPartition>
  /** Resolves once the member's process has ended. Its waiting calls are never answered. */
  readonly ended: Promise<void>
  readonly end: () => void
}

/** What happened in one life. Tests use it to make sure that something was tested. */
export interface Course {
  readonly answered: number
  readonly restarts: number
  readonly epochs: number
}

/**
 * Runs a whole group with state machines, epochs and storage, all drawn from the seed. Its members stop and restart while their disks are
 * still busy.
 *
 * @throws if a member lacks an answered command, or has applied it twice or in another order.
 */
export async function live(seed: number): Promise<Course> {
  using clock = new TurnClock()
  const life = new Life(new SeededRandom(seed), clock)
  try {
    return await Promise.race([life.run(), clock.wait(LONGEST_MS).then(() => Promise.reject(new Error('it stands still')))])
  } catch (error) {
    throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : String(error)}\n${life.told.join('\n')}`, { cause: error })
  } finally {
    life.end()
  }
}

class Life {
  readonly told: string[] = []
  readonly #clock: TurnClock
  readonly #random: SeededRandom
  readonly #network: ReturnType<typeof createMemoryNetwork>
  readonly #members: readonly string[]
  readonly #disks: ReadonlyMap<string, SlowDisk>
  readonly #seats = new Map<string, Seat>()
  readonly #options: SlowWalOptions & { readonly snapshotEntries: number }
  /** The answered commands, by machine. */
  readonly #answered = new Map<string, string[]>(MACHINES.map((name) => [name, []]))
  readonly #saying = new Set<Promise<unknown>>()
  #said = 0
  #restarts = 0
  #epochs = 1

  constructor(random: SeededRandom, clock: TurnClock) {
    this.#random = random
    this.#clock = clock
    this.#network = createMemoryNetwork({ clock })
    this.#members = random.chance(0.25) ? NAMES.slice(0, 1) : NAMES
    this.#disks = new Map(this.#members.map((id) => [id, { logs: new Map(), discarded: new WeakSet() }]))
    this.#options = {
      snapshotEntries: 3 + random.below(40),
      mostMs: 1 + random.below(40),
      inTheWayRatio: random.chance(0.5) ? 0 : 0.3,
      fullRatio: random.chance(0.5) ? 0 : 0.05,
    }
  }

  async run(): Promise<Course> {
    await Promise.all(this.#members.map((id) => this.#join(id)))
    for (let round = 0; round < ROUNDS; round += 1) {
      for (let left = this.#random.below(20); left > 0; left -= 1) this.#say()
      await this.#clock.wait(this.#random.below(MOST_WAIT_MS))
      const succeeded = this.#random.chance(0.15) ? this.#succeed() : undefined
      if (this.#random.chance(0.5)) await succeeded
      const ended = this.#random.chance(0.3) ? this.#members : this.#members.filter(() => this.#random.chance(0.4))
      await Promise.all(ended.map((id) => this.#restart(id)))
      await succeeded
      await this.#check(ended)
    }
    await Promise.all(this.#saying)
    await this.#check(this.#members)
    const answered = [...this.#answered.values()].reduce((sum, { length }) => sum + length, 0)
    return { answered, restarts: this.#restarts, epochs: this.#epochs }
  }

  end(): void {
    for (const { group, storage } of this.#seats.values()) {
      storage.kill()
      void group.close()
    }
  }

  /** @param former - The storage of a process that continues. */
  async #join(id: string, former?: SlowWal): Promise<void> {
    const disk = this.#disks.get(id)
    if (!disk) throw new RangeError(`there is no "${id}"`)
    const transport = this.#network.transport(id)
    const random = this.#random.stream(`${id} ${this.#restarts}`)
    const storage = former ?? createSlowWal(disk, this.#clock, random, this.#options)
    const { snapshotEntries } = this.#options
    const group = await this.#whileRefused('ERR_ACP_WAL_FULL', () =>
      joinGroup({
        members: this.#members,
        transport,
        storage,
        clock: this.#clock,
        logger: this.#loggerOf(id),
        snapshotEntries,
        electionTimeoutMs: 100,
        heartbeatMs: 20,
      }),
    )
    const journals = new Map(MACHINES.map((name) => [name, new Journal()]))
    const logs = new Map<string, LogPartition>()
    for (const [name, journal] of journals) {
      // An application may mount its machines late.
      if (random.chance(0.5)) await this.#clock.wait(random.below(MOST_WAIT_MS))
      logs.set(name, group.mount(name, journal))
    }
    let end: () => void = () => undefined
    const ended = new Promise<void>((resolve) => (end = resolve))
    this.#seats.set(id, { group, storage, transport, journals, logs, ended, end })
  }

  async #restart(id: string): Promise<void> {
    const { end, group, storage, transport } = this.#seat(id)
    this.#restarts += 1
    const isKilled = this.#random.chance(0.5)
    this.told.push(`${this.#clock.nowMs()}: "${id}" ${isKilled ? 'is killed' : 'ends'}, ${JSON.stringify(group.status())}`)
    if (isKilled) {
      storage.kill()
      void group.close()
    } else await group.close()
    end()
    await transport.close()
    const goesOn = !isKilled && this.#random.chance(0.5)
    if (!isKilled && !goesOn) {
      await storage.close()
      storage.kill()
    }
    await this.#join(id, goesOn ? storage : undefined)
  }

  #say(): void {
    const { ended, logs } = this.#seat(this.#random.pick(this.#members) ?? '')
    const name = this.#random.pick(MACHINES) ?? ''
    this.#said += 1
    const line = `${this.#said}`
    const said = logs.get(name)?.propose(text(line), { id: line, version: 1 }) ?? Promise.resolve()
    const done = said.then(
      () => this.#answered.get(name)?.push(line),
      // The member has stopped, so the outcome is unknown.
      (error: unknown) => {
        if (!isDwcpError(error)) throw error
      },
    )
    this.#saying.add(Promise.race([done, ended]))
  }

  /** Starts the next epoch, if there is a leader. */
  async #succeed(): Promise<void> {
    const leader = this.#members.map((id) => this.#seat(id).group).find((group) => group.status().role === 'leader')
    const ending = new AbortController()
    using _late = this.#clock.after(1000, () => ending.abort(new Error('too late')))
    try {
      await leader?.startNextEpoch(this.#members, { reason: 'the seed wants it', signal: ending.signal })
    } catch (error) {
      if (!isDwcpError(error) && error !== ending.signal.reason) throw error
    }
  }

  async #check(members: readonly string[]): Promise<void> {
    for (const id of members) {
      const { group, logs } = this.#seat(id)
      for (const [name, log] of logs) {
        const answered = [...(this.#answered.get(name) ?? [])]
        const reading = this.#whileRefused('ERR_LOG_REFUSED', () => log.read(text('')))
        const lines = read((await this.#soon(reading, `"${id}" is not answered`)).result).split(' ')
        const places = new Map(lines.map((line, at) => [line, at]))
        if (places.size !== lines.length) throw new Error(`"${id}" has applied a command twice to "${name}": ${lines.join(' ')}`)
        const lost = answered.filter((line) => !places.has(line))
        if (lost.length > 0) throw new Error(`"${id}" lacks ${lost.join(' ')} of "${name}", and has ${lines.join(' ')}`)
        this.#epochs = Math.max(this.#epochs, group.status().epoch)
      }
    }
    // Each journal must be the beginning of the longest one.
    for (const name of MACHINES) {
      const all = this.#members.map((id) => this.#seat(id).journals.get(name)?.lines ?? [])
      const longest = all.reduce((most, lines) => (lines.length > most.length ? lines : most), [])
      for (const lines of all) if (lines.some((line, at) => line !== longest[at])) throw new Error(`members differ in "${name}"`)
    }
  }

  /** Repeats a call until it is no longer refused with this code. */
  async #whileRefused<Result>(code: string, ask: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await ask()
      } catch (error) {
        if (!isDwcpError(error, code)) throw error
      }
      await this.#clock.wait(10)
    }
  }

  async #soon<Result>(answer: Promise<Result>, complaint: string): Promise<Result> {
    let giveUp: (error: Error) => void = () => undefined
    const late = new Promise<never>((_, reject) => (giveUp = reject))
    using _timer = this.#clock.after(PATIENCE_MS, () => giveUp(new Error(complaint)))
    return await Promise.race([answer, late])
  }

  #seat(id: string): Seat {
    const seat = this.#seats.get(id)
    if (!seat) throw new RangeError(`nobody sits at "${id}"`)
    return seat
  }

  #loggerOf(id: string): Logger {
    const note = (fields: object, message: string): void =>
      void this.told.push(`${this.#clock.nowMs()}: "${id}" ${message} ${JSON.stringify(fields)}`)
    return { ...silentLogger, warn: note, error: note }
  }
}
