import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { buildProgram } from '@dwcp/program'
import { expect, test } from 'vitest'
import { Clusters } from './clusters.ts'

test('a guest brings its env, and gets no secret that its host has stored under that name', { timeout: 240_000 }, async () => {
  const clusters = new Clusters()
  const [lab, paris] = await Promise.all([clusters.start('lab'), clusters.start('paris')])
  await clusters.link(lab, paris, { quota: { workloads: 1 } })
  const file = join(clusters.home, 'cart.ts')
  writeFileSync(file, "import { env } from '@dwcp/program'\nexport default class { read() { return { ...env } } }")
  const spec = { kind: 'workload', name: 'cart', program: await buildProgram(file), env: { A: '1' } } as const
  await lab.first.node.env.setSecrets('cart', { OWN: 'of lab' })
  await paris.first.node.env.setSecrets('cart', { FORMER: 'of paris' })
  await lab.first.control.apply([spec], { wait: true })
  const read = (): Promise<object> => paris.first.node.program<{ read(): object }>('cart').read()
  await lab.first.node.fleet.migrate('cart', 'cluster:paris')
  await eventually(async () => expect(await paris.first.control.explain('cart')).toMatchObject({ state: 'running' }))
  await paris.first.node.env.setSecrets('cart', { NEW: 'given' })
  // The class takes this change together with all that the store has for it.
  await paris.first.control.apply([{ ...spec, env: { A: '2' } }])
  await eventually(async () => expect(await read()).toHaveProperty('A', '2'))
  expect(await read()).toEqual({ A: '2', OWN: 'of lab', NEW: 'given' })
})
