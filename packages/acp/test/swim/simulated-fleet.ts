import { disposable, every, OwnTime } from '@dwcp/base'
import type { MemberState } from '@dwcp/interface'
import { createWorld, type SimNode, type World, type WorldOptions } from '@dwcp/sim'
import type { SwimOutput } from '../../src/swim/context.js'
import { type Claim, NO_BYTES, type SwimMessage } from '../../src/swim/messages.js'
import { Swim } from '../../src/swim/swim.js'
import { SWIM_DEFAULTS, type SwimTuning } from '../../src/swim/tuning.js'

export const SEED: number = Number(process.env['DWCP_SEED'] ?? 1)
export const IS_WHOLE: boolean = process.env['DWCP_WHOLE'] === '1'

interface SimulatedMember {
  readonly node: SimNode<SwimMessage, never, Record<string, never>>
  readonly swim: Swim
  readonly view: Map<string, { readonly state: MemberState; readonly claim: Claim }>
  readonly sentTo: Set<string>
  readonly flush: () => void
}

/** Real cores in a simulated world. All join the first one. Nothing is signed, so a test's liars speak only in their own names. */
export class SimulatedFleet {
  readonly world: World<SwimMessage, never, Record<string, never>>
  readonly ids: readonly string[]
  /** Members that answer probes, but pass nothing on. */
  readonly silent: Set<string> = new Set()
  onOutput: (at: string, output: SwimOutput) => void = () => undefined
  incarnation: () => number = () => 1e6 + Math.floor(this.world.nowMs)
  readonly #members = new Map<string, SimulatedMember>()

  constructor(count: number, options: Partial<WorldOptions> = {}, tuning: Partial<SwimTuning> = {}) {
    this.world = createWorld({ seed: 1, ...options })
    this.ids = Array.from({ length: count }, (_, index) => `n${index}`)
    for (const id of this.ids) {
      this.#add(id, { ...SWIM_DEFAULTS, ...tuning })
      this.run(7)
    }
  }

  at(id: string): SimulatedMember {
    return this.#members.get(id) as SimulatedMember
  }

  without(...ids: readonly string[]): string[] {
    return this.ids.filter((id) => !ids.includes(id))
  }

  run(forMs: number): void {
    this.world.run({ forMs, events: Infinity })
  }

  /** Runs until all `observers` see all `subjects` in a state. @returns how long that took, or Infinity after five minutes. */
  msUntil(state: MemberState | undefined, subjects: readonly string[] = this.ids, observers: readonly string[] = this.ids): number {
    const isSeen = (): boolean => observers.every((at) => subjects.every((id) => id === at || this.at(at).view.get(id)?.state === state))
    for (let ms = 0; ms < 300_000; ms += 100) {
      if (isSeen()) return ms
      this.run(100)
    }
    return Infinity
  }

  /** Collects from now on who sees a member enter a state. */
  sightings(state: MemberState, isOfInterest: (at: string, id: string) => boolean = () => true): string[] {
    const seen: string[] = []
    this.onOutput = (at, output) => {
      if (output.kind === 'member' && output.state === state && isOfInterest(at, output.claim.id)) seen.push(`${at}: ${output.claim.id}`)
    }
    return seen
  }

  #add(id: string, tuning: SwimTuning): void {
    this.world.add(id, (node) => {
      const profile = { address: `${id}:${node.random.uint32()}`, region: '', metadata: NO_BYTES }
      const time = new OwnTime({
        nowMs: () => node.clock.nowMs(),
        monotonicMs: () => node.clock.monotonicMs(),
        // No tick is ever taken back.
        after: (delayMs, run) => (node.after(delayMs, run), disposable(() => undefined)),
      })
      const swim = new Swim(id, { time, profile, incarnation: this.incarnation(), seed: node.random.uint32(), tuning })
      const flush = (): void => {
        for (const output of swim.drain()) this.#carryOut(id, output)
      }
      this.#members.set(id, { node, swim, flush, view: new Map(), sentTo: new Set() })
      swim.join('n0')
      every(time, 100, () => {
        swim.tick()
        flush()
      })
      return {
        receive(from, message) {
          const admitted = swim.admit(from, message)
          if (admitted) swim.receive(from, admitted)
          flush()
        },
      }
    })
  }

  #carryOut(id: string, output: SwimOutput): void {
    const { node, view, sentTo } = this.at(id)
    this.onOutput(id, output)
    if (output.kind === 'send' && (!this.silent.has(id) || output.message.kind === 'ack')) {
      sentTo.add(output.to)
      node.send(output.to, output.message)
    }
    if (output.kind !== 'member') return
    if (output.state === 'unlisted') view.delete(output.claim.id)
    else view.set(output.claim.id, { state: output.state, claim: output.claim })
  }
}
