import { SeededRandom } from '../seeded-random.js'
import type { Step } from './schedule.js'

/** Draws the parts of a schedule from its seed. */
export class Dice {
  readonly random: SeededRandom
  workloads: readonly string[] = []

  constructor(seed: number) {
    this.random = new SeededRandom(seed).stream('schedule')
  }

  one<const Items extends readonly [unknown, ...unknown[]]>(...items: Items): Items[number] {
    return items[this.random.below(items.length)]
  }

  name(names: readonly string[]): string {
    return this.random.pick(names) ?? ''
  }

  /** Short times are as likely as long ones on a logarithmic scale. */
  ms(least: number, most: number): number {
    return Math.round(least * (most / least) ** this.random.unit())
  }

  step(name: string, fields: Partial<Step> = {}): Step {
    const on = this.one('owner', 'owner', 'replica', 'leader', 'bystander')
    const to = this.one('owner', 'replica', 'leader', 'bystander')
    const strength = this.random.below(11) / 10
    return { do: name, on, to, workload: this.name(this.workloads), strength, ...fields }
  }

  /** A fault that comes right after an acknowledgement, often on the host that has given it. */
  ambush(name: string, events: readonly NonNullable<Step['upon']>[], fields: Partial<Step> = {}): Step {
    const upon = this.random.pick(events) ?? 'answer'
    return this.step(name, { upon, afterMs: this.one(1, 2, this.ms(1, 50)), ...(this.random.chance(0.4) && { on: 'actor' }), ...fields })
  }
}
