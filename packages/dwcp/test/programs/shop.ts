import { effects, Feed, program } from '@dwcp/program'

export interface Functions {
  ask(question: unknown): unknown
  missing(): void
}

// oxlint-disable-next-line import/no-default-export
export default class Shop {
  readonly name: string
  count = 0
  sold: Feed<{ readonly item: string; readonly at: Date }> = new Feed({ keep: 50 })
  outcomes: unknown[] = []
  #open: (() => void)[] = []

  constructor(name: string) {
    this.name = name
  }

  echo<Value>(value: Value): Value {
    return value
  }

  sell(item: string): number {
    this.sold.push({ item, at: new Date() })
    return ++this.count
  }

  fail(): never {
    throw new RangeError('sold out')
  }

  look(): { name: string; count: number; outcomes: unknown[] } {
    return { name: this.name, count: this.count, outcomes: this.outcomes }
  }

  /** Counts at once, and answers at the next `open`. */
  async queue(): Promise<number> {
    const ticket = ++this.count
    await new Promise<void>((resolve) => this.#open.push(resolve))
    return ticket
  }

  open(): void {
    for (const resolve of this.#open.splice(0)) resolve()
  }

  /** Begins calls to another shop, and keeps their outcomes. */
  order(workload: string, objects: (string | undefined)[]): void {
    for (const object of objects) {
      const keep = (outcome: unknown): number => this.outcomes.push(outcome instanceof Error ? outcome.message : outcome)
      program<Shop>(workload, object).queue().then(keep, keep)
    }
  }

  async load(url: string, init: RequestInit = {}): Promise<{ status: number; text: string; url: string }> {
    const response = await fetch(url, init)
    return { status: response.status, text: await response.text(), url: response.url }
  }

  use(name: keyof Functions, question?: unknown): Promise<unknown> {
    return effects<Functions>()[name](question)
  }

  async fetch(request: Request): Promise<Response> {
    return Response.json({ name: this.name, path: new URL(request.url).pathname, body: await request.text() }, { status: 201 })
  }

  _hidden(): void {}
}
