// Takes a class with two shards through random steps, and compares exports from either node with a model. DWCP_SEED repeats a run.
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { formatAddress } from '../../src/index.ts'
import { openChance } from '../chance.ts'
import { openStage } from '../client/stage.ts'
import { buildSource, exportOf } from './exports.ts'

const STEPS = IS_WHOLE ? 400 : 12
const NAMES = Array.from({ length: 90 }, (_, at) => (at % 9 === 0 ? `"ö\n${at}` : `cart-${at}`))
const sourceOf = (version: number): string => `
import { forget } from '@dwcp/program'
export default class Cart {
  static sleeps = SLEEPS
  version = ${version}
  items = new Map()
  #count = 0
  put(key, value) { this.items.set(key, value) }
  drop(key) { this.items.delete(key) }
  count() { return ++this.#count }
  end() { forget() }
  upgraded(former) { this.version = former.version && ${version}; this.items = former.items; this.#count = former['#count'] }
}`
type Cart = { put(key: string, value: unknown): void; drop(key: string): void; count(): number; end(): void }

test(
  'an export has each object once, with all that was answered before it began',
  async () => {
    const chance = openChance()
    const seed = `DWCP_SEED=${chance.seed}`
    const stage = openStage()
    const a = await stage.node('a')
    const nodes = [a, await stage.node('b', { peers: { a: formatAddress(a.address) } })]
    let version = 1
    await a.run(await buildSource(sourceOf(version), false), { id: 'carts', durable: true, shards: 2 })
    await expect.poll(() => nodes[1]?.fleet.workloads().length, { timeout: 60_000 }).toBe(2)
    const cart = (name: string) => a.program<Cart>('carts', name, { timeoutMs: 120_000 })
    const model = new Map<string, Record<string, unknown>>([['', {}]])
    const change = async (name: string): Promise<void> => {
      const dropped = chance.pick(['a', 'b', 'c'])
      const { [dropped]: _, ...items } = model.get(name) ?? {}
      const value = chance.pick([chance.fraction(), name, [{ name }], 'x'.repeat(Math.floor(300_000 * chance.fraction() ** 8))])
      const added = chance.pick(['a', 'b', 'c', name])
      if (chance.fraction() < 0.15)
        return cart(name)
          .end()
          .then(() => void model.delete(name))
      await cart(name).drop(dropped)
      await cart(name).put(added, value)
      model.set(name, { ...items, [added]: value })
    }
    const isOnA = (workload: string): boolean => a.workloads().some(({ id, state }) => id === workload && state === 'running')
    const disturbances = {
      none: async () => {},
      move: () => {
        const workload = chance.pick(['carts', 'carts~1'])
        return a.operations.call('fleet-migrate', { workload, to: isOnA(workload) ? 'b' : 'a', exceedDowntime: true })
      },
      // The first two versions share a heap.
      upgrade: async () => nodes[isOnA('carts') ? 0 : 1]?.upgrade('carts', await buildSource(sourceOf(++version), version > 2)),
    }
    const draw = chance.deck(['none', 'move', 'upgrade'] as const)
    let answered = await cart('counter').count()
    model.set('counter', {})
    for (let step = 0; step < STEPS; step++) {
      await Promise.all(NAMES.filter(() => chance.fraction() < 0.4).map(change))
      const before = answered
      const versionBefore = version
      let isOver = false
      const counting = async (): Promise<void> => {
        while (!isOver) answered = await cart('counter').count()
      }
      const exporting = exportOf(chance.pick(nodes), 'carts').finally(() => (isOver = true))
      const [lines] = await Promise.all([exporting, counting(), disturbances[draw()]()])
      expect(lines.length, seed).toBe(model.size)
      expect(new Map(lines.map(({ name, fields }) => [name, fields['items']])), seed).toEqual(model)
      expect(lines.find(({ name }) => name === 'counter')?.fields['#count'], seed).toSatisfy(
        (count) => count >= before && count <= answered,
      )
      const isRight = ({ fields, isOutdated }: (typeof lines)[number]): boolean =>
        isOutdated ? Number(fields['version']) < version : Number(fields['version']) >= versionBefore
      expect(
        lines.filter((line) => !isRight(line)),
        seed,
      ).toEqual([])
    }
  },
  STEPS * 30_000,
)
