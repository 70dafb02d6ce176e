// The class of class-oracle.scenario.test.ts. It writes all it does to a feed, with the time and a secret that a replay must draw again.
import { effects, Feed, program } from '@dwcp/program'

export type Way = 'at once' | 'timer' | 'fetch' | 'function' | 'call'

export interface Entry {
  readonly key: string
  readonly count: number
  readonly atMs: number
  readonly secret: string
}

// oxlint-disable-next-line import/no-default-export -- That is how a program names its class.
export default class Ledger {
  counts: Map<string, number> = new Map()
  entries: Feed<Entry> = new Feed({ keep: 1_000_000 })

  constructor() {
    setInterval(() => this._write('tick'), 100)
  }

  /** Raises the number of `key` after waiting in one way or another, and returns it. */
  async raise(key: string, way: Way, url = ''): Promise<number> {
    const startedMs = Date.now()
    const secret = crypto.randomUUID()
    if (way === 'timer') {
      await new Promise((resolve) => setTimeout(resolve, 30))
      if (Date.now() < startedMs + 30) throw new Error('a timer has fired early')
    }
    if (way === 'fetch' && (await (await fetch(url, { method: 'POST', body: secret })).text()) !== secret)
      throw new Error('a fetch has got the result of another')
    if (way === 'function' && (await effects<{ echo(text: string): string }>().echo(secret)) !== secret)
      throw new Error('a function has got the result of another')
    const there = way === 'call' ? await program<Ledger>('other').raise(key, 'timer') : undefined
    const count = this._write(key, secret)
    if ((there ?? count) !== count) throw new Error(`call ${count} to another workload has counted as ${there}`)
    return count
  }

  /** Nothing of this may stay. */
  async spin(waits: boolean): Promise<void> {
    if (waits) await new Promise((resolve) => setTimeout(resolve, 1))
    this._write('spin')
    for (;;);
  }

  _write(key: string, secret: string = crypto.randomUUID()): number {
    const count = (this.counts.get(key) ?? 0) + 1
    this.counts.set(key, count)
    this.entries.push({ key, count, atMs: Date.now(), secret })
    return count
  }
}
