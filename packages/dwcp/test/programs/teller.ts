import { Feed, forget, program, schedule } from '@dwcp/program'

/** One call of a teller to another. */
export interface Errand {
  readonly id: number
  readonly workload: string
  readonly object: string
  /** How long the callee works on it. Without that, it works until `open`. */
  readonly workMs?: number
}

/** The true outcome of the call with this id. */
export const outcomeOf = (id: number): string => (id % 4 === 3 ? `refused ${id}` : `done ${id}`)

// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Teller {
  static transient: string[] = ['waiting']
  taken: number[] = []
  outcomes: [id: number, outcome: string][] = []
  took: Feed<number> = new Feed()
  waiting: (() => void)[] = []

  async take(id: number, workMs?: number): Promise<string> {
    this.taken.push(id)
    this.took.push(id)
    await new Promise<void>((resolve) => (workMs === undefined ? this.waiting.push(resolve) : setTimeout(resolve, workMs)))
    if (id % 4 === 3) throw new RangeError(outcomeOf(id))
    return outcomeOf(id)
  }

  open(): void {
    for (const resolve of this.waiting.splice(0)) resolve()
  }

  send({ id, object, workMs, workload }: Errand): void {
    const keep = (outcome: string): number => this.outcomes.push([id, outcome])
    program<Teller>(workload, object)
      .take(id, workMs)
      .then(keep, (error: Error & { code?: string }) => keep(error.code ?? error.message))
  }

  sendLater(errand: Errand, afterMs: number): void {
    schedule(this, 'send', { afterMs, args: [errand] })
  }

  async relay([next, ...rest]: string[]): Promise<string> {
    return await (next === undefined ? this.take(3, 1) : program<Teller>(next).relay(rest))
  }

  leave(): void {
    forget()
  }

  look(): { taken: number[]; outcomes: [number, string][] } {
    return { taken: this.taken, outcomes: this.outcomes }
  }
}
