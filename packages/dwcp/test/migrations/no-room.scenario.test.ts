// A shard without room is not the fault of an object, which must therefore leave out no release for that.
import { expect, test, vi } from 'vitest'
import { openStage } from '../client/stage.ts'
import { buildSource } from '../sleepers/builds.ts'

interface Cart {
  look(): { readonly plan?: string; readonly release: number }
}

const build = (release: number, members: string): Promise<Uint8Array> =>
  buildSource(`export default class { static sleeps = true; ${members}; look() { return { plan: this.plan, release: ${release} } } }`)

const LARGE = `static transient = ['photo']; plan = 'legacy'; constructor(name) { if (name === 'ann') this.photo = new Uint8Array(4 << 20).fill(1) }`

/** Gives ann a release for which her shard has no room, then the `others`, and then more memory. */
async function afterLackOfRoom(others: readonly Uint8Array[]) {
  const stage = openStage()
  let node = await stage.node('a', { wasm: { maxMemoryBytes: 16 << 20 } })
  const look = (): Promise<object> => node.program<Cart>('cart', 'ann').look()
  const listed = async (): Promise<string> => JSON.stringify(await node.operations.call('objects', { workload: 'cart', notUpgraded: true }))
  // A full shard refuses a release while the one before it is under way.
  const upgrade = (next: Uint8Array) => vi.waitFor(() => node.upgrade('cart', next), { timeout: 60_000 })
  await node.run(await build(1, ''), { id: 'cart', durable: true })
  await look()
  for (const next of [await build(2, LARGE), ...others]) {
    await upgrade(next)
    expect(await look()).toEqual({ release: 1 })
  }
  expect(await listed()).toContain('no room')
  await node.close()
  node = await stage.node('a', { wasm: { maxMemoryBytes: 64 << 20 } })
  return { upgrade, look, listed }
}

test('an object takes the release for which there was no room, once there is some', { timeout: 180_000 }, async () => {
  const { listed, look, upgrade } = await afterLackOfRoom([await build(3, `plan = 'trial'`)])
  await upgrade(await build(4, `plan = 'new'`))
  expect(await look(), await listed()).toEqual({ plan: 'legacy', release: 4 })
})

test('an object stays listed if its shard could not keep a release, until a class names its build', { timeout: 180_000 }, async () => {
  const both = await Promise.all([build(3, `plan = 'trial'`), build(4, `plan = 'new'`)])
  const { listed, look, upgrade } = await afterLackOfRoom(Array.from({ length: 5 }, () => both).flat())
  await upgrade(both[0])
  expect(await look()).toEqual({ release: 1 })
  const [wayOut] = /static upgradesFrom = \['\w+'\]/.exec(await listed()) ?? []
  expect(await listed()).toContain('no room to keep a version')
  await upgrade(await build(5, `${wayOut}; plan = 'named'; upgraded() {}`))
  expect(await look()).toEqual({ plan: 'named', release: 5 })
})
