// A class that tells its time and what its timers have done, for the tests of wrong clocks.
import type { Product } from '../../src/bundle/load-product.ts'
import type { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { says } from './in-group.ts'

export const HOUR_MS = 3_600_000
export const DAY_MS: number = 24 * HOUR_MS

interface Build {
  readonly sleeps?: boolean
  readonly version?: number
  readonly by?: Product | undefined
}

/** The first host's clock at the start, which counts as right. */
const skewsMs = new WeakMap<object, number>()

export function trueTimeOf({ host }: NodeHost): number {
  if (!skewsMs.has(host.simulation)) skewsMs.set(host.simulation, host.skewMs)
  return host.wallMs - host.skewMs + (skewsMs.get(host.simulation) ?? 0)
}

/** Puts the module on a host, and returns the file's name. */
export function putWatch(fleet: Fleet, on: NodeHost, { by = fleet.products.today, sleeps = false, version = 1 }: Build = {}): string {
  const source = `import { Feed, schedule, schedules } from '@dwcp/core/program'
    export default class Watch {
      static sleeps = ${sleeps}
      rings = []
      news = new Feed()
      push() { this.news.push(1); return this.news.next }
      version() { return ${version} }
      now() { return Date.now() }
      elapsed() { return performance.now() }
      ring(name) { console.log(name); this.rings.push([name, Date.now()]) }
      timeout(name, ms) { setTimeout(() => this.ring(name), ms) }
      plan(name, when) { schedule(this, 'ring', { ...when, args: [name] }) }
      planned() { return schedules(this).map(({ at }) => Number(at)) }
      fired() { return this.rings }
    }`
  trueTimeOf(on)
  on.put(`watch-${version}.wasm`, by.buildClass(source))
  return `watch-${version}.wasm`
}

export const startWatch = (fleet: Fleet, on: NodeHost, build?: Build): Promise<string> =>
  says(on, `start ${putWatch(fleet, on, build)} --id w --durable --replicas ${Math.min(1, fleet.nodes.length - 1)}`, 0)

export async function call<Result>(on: NodeHost, method: string, ...args: unknown[]): Promise<Result> {
  const ask = (node: object): Promise<unknown> => Reflect.apply(Object(node).program('w', 'one')[method], undefined, args)
  return JSON.parse(JSON.stringify((await on.call(ask)) ?? null))
}

/** By how many seconds, in steps of five, the class is ahead of the true time. */
export const leadOf = async (on: NodeHost): Promise<number> => Math.round(((await call<number>(on, 'now')) - trueTimeOf(on)) / 5000) * 5 + 0
