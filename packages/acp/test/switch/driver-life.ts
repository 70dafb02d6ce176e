// One life of a group whose members run the real driver and switch protocols again and again, under load and with a fault in each switch.
import { isDwcpError } from '@dwcp/interface'
import { SeededRandom } from '@dwcp/sim'
import type { GroupStatus } from '../../src/group/group.ts'
import { Checker } from './checker.ts'
import { Disk } from './disk.ts'
import { Liar } from './liar.ts'
import { Network } from './network.ts'
import { Seat, type World } from './seat.ts'
import { signerOf } from './substitutes.ts'
import type { Course } from './timeline.ts'
import { Timeline } from './timeline.ts'

const SWITCHES = 20
const CLIENTS = 3
const TIMEOUT_MS = 100
/** A group that does not go on within this time after its last fault stands still. */
const PATIENCE_MS = 200 * TIMEOUT_MS
const sign = signerOf('operator')

export class DriverLife implements World {
  readonly timeline: Timeline = new Timeline()
  readonly network: Network
  readonly checker: Checker = new Checker((violation) => this.fail(violation))
  readonly options: World['options']
  readonly #random: SeededRandom
  readonly #seats: readonly Seat[]
  readonly #liar: Liar | undefined
  readonly #course: Course = {}
  readonly #notes: string[] = []
  #failure: string | undefined
  #commands = 0
  #isLoaded = true

  constructor(seed: number) {
    const random = new SeededRandom(seed)
    this.#random = random
    this.network = new Network(this.timeline, random.stream('network'))
    const members = ['a', 'b', 'c', 'd', 'e'].slice(0, random.chance(0.1) ? 5 : 4)
    this.options = {
      members,
      protocol: random.chance(0.5) ? 'raft' : 'pbft',
      operators: ['operator'],
      snapshotEntries: random.chance(0.3) ? 5 : 1000,
      electionTimeoutMs: TIMEOUT_MS,
      heartbeatMs: 30,
    }
    this.#seats = members.map((id) => new Seat(id, new Disk(this.timeline, random.stream(id)), this))
    // A liar and a lost disk at once would be more faults than the group can bear.
    const liar = random.chance(0.25) ? this.#anySeat() : undefined
    this.#liar = liar && new Liar(liar.id, liar.disk, this.network, random.stream('liar'))
  }

  readonly note = (text: string): void => void this.#notes.push(`${this.timeline.nowMs}: ${text}`)

  readonly fail = (reason: unknown): void => {
    const statuses = this.#seats.map(({ id, process }) => `"${id}" ${JSON.stringify({ ...process?.group.status(), evidence: undefined })}`)
    this.#failure ??= [String(reason), ...this.#notes.slice(-30), ...statuses].join('\n')
  }

