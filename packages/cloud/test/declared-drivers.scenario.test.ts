import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createHostingMemoryDriver, eventually, type MemoryWorkload } from '@dwcp/compliance'
import { type Control, type Spec, startControl } from '@dwcp/control'
import { type DwcpNode, startNode } from '@dwcp/core'
import { expect, onTestFinished, test } from 'vitest'

const SPEC = { kind: 'workload', name: 'w', driver: 'memory', config: { pages: 16 } } as const

test('a declared workload of a third driver starts where that driver is, moves in a drain and ends', { timeout: 180_000 }, async () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-drivers-'))
  const nodes: DwcpNode[] = []
  const controls: Control[] = []
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()))
    await Promise.all(controls.map((control) => control.close()))
    await rm(home, { recursive: true, force: true })
  })
  for (const id of ['a', 'b', 'c']) {
    const peers = Object.fromEntries(nodes.map((other) => [other.id, other.address]))
    const drivers = id === 'a' ? [] : [createHostingMemoryDriver({})]
    const node = await startNode({
      id,
      dataDirectory: join(home, id),
      plaintext: true,
      group: { members: ['a', 'b', 'c'] },
      peers,
      drivers,
    })
    nodes.push(node)
    controls.push(startControl(node))
  }
  const [control] = controls as [Control]
  const memoryOn = (at: number): MemoryWorkload | undefined => nodes[at]?.workload('w', 'memory') as MemoryWorkload | undefined
  await eventually(() => {
    for (const node of nodes) expect(node.fleet.nodes().filter(({ kinds, state }) => kinds && state === 'alive')).toHaveLength(3)
  })

  await control.apply([SPEC], { wait: true })
  expect((await control.explain('w')).nodes).toMatchObject({ a: 'it runs no workloads of the kind memory' })
  const first = memoryOn(1)
  first?.step(10)
  await control.apply([{ kind: 'node', name: 'b', drain: true }], { wait: true })
  await eventually(() => expect(memoryOn(2)?.digest()).toEqual(first?.digest() ?? 'it has not started on b'))

  const refusal = (...specs: readonly object[]): Promise<string> => control.apply(specs as Spec[]).then(String, String)
  expect(await refusal({ ...SPEC, config: { pages: 17 } })).toContain('"config"')
  expect(await refusal({ ...SPEC, durable: true })).toContain('"durable" does not go with "driver"')
  expect(await refusal({ ...SPEC, driver: 'qemu' })).toContain('give "machine" in place of "driver: qemu"')
  expect(await refusal({ ...SPEC, config: { kind: 'qemu' } })).toContain('must not have the keys kind, id, image')
  expect(await refusal({ ...SPEC, config: { text: 'x'.repeat(16 << 10) } })).toContain('at most 16384 bytes')
  expect(await refusal({ ...SPEC, driver: undefined, program: 'kv' })).toContain('"config" is only for a workload with "driver"')
  expect(await refusal({ kind: 'tenant', name: 'shop' }, { ...SPEC, name: 'shop/w' })).toContain('no workload of another driver')

  await control.delete('w', { wait: true })
  expect(memoryOn(2)).toBeUndefined()
})
