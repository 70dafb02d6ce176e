// An object that sleeps through a release ends up as one that was awake, whatever the constructor of that release begins.
import { expect, test, vi } from 'vitest'
import { testProgram } from '../../src/entries/testing.ts'
import { openStage } from '../client/stage.ts'
import { buildSource } from './builds.ts'

interface Cart {
  get(): unknown
}

/** The sweep takes these first, so the last ones stay asleep. */
const NAMES = Array.from({ length: 9 }, (_, at) => `cart-${at}`)

const version = (members: string, release: number): Promise<Uint8Array> =>
  buildSource(`import { effects, env, schedule } from '@dwcp/program'
  export default class { static sleeps = true; ${members}; get() { return [this.rate, ${release}] } }`)

const [first, tidied] = await Promise.all([version('', 1), version('rate = 0', 3)])

test.each([
  ['calls', 'constructor() { void effects().rate().then(() => effects().rate()).then((rate) => { this.rate = rate }) }'],
  ['sets a timer', 'constructor() { setTimeout(() => { this.rate = 19 }, 0) }'],
  ['sets a timer that calls', 'constructor() { setTimeout(async () => { this.rate = await effects().rate() }, 40) }'],
  ['schedules', `constructor() { schedule(this, '_fill', { afterMs: 40 }) } _fill() { this.rate = 19 }`],
  ['sets an interval', 'constructor() { setInterval(() => { this.rate = 19 }, 40) }'],
])('the first answer after a missed constructor that %s has what that has loaded', async (_, members) => {
  const program = await testProgram<Cart>(first, { effects: { rate: () => 19 } })
  for (const name of NAMES) await program.object(name).get()
  await program.upgrade(await version(`rate = 0; ${members}`, 2))
  await program.advance(50)
  await program.upgrade(tidied)
  expect(await program.object('cart-8').get()).toEqual([19, 3])
  await program.crash({ downMs: 60_000 })
  for (const name of NAMES.toReversed()) expect(await program.object(name).get(), name).toEqual([19, 3])
})

test.each([
  ['calls and sets a long timer', 'void effects().rate(); setTimeout(() => { this.rate = 19 }, 6000)'],
  ['calls and sets a long interval', 'void effects().rate(); setInterval(() => { this.rate = 19 }, 6000)'],
  ['sets one long timer after another', 'setTimeout(() => setTimeout(async () => { this.rate = await effects().rate() }, 6000), 6000)'],
  [
    'gives its call a deadline',
    'const late = setTimeout(() => { this.late = 1 }, 6000); effects().rate().then((rate) => { clearTimeout(late); this.rate = this.late ?? rate })',
  ],
])('a sleeper ends as an awake object after a missed constructor that %s', async (_, code) => {
  const program = await testProgram<Cart>(first, { effects: { rate: () => 19 } })
  for (const name of NAMES) await program.object(name).get()
  await program.upgrade(await version(`rate = 0; constructor() { ${code}; setTimeout(() => { this.rate = -1 }, 60_000) }`, 2))
  // No sweep runs while the node is down.
  await program.crash({ downMs: 20_000 })
  await program.upgrade(tidied)
  expect(await program.object('cart-8').get()).toEqual([19, 3])
})

test('the constructor of each release gets the result of its effect, also after earlier effects of its object', async () => {
  const program = await testProgram<Cart>(first, { effects: { rate: (release: number) => 10 * release } })
  for (const release of [2, 3, 4]) {
    await program.object('cart-0').get()
    const loading = `static transient = ['rate']; rate = 0; constructor() { void effects().rate(${release}).then((rate) => { this.rate = rate }) }`
    await program.upgrade(await version(loading, release))
    await program.advance(60_000)
    expect(await program.object('cart-0').get()).toEqual([10 * release, release])
  }
})

test('a timer that the next release has ended for the objects that were awake does not run for a sleeper', async () => {
  const program = await testProgram<Cart>(first)
  for (const name of NAMES) await program.object(name).get()
  await program.upgrade(await version('rate = 0; constructor() { setTimeout(() => { this.rate = 19 }, 100) }', 2))
  await program.advance(50)
  await program.upgrade(tidied)
  await program.crash({ downMs: 60_000 })
  for (const name of NAMES.toReversed()) expect(await program.object(name).get(), name).toEqual([0, 3])
})

test('a sleeper loads each build that it has missed once for its whole shard', async () => {
  const releases = await Promise.all([2, 3, 4, 5, 6, 7].map((release) => version(`field${release} = 1`, release)))
  const program = await testProgram<Cart>(first)
  for (const name of NAMES) await program.object(name).get()
  for (const next of releases) await program.upgrade(next)
  await program.object('cart-8').get()
  // Loading a build writes its data into a new image.
  const copies = vi.spyOn(Uint8Array.prototype, 'set')
  const largeTargets = (): number => new Set(copies.mock.contexts.filter((target) => Object(target).length > 1 << 20)).size
  expect(await program.object('cart-7').get()).toEqual([undefined, 7])
  const count = largeTargets()
  copies.mockRestore()
  expect(count).toBe(0)
})

test('a sleeper whose missed constructor reads a deleted secret waits for that secret', { timeout: 120_000 }, async () => {
  const node = await openStage().node('a')
  const setSecret = (value: string): Promise<unknown> => node.operations.call('secret.set', { workload: 'cart', secrets: { KEY: value } })
  const cart = (name: string) => node.program<Cart>('cart', name, { timeoutMs: 100_000 })
  const [reading, last] = await Promise.all([version('rate = env.KEY?.length ?? 0', 2), version('rate = 0; mode = env.MODE', 3)])
  await node.run(await version('mode = env.MODE', 1), { id: 'cart', durable: true })
  await setSecret('a-long-secret')
  await Promise.all(Array.from({ length: 150 }, (_, at) => cart(`cart-${at}`).get()))
  await cart('late').get()
  for (const next of [reading, last]) await node.upgrade('cart', next)
  await node.operations.call('secret.delete', { workload: 'cart', names: ['KEY'] })
  expect(await cart('late').get()).toEqual([undefined, 1])
  const listed = await node.operations.call('objects', { workload: 'cart', prefix: 'late' })
  expect(listed).toMatchObject({ objects: [{ notUpgraded: expect.stringContaining('set KEY again') }] })
  await setSecret('other-secret!')
  await node.upgrade('cart', last)
  expect(await cart('late').get()).toEqual([13, 3])
})
