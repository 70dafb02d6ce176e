import { Agent, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Contender, Measurement } from '../../harness/suite.js'
import { lower, opened } from '../durable/cases.js'
import { moduleOf, Stage } from '../programs/stage.js'
import { canRunWorkerd, startWorkerd } from '../programs/workerd.js'
import { diskBytes, ITEMS, itemsOf, KIND, startCartNode } from './carts.js'

/** Starts a server on the data in a folder. */
type Start = (stage: Stage, folder: string, isFirst: boolean) => Promise<{ readonly port: number; stop(): PromiseLike<unknown> }>

const TIME = 'time of a call'
const DISK = 'disk for a cart'

const WORKER = `import { DurableObject } from 'cloudflare:workers'
export class Store extends DurableObject {
  add(items) {
    const cart = this.ctx.storage.kv.get('cart') ?? { items: new Map(), since: new Date() }
    for (const item of items) cart.items.set(item, (cart.items.get(item) ?? 0) + 1)
    this.ctx.storage.kv.put('cart', cart)
    return [...cart.items.values()].reduce((sum, count) => sum + count, 0)
  }
}
export default {
  async fetch(request, env) {
    const cart = env.STORE.getByName(new URL(request.url).pathname)
    return new Response(String(await cart.add((await request.text()).split(','))))
  },
}`

const startOurs: Start = async (stage, dataDirectory, isFirst) => {
  const node = await startCartNode(stage, { id: 'a', dataDirectory })
  if (isFirst) await node.ask({ method: 'run', argument: await moduleOf('sleeping-cart') })
  return { port: await node.ask({ method: 'serve' }), stop: () => node.ask({ method: 'close' }) }
}

const startTheirs: Start = async (stage, folder) => {
  const workerd = stage.hold(await startWorkerd(folder, WORKER))
  return { port: workerd.port, stop: () => workerd[Symbol.asyncDispose]() }
}

export const httpCase: Case = {
  name: 'HTTP to a sleeping cart',
  metrics: [lower(TIME, 'ms'), lower(DISK, 'B')],
  warmups: 0,
  async open(context) {
    const count = context.short ? 40 : 4000
    context.note('HTTP to a sleeping cart: each server is started again, so that all its carts sleep. The disk has all files of the server')
    const contender = (name: string, start: Start): Contender => ({ name, ours: start === startOurs, run: () => measure(start, count) })
    const theirs = (await canRunWorkerd(context)) ? [contender('workerd', startTheirs)] : []
    return opened({ kind: `${count} carts, each ${KIND}`, bytes: 0 }, [contender('dwcp', startOurs), ...theirs])
  },
}

/** One client adds to each cart once. The first half of the calls lets the server compile its code, and does not count. */
async function measure(start: Start, count: number): Promise<Measurement> {
  await using stage = new Stage()
  const { folder } = stage
  const pass = async (times: number): Promise<number[]> => {
    const server = await start(stage, folder, times === 1)
    const agent = new Agent({ keepAlive: true })
    const timesMs = new Array<number>()
    for (let cart = 0; cart < count; cart++) {
      const body = itemsOf(cart).join()
      const beganMs = performance.now()
      const total = await new Promise<string>((resolve, reject) => {
        const options = { host: '127.0.0.1', port: server.port, agent, method: 'POST', path: `/objects/cart-${cart}` }
        request(options, (response) => resolve(text(response)))
          .on('error', reject)
          .end(body)
      })
      timesMs.push(performance.now() - beganMs)
      if (Number(total) !== times * ITEMS) throw new Error(`cart ${cart} has answered ${total}`)
    }
    agent.destroy()
    await server.stop()
    return timesMs
  }
  await pass(1)
  const timesMs = await pass(2)
  return { [TIME]: quantileOf(timesMs.slice(count / 2), 0.5), [DISK]: diskBytes(folder) / count }
}
