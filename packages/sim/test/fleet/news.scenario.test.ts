// Who hears of a workload in a large group, and when.
import { expect } from 'vitest'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { inGroup, operate, says } from './in-group.ts'

const counter = (version: number) => `export default class Counter { version() { return 'v${version}' } }`

type Listed = { readonly id: string; readonly durable?: { readonly program: string } }
/** The program of a workload as a node has heard of it, without asking. */
const heardBy = (on: NodeHost, name: string): string | undefined =>
  on.peek((node) => (Object(node).fleet.workloads() as Listed[]).find(({ id }) => id === name)?.durable?.program)

inGroup(
  'a result reaches the leader and its giver at once, a node that is asked when it is, and all others later',
  async ({ members, nodes, products, simulation }) => {
    const leader = members.find((node) => node.peek(({ group }) => group.status().role === 'leader')) ?? expect.unreachable()
    const [owner, giver, quiet, asked, outsider] = nodes.slice(-5) as [NodeHost, NodeHost, NodeHost, NodeHost, NodeHost]
    for (const version of [1, 2]) giver.put(`${version}.wasm`, products.today.buildClass(counter(version)))
    await says(giver, `start 1.wasm --id first --durable --on ${owner.name}`, 0)
    await simulation.sleep(40_000)
    const old = heardBy(quiet, 'first')
    expect(old).toMatch(/^sha-256:/)

    await says(giver, 'upgrade first 2.wasm', 0)
    await says(giver, `start 2.wasm --id late --durable --on ${owner.name}`, 0)
    await simulation.sleep(2000)
    const next = heardBy(owner, 'first')
    const both = (on: NodeHost) => [heardBy(on, 'first'), heardBy(on, 'late')]
    expect([leader, giver, quiet, asked].map(both)).toEqual([
      [next, next],
      [next, next],
      [old, undefined],
      [old, undefined],
    ])
    await operate(asked, 'fleet')
    expect(both(asked)).toEqual([next, next])
    // A node outside the group has no log in which it could find the owner.
    expect(await outsider.call((node) => Object(node).programs.call({ workload: 'late' }, 'version', []))).toBe('v2')

    await simulation.sleep(31_000)
    expect(both(quiet)).toEqual([next, next])
    await says(giver, 'end late', 0)
    await simulation.sleep(2000)
    for (const on of [leader, quiet, asked, outsider]) expect(both(on), on.name).toEqual([next, undefined])
  },
  { nodes: 27, members: 26, voters: 3 },
)

inGroup(
  'a call through a node outside the group waits for a sleeper whose owner is gone, and is refused once that has ended',
  async ({ products, simulation }, a, _b, c, outsider) => {
    const call = (timeoutMs: number) => outsider.call((node) => Object(node).programs.call({ workload: 'w' }, 'version', [], { timeoutMs }))
    a.put('1.wasm', products.today.buildClass(counter(1)))
    await says(a, `start 1.wasm --id w --durable --on ${c.name}`, 0)
    await simulation.sleep(8000)
    c.cutPower()
    await simulation.sleep(10_000)
    expect(await operate(outsider, 'fleet')).toMatchObject({ down: [{ id: 'w' }] })
    expect(await call(4000)).toBe('v1')
    await says(a, 'end w', 0)
    await simulation.sleep(2000)
    // The client first waits for its dial of the host that is off.
    await expect(call(30_000)).rejects.toMatchObject({ code: expect.stringMatching(/ENDED|UNKNOWN_WORKLOAD/) })
  },
  { nodes: 4, members: 3, sleepAfterMs: 1000 },
)
