import { effects, Feed, type Methods, program } from '@dwcp/program'

class Member {
  name = 'ann'
}

export default class Everything {
  count = 0
  fired: string[] = []
  said: Feed = new Feed({ keep: 3 })
  bank: Methods<{ pay(cents: number): Date }> = program('bank', 'ann')
  name: string

  constructor(name: string) {
    this.name = name
  }
  echo(value: unknown): unknown {
    return value
  }
  add(): [string, number] {
    return [this.name, ++this.count]
  }
  member(): Member {
    return new Member()
  }
  repeat(text: string, times: number): string {
    return text.repeat(times)
  }
  async fail(): Promise<void> {
    this.count++
    await Promise.resolve()
    throw Object.assign(new RangeError('too much'), { code: 'E_MUCH' }) // throws
  }
  reachInto(value: { a: { b: number } }): number {
    this.count++
    return value.a.b // reaches
  }
  giveFunction(): object {
    return { list: [() => {}] }
  }
  recurse(): number {
    return this.recurse() + 1
  }
  async sleep(ms: number): Promise<number> {
    const start = Date.now()
    await new Promise((resolve) => setTimeout(resolve, ms))
    return Date.now() - start
  }
  setTimers(): void {
    const note = (text: string): unknown => this.fired.push(text)
    setTimeout(note, 20, 'late')
    setTimeout(note, 10, 'early')
    setTimeout(() => JSON.parse('{'), 10)
    for (let i = 0; i < 100; i++) clearTimeout(setTimeout(note, 5, 'cleared'))
    const interval = setInterval(() => Number(note('again')) > 3 && clearInterval(interval), 15)
  }
  firedSoFar(): string[] {
    return this.fired
  }
  chatter(): void {
    console.log('%s has', 'ann', new Map([['a', 1n]]), undefined)
    void Promise.reject(new Error('nobody waits')) // rejects
    Promise.reject(new Error('handled')).catch(() => {})
  }
  secrets(): unknown[] {
    return [crypto.randomUUID(), Math.random()]
  }
  say(...events: unknown[]): void {
    for (const event of events) this.said.push(event)
  }
  async post(url: string, body: string): Promise<unknown[]> {
    const response = await fetch(url, { method: 'post', body, headers: { 'X-A': '1' } }) // posts
    return [response.status, response.headers.get('x-b'), await response.json(), ++this.count]
  }
  async mail(to: Set<string>): Promise<unknown> {
    return effects<{ sendMail(to: Set<string>): number }>()
      .sendMail(to)
      .catch((error) => [error instanceof TypeError, error.message, error.code])
  }
  pay(): Promise<Date> {
    return this.bank.pay(3)
  }
  async fetch(request: Request): Promise<Response> {
    if (request.method === 'GET') return Response.json([request.url, request.headers.get('x-a')], { status: 201 })
    return new Response(request.body, {
      headers: [
        ['set-cookie', 'a=1'],
        ['set-cookie', 'b=2'],
      ],
    })
  }
  loop(): void {
    for (;;) this.add() // loops
  }
  spin(): void {
    for (this.count++; ;);
  }
  async chain(): Promise<void> {
    for (;;) await Promise.resolve()
  }
  hog(): void {
    const kept = []
    for (;;) {
      try {
        kept.push(new Uint8Array(1 << 20)) // hogs
      } catch {}
    }
  }
  double(): void {
    for (let text = 'x'; text !== '';) text += text
  }
  _hidden(): void {}
}
