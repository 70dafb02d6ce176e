import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'
import { expect, test } from 'vitest'
import { testProgram } from '../../src/entries/testing.ts'
import { openStage } from '../client/stage.ts'
import type Hooks from './hooks.ts'

const module = await buildProgram(join(import.meta.dirname, 'hooks.ts'))
const WAIT = { timeout: 60_000 }
const warningOf = (object: string): unknown =>
  expect.stringContaining(`in the object "${object}", the field hooks would fail the next upgrade: this.hooks[0] is a function; `)

test('the status of a workload names a field once for all objects, until its value has gone', async () => {
  const node = await openStage().node('a')
  await node.run(module, { id: 'hooks', durable: true })
  const warnings = (): unknown => node.workloads('hooks')[0]?.warnings
  for (const name of ['ann', 'bob']) await node.program<Hooks>('hooks', name).add()
  await expect.poll(warnings, WAIT).toEqual([warningOf('ann')])
  for (const name of ['bob', 'ann']) await node.program<Hooks>('hooks', name).clear()
  await expect.poll(warnings, WAIT).toBeUndefined()
  const lines: string[] = []
  for await (const { object, level } of node.logs('hooks')) lines.push(`${level} ${object}`)
  expect(lines).toEqual(['warn ann', 'warn ann'])
})

test('the test kit warns once, and a replay does not warn again', async () => {
  const warnings: string[] = []
  const kit = await testProgram<Hooks>(module, { onWarning: (text) => warnings.push(text) })
  for (const name of ['ann', 'bob']) await kit.object(name).add()
  await kit.crash()
  expect(warnings).toEqual([warningOf('ann')])
  expect(kit.logs).toMatchObject([{ level: 'warn', object: 'ann' }])
})
