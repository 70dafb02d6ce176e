// One life of four members that have only the pure cores and the state machines. It is several times quicker than one of driver-life.ts.
import { SeededRandom } from '@dwcp/sim'
import { encodeProposal } from '../../src/group/state/proposal.ts'
import type { PbftMessage } from '../../src/pbft/data/message.ts'
import type { Signatures } from '../../src/pbft/signatures.ts'
import type { Message } from '../../src/raft/message.ts'
import { Checker } from './checker.ts'
import { CoreMember } from './core-member.ts'
import { lie } from './liar.ts'
import { Network } from './network.ts'
import type { Course } from './timeline.ts'
import { Timeline } from './timeline.ts'

const SWITCHES = 20
const CLIENTS = 2
const TICK_MS = 10
const PATIENCE_MS = 20_000

/** A command that is proposed again and again, on any member, until one that was asked has applied it. */
interface Waiting {
  readonly after: number
  readonly proposal: Uint8Array
  readonly asked: Set<CoreMember>
  againMs: number
}

export class CoreLife {
  readonly members: readonly string[] = ['a', 'b', 'c', 'd']
  readonly timeline: Timeline = new Timeline()
  readonly checker: Checker = new Checker((violation) => (this.#failure ??= violation))
  readonly random: SeededRandom
  readonly #network: Network
  readonly #all = this.members.map((id) => new CoreMember(id, this))
  readonly #waiting = new Map<number, Waiting>()
  readonly #liar: string | undefined
  readonly #conduct = new Map<string, 'silence' | 'lies' | undefined>()
  readonly #course: Course = {}
  #failure: string | undefined
  #commands = 0
  /** The latest epoch that has had a leader, and when its end is asked for. */
  #epoch = 0
  #sealMs = 0
  #movedMs = 0

  constructor(seed: number) {
    this.random = new SeededRandom(seed)
    this.#network = new Network(this.timeline, this.random)
    this.#liar = this.random.chance(0.25) ? this.random.pick(this.members) : undefined
  }

  async run(): Promise<Course> {
    await Promise.all(this.#all.map((member) => member.start()))
    this.#tick()
    // In the end each member has applied all that was answered. A liar may have cut itself off.
    const isOver = (): boolean =>
      this.#epoch > SWITCHES && this.#waiting.size === 0 && this.#all.every(({ id }) => id === this.#liar || this.checker.hasAll(id))
    await this.timeline.runUntil(() => this.#failure !== undefined || isOver())
    if (this.#failure !== undefined) throw new Error(this.#failure)
    return { ...this.#course, commands: this.checker.answered }
  }

  send(epoch: number, message: Message | PbftMessage, signatures: Signatures | undefined): void {
    const { from, to } = message
    const conduct = signatures && from === this.#liar ? this.#conduct.get(to) : undefined
    if (conduct === 'silence') return
    const sent = signatures && conduct ? { from, to, content: lie(from, (message as PbftMessage).content, signatures) } : message
    this.#network.carry(from, to, () => this.#all[this.members.indexOf(to)]?.receive(epoch, sent))
  }

  applied(member: CoreMember, number: number, result: Uint8Array): void {
    const waiting = this.#waiting.get(number)
    if (!waiting?.asked.has(member)) return
    // A lost answer makes the client propose the command again, often in the next epoch.
    if (this.random.chance(0.3)) return waiting.asked.clear()
    this.#waiting.delete(number)
    this.checker.answer(number, waiting.after, result)
  }

  #tick(): void {
    const { nowMs } = this.timeline
    const first = this.random.below(4)
    const members = [...this.#all.slice(first), ...this.#all.slice(0, first)]
    const oldest = Math.min(...members.map(({ latest }) => latest))
    for (const member of members) {
      member.epochs.delete(oldest - 1)
      member.epochs.delete(oldest - 2)
      member.tick()
      if (member.isLed && member.latest > this.#epoch) this.#switched(member.latest)
    }
    const seal = (): void => {
      const isDue = this.#epoch <= SWITCHES && nowMs >= this.#sealMs
      if (isDue && members.some((member) => member.latest === this.#epoch && member.seal())) this.#sealMs = nowMs + 100
    }
    // The seal comes before the commands of this tick or behind them.
    if (this.random.chance(0.5)) seal()
    this.#load(members)
    seal()
    if (nowMs > this.#movedMs + PATIENCE_MS) this.#failure ??= `it stands still in epoch ${this.#epoch}`
    this.timeline.after(TICK_MS, () => this.#tick())
  }

  #load(members: readonly CoreMember[]): void {
    const { nowMs } = this.timeline
    while (this.#waiting.size < CLIENTS && this.#epoch <= SWITCHES) {
      const number = ++this.#commands
      const command = this.checker.commandOf(number)
      const proposal = encodeProposal({ partition: 'machine', id: `${number}`, version: 1, sinceIndex: 0, command })
      this.#waiting.set(number, { after: this.checker.answeredUpTo, proposal, asked: new Set(), againMs: 0 })
    }
    for (const waiting of this.#waiting.values()) {
      const asked = nowMs >= waiting.againMs && members.find((member) => member.propose(waiting.proposal))
      if (!asked) continue
      waiting.asked.add(asked)
      waiting.againMs = nowMs + this.random.below(100)
    }
  }

  #switched(epoch: number): void {
    if (epoch > 1) this.#count(`switches to ${epoch % 2 === 0 ? 'pbft' : 'raft'}`)
    if (epoch > 1 && this.#liar) this.#count('switches with a liar')
    this.#epoch = epoch
    this.#movedMs = this.timeline.nowMs
    const calmMs = this.random.below(20)
    this.#sealMs = this.#movedMs + calmMs
    for (const waiting of this.#waiting.values()) waiting.againMs = 0
    for (const id of this.members) this.#conduct.set(id, this.random.pick(['silence', 'lies', undefined, undefined] as const))
    this.timeline.after(calmMs + this.random.below(20), () => this.#fault())
  }

  #fault(): void {
    const { random } = this
    const member = random.pick(this.#all) as CoreMember
    const forMs = random.below(random.chance(0.03) ? 300 : 20)
    const lot = random.below(100)
    if (lot < 5) {
      this.#count('power cuts')
      for (const one of this.#all) one.crash(random.below(20))
    } else if (lot < 40) {
      const crash = (): void => {
        this.#count('crashes at a write')
        member.crash(forMs)
      }
      member.crashAt = { steps: random.below(16), crash }
    } else if (lot < 65) {
      this.#count('partitions')
      this.#network.part(this.members, forMs)
    } else if (lot < 85) {
      this.#count('times of loss')
      this.#network.beLossy(forMs)
    } else {
      this.#count('jumps of a clock')
      member.jumpedMs += random.below(2 ** random.below(24))
    }
  }

  #count(what: string): void {
    this.#course[what] = (this.#course[what] ?? 0) + 1
  }
}
