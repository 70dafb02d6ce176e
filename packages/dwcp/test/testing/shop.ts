import { effects, env, Feed, forget, program, schedule } from '@dwcp/program'

const outside = effects<{ charge(cents: number): string }>()

// oxlint-disable-next-line import/no-default-export
export default class Shop {
  sold: Feed<string> = new Feed()
  items: string[] = []
  ticks: number[] = []
  token: string = `${crypto.randomUUID()} ${Math.random()}`
  currency: string | undefined = env['CURRENCY']

  add(item: string): number {
    console.warn('added', item)
    this.sold.push(item)
    return this.items.push(item)
  }
  state(): { items: string[]; ticks: number[]; token: string; currencies: (string | undefined)[] } {
    return { items: this.items, ticks: this.ticks, token: this.token, currencies: [this.currency, env['CURRENCY']] }
  }
  tickEvery(everyMs: number): void {
    schedule(this, '_tick', { everyMs })
  }
  _tick(): void {
    this.ticks.push(Date.now())
  }
  async pay(cents: number): Promise<string> {
    const receipt = await outside.charge(cents)
    this.items.push(receipt)
    return receipt
  }
  payLater(): void {
    void this.pay(1)
  }
  async payForEver(): Promise<void> {
    while (this.items.at(-1) !== 'enough') await outside.charge(1)
  }
  book(cents: number): Promise<Date> {
    return program<{ book(cents: number): Date }>('bank', 'ann').book(cents)
  }
  async look(url: string): Promise<string> {
    return (await fetch(url, { method: 'POST', body: 'asked' })).text()
  }
  async spin(afterMs?: number): Promise<void> {
    if (afterMs !== undefined) await new Promise((resolve) => setTimeout(resolve, afterMs))
    this.items.push('undone')
    while (this.items.length > 0) this.ticks.length = 0
  }
  wait(ms: number): Promise<string> {
    return new Promise((resolve) => setTimeout(resolve, ms, 'waited'))
  }
  admit(request: Request): boolean {
    return request.headers.has('x-member')
  }
  async fetch(request: Request): Promise<Response> {
    return new Response(`${this.items.length} ${await request.text()}`)
  }
  close(): void {
    forget()
  }
}
