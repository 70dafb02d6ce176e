// Declared programs that are stopped, or whose copies and labels change.
import { expect } from 'vitest'
import type { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { KV_PATH } from '../../src/fleet/workload.ts'
import { inGroup, says, soon } from './in-group.ts'
import { get, grantOn, kill, put, restart } from './stores.ts'

function apply(on: NodeHost, keys: object): Promise<string> {
  on.put('cart.json', JSON.stringify({ kind: 'workload', name: 'cart', program: 'kv', ...keys }))
  return says(on, 'apply cart.json --timeout 30s', 0)
}

const cartOn = (on: NodeHost) => on.peek((node) => node.workloads().find(({ durable, id }) => id === 'cart' && durable))
const ownerIn = ({ nodes }: Fleet): NodeHost => nodes.find((node) => cartOn(node)?.state === 'running') ?? expect.unreachable('no owner')

inGroup('a stopped program stays so through a drain, a take-over, a restart of all and another program', async (fleet) => {
  const other = (): NodeHost => fleet.nodes.find((node) => node.isUp && node !== ownerIn(fleet)) ?? expect.unreachable()
  const isStoppedAndWhole = (): Promise<void> =>
    soon(fleet, async () => {
      expect(cartOn(ownerIn(fleet))).toMatchObject({ durable: { stoppedBy: 'order', condition: 'running' } })
      await says(other(), 'explain cart', 0, /^cart: stopped.*dwcp start cart/)
      await expect(get(other(), 'cart')).rejects.toMatchObject({ code: 'ERR_CORE_STOPPED', retryable: false })
    })
  await apply(fleet.first, {})
  await put(other(), 'cart', 'bread')
  await says(other(), 'stop cart', 0)
  await isStoppedAndWhole()

  const drained = ownerIn(fleet)
  await says(drained, 'drain', 0)
  expect(grantOn(drained, 'cart')?.keepers).not.toContain(drained.name)
  await says(drained, 'drain --undo', 0)
  await isStoppedAndWhole()

  const lost = ownerIn(fleet)
  kill(lost)
  await isStoppedAndWhole()

  kill(...fleet.nodes.filter((node) => node !== lost))
  await restart(fleet, ...fleet.nodes)
  await isStoppedAndWhole()

  const on = other()
  const programOf = async (): Promise<string> => JSON.parse(await says(on, 'fleet --json', 0)).workloads[0].durable.program
  const first = await programOf()
  const customSection = Uint8Array.of(0, 2, 1, 120)
  on.put('newer.wasm', Buffer.concat([on.product.installed(KV_PATH) ?? expect.unreachable(), customSection]))
  await apply(on, { program: './newer.wasm', upgradePause: '1ms' })
  await fleet.simulation.sleep(5000)
  await says(on, 'explain cart', 0, /^cart: stopped.*gets the program of its spec after its start/)
  expect(await programOf()).toBe(first)
  await says(on, 'start cart', 0)
  await soon(fleet, async () => expect(await programOf()).not.toBe(first))
  await soon(fleet, () => says(on, 'explain cart', 0, /^cart: running/))
  expect(await get(on, 'cart')).toBe('bread')
})

inGroup(
  'replicas and labels change while it answers, and no copy goes before another has come',
  async (fleet, a, _b, _c, d) => {
    d.flags += ' --group -'
    const labels = ['old=yes', 'old=yes', 'new=yes,lone=yes', 'new=yes']
    for (const [index, node] of fleet.nodes.entries()) node.flags += ` --labels ${labels[index]}`
    kill(...fleet.nodes)
    await restart(fleet, ...fleet.nodes)
    await says(a, 'cluster add n3 --learner', 0)
    const keepersOn = (on: NodeHost): readonly string[] => grantOn(on, 'cart')?.keepers ?? []
    let count = 0
    const raise = async (on: NodeHost): Promise<void> => {
      expect(await get(on, 'cart')).toBe(count === 0 ? '' : String(count))
      await put(on, 'cart', String(++count))
    }
    const change = async (keys: object, check: (keepers: readonly string[]) => void): Promise<void> => {
      await apply(a, keys)
      await soon(fleet, async () => {
        check(keepersOn(a))
        await says(a, 'explain cart', 0, /^cart: running/)
      })
      await raise(a)
    }
    await change({ replicas: 1, nodeLabels: { old: 'yes' } }, (keepers) => expect(keepers.toSorted()).toEqual(['n0', 'n1']))
    const counts: number[] = []
    await a.call(async ({ ownership }) => ownership.watchDurable(() => void counts.push(ownership.known('cart')?.keepers?.length ?? 0)))
    await change({ replicas: 1, nodeLabels: { new: 'yes' } }, (keepers) => expect(keepers.toSorted()).toEqual(['n2', 'n3']))
    // Only one node has this label, so the other copy stays where it is.
    await change({ replicas: 1, nodeLabels: { lone: 'yes' } }, (keepers) => expect(keepers).toEqual(['n2', 'n3']))
    await change({ replicas: 3 }, (keepers) => expect(keepers).toHaveLength(4))
    await change({ replicas: 2 }, (keepers) => expect(keepers).toHaveLength(3))
    expect(Math.min(...counts)).toBe(2)

    // The next owner goes by the spec too, and not by the options of the start.
    const owner = ownerIn(fleet)
    kill(owner)
    const left = fleet.nodes.filter((node) => node !== owner) as [NodeHost, ...NodeHost[]]
    await soon(fleet, () => expect(keepersOn(left[0]).toSorted()).toEqual(left.map(({ name }) => name)))
    await raise(left[0])
  },
  { nodes: 4, members: 3 },
)
