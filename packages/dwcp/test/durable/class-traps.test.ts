import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'
import { expect, test } from 'vitest'
import { TestNodes } from '../fleet/nodes.ts'

const SOURCE = `export default class Spinner {
  count = 0
  raise() { return ++this.count }
  spin() { this.count += 100; for (;;); }
  async spinLater() { await new Promise((resolve) => setTimeout(resolve, 500)); this.spin() }
}`

test('a class drops two timers that loop at the same time, and keeps the calls around an endless one', { timeout: 90_000 }, async () => {
  const nodes = new TestNodes()
  writeFileSync(join(nodes.home, 'spinner.js'), SOURCE)
  const [node, module] = await Promise.all([nodes.start('a'), buildProgram(join(nodes.home, 'spinner.js'), { maxSteps: 100_000 })])
  await node.run(module, { id: 'w', durable: true })
  const call = (method: string) => node.programs.call({ workload: 'w' }, method, [], { timeoutMs: 50_000 }).catch(String)
  const stopped = expect.stringContaining('as in an endless loop')
  expect(await Promise.all(['raise', 'spin', 'raise'].map(call))).toEqual([1, stopped, 2])
  expect(await Promise.all(['spinLater', 'spinLater'].map(call))).toEqual([stopped, stopped])
  expect(await call('raise')).toBe(3)
})
