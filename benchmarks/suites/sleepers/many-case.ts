import { join } from 'node:path'
import { connectClient } from '@dwcp/core'
import type { Peer } from '../../harness/process.js'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Measurement } from '../../harness/suite.js'
import { lower, opened } from '../durable/cases.js'
import { GROUP, until } from '../durable/nodes.js'
import { quietPort } from '../durable/wires.js'
import type SleepingCart from '../programs/classes/sleeping-cart.js'
import { callMany, moduleOf, Stage } from '../programs/stage.js'
import { diskBytes, ITEMS, itemsOf, KIND, startCartNode } from './carts.js'

const MEMORY = 'memory of the largest node'
const DISK = 'disk for a cart'
const PAUSE = 'pause of an upgrade'
const RESTART = 'first answer after a restart'
const TAKE_OVER = 'first answer after a take-over'
const PATIENCE_MS = 120_000
const CARTS = Number(process.env['DWCP_SLEEPING_CARTS'] ?? 100_000)
const NAME = `${CARTS.toLocaleString('en-US')} carts with one replica`

export const manyCase: Case = {
  name: NAME,
  metrics: [lower(MEMORY, 'MiB'), lower(DISK, 'B'), lower(RESTART, 'ms'), lower(TAKE_OVER, 'ms'), lower(PAUSE, 'ms')],
  async open(context) {
    const { short } = context
    const count = short ? 50 : CARTS
    context.note(
      `${NAME}: a take-over counts from the SIGKILL of the owner, and a restart from that of all three nodes. Each time is the median of three`,
    )
    context.note(`${NAME}: the pause is the longest call of a client during the upgrade, and the memory is the most while 1,000 are in use`)
    const run = (): Promise<Measurement> => measure(count, short ? [1, 1] : [20, 3])
    return opened({ kind: `${count} carts, each ${KIND}`, bytes: 0 }, [
      { name: 'dwcp', ours: true, slow: true, timeoutMs: 600_000 + 10 * count, run },
    ])
  },
}

/** Each of the carts in use is called `rounds` times before the first restart. Making the carts takes so long that `repeats` share them. */
async function measure(count: number, [rounds, repeats]: readonly [number, number]): Promise<Measurement> {
  await using stage = new Stage()
  const root = stage.folder
  const ports = new Map(await Promise.all(GROUP.map(async (id) => [id, await quietPort()] as const)))
  const addresses = [...ports].map(([id, port]) => [id, `127.0.0.1:${port}`] as const)
  const nodes = new Map<string, Peer>()
  const start = async (id: string): Promise<void> => {
    const peers = Object.fromEntries(addresses.filter(([other]) => other !== id))
    const listen = { host: '127.0.0.1', port: ports.get(id) ?? 0 }
    nodes.set(id, await startCartNode(stage, { id, dataDirectory: join(root, id), listen, peers, group: { members: GROUP } }))
  }
  const findOwner = (): Promise<readonly [string, Peer]> =>
    until('the carts have all their copies', async () => {
      for (const [id, node] of nodes) if (await node.ask({ method: 'isOwner' })) return [id, node] as const
      return undefined
    })
  await Promise.all(GROUP.map(start))
  await nodes.get('a')?.ask({ method: 'run', argument: await moduleOf('sleeping-cart') })
  const client = stage.hold(await connectClient({ nodes: addresses.map(([, address]) => address), plaintext: true }))
  const cartOf = (cart: number) => client.program<SleepingCart>('carts', `cart-${cart}`, { timeoutMs: PATIENCE_MS })
  const inUse = Math.min(1000, count)
  const usedCart = (number: number): number => Math.floor(((number % inUse) * count) / inUse)
  /** @returns how long the call took. */
  const check = async (cart: number): Promise<number> => {
    const beganMs = performance.now()
    if ((await cartOf(cart).total()) !== ITEMS * (cart + 1)) throw new Error(`cart ${cart} has not kept its items`)
    return performance.now() - beganMs
  }
  /** @returns how long it took until a cart answered. */
  const kill = async (isRestart: boolean): Promise<number> => {
    const [id] = await findOwner()
    const killed = isRestart ? GROUP : [id]
    const beganMs = performance.now()
    await Promise.all(killed.map(async (one) => nodes.get(one)?.[Symbol.asyncDispose]()))
    const starting = isRestart ? Promise.all(killed.map(start)) : undefined
    await check(count - 1)
    const answeredMs = performance.now() - beganMs
    await (starting ?? start(id))
    return answeredMs
  }
  /** @returns the longest call of a client meanwhile. */
  const upgrade = async (module: Uint8Array): Promise<number> => {
    const [, owner] = await findOwner()
    let pauseMs = 0
    let isUpgraded = false
    const calling = async (): Promise<void> => {
      for (let number = 0; !isUpgraded; number++) pauseMs = Math.max(pauseMs, await check(usedCart(number)))
    }
    await Promise.all([calling(), owner.ask({ method: 'upgrade', argument: module }).finally(() => (isUpgraded = true))])
    await callMany(inUse, (number) => check(usedCart(number)))
    return pauseMs
  }
  const median = async (time: (repeat: number) => Promise<number>): Promise<number> => {
    const timesMs: number[] = []
    for (let repeat = 0; repeat < repeats; repeat++) timesMs.push(await time(repeat))
    return quantileOf(timesMs, 0.5)
  }

  const [id] = await findOwner()
  await callMany(count, (cart) => cartOf(cart).add(itemsOf(cart), cart + 1))
  let residentBytes = 0
  for (let round = 0; round < rounds; round++) {
    await callMany(inUse, (number) => check(usedCart(number)))
    for (const node of nodes.values()) residentBytes = Math.max(residentBytes, await node.ask({ method: 'residentBytes' }))
  }
  const sizes = { [MEMORY]: residentBytes / 2 ** 20, [DISK]: diskBytes(join(root, id)) / count }
  const firstAnswers = { [RESTART]: await median(() => kill(true)), [TAKE_OVER]: await median(() => kill(false)) }
  const pauseMs = await median(async (repeat) => upgrade(await moduleOf(repeat % 2 === 0 ? 'next-sleeping-cart' : 'sleeping-cart')))
  return { ...sizes, ...firstAnswers, [PAUSE]: pauseMs }
}
