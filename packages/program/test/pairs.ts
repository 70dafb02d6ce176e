// Puts many pairs of classes into one module, since a build takes much longer than an upgrade.
import { buildText, Host } from './host.ts'

/** The members of a former and of a new class. Both also get `run(code)`, which runs code as a method. */
export interface Pair {
  readonly former: string
  readonly next: string
  readonly base?: string
}

/** Starts the former class of a pair, and upgrades a program to the new one. */
export interface Pairs {
  start(index: number): Host
  upgrade(host: Host): Host
}

/** A constructor can read nothing of its host but the clock, so each pair has half a year of its own, and a new class starts at an odd ms. */
const SPAN_MS = 180 * 86_400_000

export async function buildPairs(pairs: readonly Pair[], before = ''): Promise<Pairs> {
  const classOf = (members: string, base = 'Base'): string =>
    `class Room extends ${base} {\n${members}\n;run(code) { return new Function('api', code).call(this, api) } }`
  const module = await buildText(`import * as api from '@dwcp/program'
    const { Feed, schedule, schedules, unschedule, isUpgrading } = api
    class Base {}
    ${before}
    const all = [${pairs.map(({ former, next, base }) => `[${classOf(former, base)}, ${classOf(next, base)}]`).join(',\n')}]
    let Chosen
    export default class Main {
      static get interruptible() { return Chosen.interruptible }
      constructor(name) {
        const index = Math.floor(Date.now() / ${SPAN_MS})
        Chosen ??= all[index][Date.now() % 2]
        return new Chosen(name)
      }
    }`)
  return {
    start: (index) => new Host(module, { nowMs: index * SPAN_MS }),
    upgrade(host) {
      host.nowMs += 1 - (host.nowMs % 2)
      return host.upgrade(module)
    },
  }
}
