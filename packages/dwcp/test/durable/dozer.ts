// The class of the tests of sleep. It has no timer of its own, and writes all that it does to a feed.
import { effects, Feed } from '@dwcp/program'

export interface Deed {
  readonly key: string
  readonly way: 'call' | 'timer' | 'effect' | 'alarm'
  /** How many deeds there are with this one. */
  readonly count: number
}

// oxlint-disable-next-line import/no-default-export -- That is how a program names its class.
export default class Dozer {
  deeds: Feed<Deed> = new Feed({ keep: 100_000 })
  all: Deed[] = []

  /** Writes a deed after waiting in one way or another. An alarm is answered at once, and written when it is due. */
  async act(key: string, way: Deed['way'], waitMs = 0): Promise<number> {
    const dueMs = Date.now() + waitMs
    const write = (): number => {
      if (way !== 'effect' && Date.now() < dueMs) key = `${key} was early`
      const deed = { key, way, count: this.all.length + 1 }
      this.deeds.push(deed)
      return this.all.push(deed)
    }
    if (way === 'alarm') return (setTimeout(write, waitMs), 0)
    if (way === 'timer') await new Promise((resolve) => setTimeout(resolve, waitMs))
    if (way === 'effect') key = await effects<{ later(text: string, waitMs: number): string }>().later(key, waitMs)
    return write()
  }

  list(): readonly Deed[] {
    return this.all
  }
}