  async run(): Promise<Course> {
    let isOver = false
    this.#live().then(() => (isOver = true), this.fail)
    await this.timeline.runUntil(() => isOver || this.#failure !== undefined)
    if (this.#failure !== undefined) throw new Error(this.#failure)
    return { ...this.#course, commands: this.checker.answered }
  }

  async #live(): Promise<void> {
    await Promise.all(this.#seats.map((seat) => seat.start()))
    const clients = Promise.all(Array.from({ length: CLIENTS }, () => this.#load().catch(this.fail)))
    await this.#until('the group does not begin', () => this.checker.answered > 0 && this.#latest() !== undefined)
    for (let count = 0; count < SWITCHES; count += 1) await this.#switch()
    this.#isLoaded = false
    await clients
    for (const seat of this.#seats) {
      if (seat.id === this.#liar?.id) continue
      await this.#command(() => seat)
      await this.#until(`"${seat.id}" does not answer a read`, () => this.#read(seat))
    }
  }

  async #switch(): Promise<void> {
    await this.#until('nobody leads', () => this.#latest() !== undefined)
    const { epoch = 0, protocol: former } = this.#latest() ?? {}
    const protocol = former === 'raft' ? 'pbft' : 'raft'
    this.note(`from epoch ${epoch} to ${protocol}`)
    this.#liar?.plot(this.options.members, epoch + 2)
    if (this.#liar) this.#count('switches with a liar')
    do this.timeline.after(this.#random.below(20), () => this.#fault())
    while (this.#random.chance(0.2))
    const isDone = (): boolean => {
      const latest = this.#latest()
      return latest !== undefined && latest.epoch > epoch && latest.protocol === protocol
    }
    let isAsking = false
    await this.#until(`the switch to ${protocol} does not end`, () => {
      const seat = this.#anySeat()
      const { epoch: own = 0, protocol: running } = seat.process?.group.status() ?? {}
      if (isDone()) return true
      if (isAsking || own < epoch || running !== former) return false
      isAsking = true
      seat
        .call(3 * TIMEOUT_MS, ({ group }, signal) => group.reconfigure({ protocol }, { sign, signal }))
        .catch((error: unknown) => {
          // A member that is down cannot be asked for its key.
          if (!isDwcpError(error) || !(error.retryable || error.code === 'ERR_ACP_PROTOCOL')) this.fail(error)
        })
        .finally(() => (isAsking = false))
      return false
    })
    this.#count(`switches to ${protocol}`)
    const { answered } = this.checker
    if (this.#random.chance(0.8)) await this.#until('no command is answered after the switch', () => this.checker.answered > answered)
  }

  #fault(): void {
    const random = this.#random
    const seat = this.#anySeat()
    const forMs = random.below(random.chance(0.05) ? 5 * TIMEOUT_MS : 20)
    const lot = random.below(100)
    const count = (fault: string): void => {
      this.#count(fault)
      this.note(`${fault}: "${seat.id}", ${forMs} ms`)
    }
    if (lot < 6 && !this.#liar && this.#isSettled()) {
      count(lot < 3 ? 'lost disks' : 'damaged disks')
      seat.crash(forMs, () => (lot < 3 ? seat.disk.lose() : seat.disk.damage()))
    } else if (lot < 9) {
      count('power cuts')
      for (const one of this.#seats) one.crash(random.below(20))
    } else if (lot < 40) {
      seat.disk.crashAfter(random.below(24), () => {
        count('crashes at a write')
        seat.crash(forMs)
      })
    } else if (lot < 65) {
      count('partitions')
      this.network.part(this.options.members, forMs)
    } else if (lot < 80) {
      count('times of loss')
      this.network.beLossy(forMs)
    } else {
      count('jumps of a clock')
      seat.clock.jump(random.below(2 ** random.below(24)) * (random.chance(0.5) ? 1 : -1))
    }
  }

  /** Whether all members have a vote and the state of one epoch, so that the group can bear the loss of a disk. */
  #isSettled(): boolean {
    const all = this.#seats.map(({ process }) => process?.group.status())
    return all.every((one) => one?.leader !== undefined && one.epoch === all[0]?.epoch && one.newcomers.length === 0 && !one.problem)
  }

  async #load(): Promise<void> {
    while (this.#isLoaded) {
      await this.#command(() => this.#anySeat())
      if (this.#random.chance(0.1)) await this.#read(this.#anySeat())
    }
  }

  /** Proposes a command until it is answered, under the same id on whichever member. */
  async #command(choose: () => Seat): Promise<void> {
    const number = ++this.#commands
    const command = this.checker.commandOf(number)
    const after = this.checker.answeredUpTo
    await this.#until(`command ${number} is not answered`, async () => {
      const withinMs = this.#random.chance(0.2) ? 10 : TIMEOUT_MS
      const answer = await choose().call(withinMs, ({ log }, signal) => log.propose(command, { id: `${number}`, version: 1, signal }))
      if (answer) this.checker.answer(number, after, answer.result)
      return answer !== undefined
    })
  }

  async #read(seat: Seat): Promise<boolean> {
    const atLeast = this.checker.answeredUpTo
    const answer = await seat.call(TIMEOUT_MS, ({ log }, signal) => log.read(new Uint8Array(0), { signal }))
    if (answer) this.checker.read(seat.id, atLeast, answer.result)
    return answer !== undefined
  }

  /** The status of a member in the latest epoch that is known to have begun. */
  #latest(): GroupStatus | undefined {
    const all = this.#seats.flatMap(({ process }) => process?.group.status() ?? [])
    const epoch = Math.max(...all.map((status) => status.epoch))
    return all.find((status) => status.epoch === epoch && status.leader !== undefined)
  }

  async #until(complaint: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    for (const endMs = this.timeline.nowMs + PATIENCE_MS; !(await isSo()); await this.timeline.wait(5))
      if (this.timeline.nowMs > endMs) throw new Error(`it stands still: ${complaint}`)
  }

  #anySeat(): Seat {
    return this.#random.pick(this.#seats) as Seat
  }

  #count(what: string): void {
    this.#course[what] = (this.#course[what] ?? 0) + 1
  }
}
