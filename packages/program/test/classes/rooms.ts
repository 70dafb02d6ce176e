import { effects, Feed, forget, schedule } from '@dwcp/program'

const outside = effects<{ load(): string; tell(text: string): void }>()
let keys: Promise<string> | undefined
const ticks: string[] = []
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

// oxlint-disable-next-line import/no-default-export
export default class Room {
  said: Feed<string> = new Feed()
  count = 0
  name: string

  constructor(name: string) {
    this.name = name
    if (name === '') return
    setInterval(() => ticks.push(`interval ${name}`), 1000)
    schedule(this, '_tick', { everyMs: 1000, args: [name] })
    if (name === 'constructor throws') throw new Error('no such room')
  }

  admit(request: Request): unknown {
    const ways: Record<string, () => unknown> = {
      yes: () => true,
      no: () => false,
      nothing: () => undefined,
      truthy: () => 'yes',
      throws: () => JSON.parse('{'),
      status: () => Promise.reject(Object.assign(new Error('who?'), { status: 401 })),
      response: () => Response.redirect('/login'),
      'late yes': () => sleep(10).then(() => true),
      'late no': () => sleep(5).then(() => false),
    }
    return ways[request.headers.get('way') ?? 'no']?.()
  }

  async fetch(request: Request): Promise<Response> {
    if (request.url.endsWith('/throws')) throw new Error('broken')
    return new Response(`${this.name} ${await request.text()}`, { status: request.url.endsWith('/missing') ? 404 : 200 })
  }

  say(text: string): number {
    this.said.push(text)
    return ++this.count
  }

  _tick(name: string): void {
    ticks.push(`schedule ${name}`)
  }

  takeTicks(): string[] {
    return ticks.splice(0).toSorted()
  }

  wait(): Promise<void> {
    return new Promise(() => {})
  }

  tell(): void {
    void outside.tell(this.name)
  }

  async close(way = 'now'): Promise<string> {
    if (way === 'timer') setTimeout(() => forget(), 10)
    else if (way === 'schedule') schedule(this, 'close', { afterMs: 10 })
    else {
      if (way === 'late') await sleep(5)
      forget(way === 'named' ? this : undefined)
      await sleep(5)
      setInterval(() => ticks.push(`after ${this.name}`), 1000)
    }
    return 'closed'
  }

  /** All rooms wait for one promise, which is settled in the turn of the first. */
  async afterKeys(then: 'tick' | 'forget' | 'forget this'): Promise<void> {
    await (keys ??= sleep(10).then(() => 'keys'))
    if (then === 'tick') setInterval(() => ticks.push(`keys ${this.name}`), 1000)
    else forget(then === 'forget' ? undefined : this)
  }
}
