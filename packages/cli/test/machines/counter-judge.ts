/** What was certain when a request was sent. */
export interface Question {
  readonly highest: number
  readonly boots: number
}

/** Judges the answers of one counter that many clients raise. Each answer names the boot of the guest that gave it. */
export class CounterJudge {
  readonly faults: string[] = []
  /** The boots that have answered, the earliest first. */
  readonly boots: string[] = []
  readonly #values = new Set<number>()
  #highest = 0

  get answers(): number {
    return this.#values.size
  }

  ask(): Question {
    return { highest: this.#highest, boots: this.boots.length }
  }

  answer({ boots, highest }: Question, boot: string, value: number): void {
    if (!this.boots.includes(boot)) this.boots.push(boot)
    if (this.boots.indexOf(boot) < boots - 1) this.faults.push(`two copies answer: ${boot} did after ${this.boots[boots - 1]}`)
    else if (this.#values.has(value)) this.faults.push(`an acknowledged write is missing: ${value} was given twice`)
    else if (!(value > highest)) this.faults.push(`an acknowledged write is missing: ${value} came after ${highest}`)
    this.#values.add(value)
    this.#highest = Math.max(this.#highest, value)
  }
}
