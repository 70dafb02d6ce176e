import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'
import { expect, test } from 'vitest'
import { TestNodes } from '../fleet/nodes.ts'

const SOURCE = `export default class Spinner {
  count = 0
  raise() { return ++this.count }
  spin() { this.count += 100; for (;;); }
  async spinLater(ms) { await new Promise((resolve) => setTimeout(resolve, ms)); this.spin() }
}`
const LIMITS = [
  { limit: 'maxSteps', maxSteps: 100_000, stopTimeoutMs: 60_000 },
  { limit: 'stopTimeoutMs', maxSteps: Number.MAX_SAFE_INTEGER, stopTimeoutMs: 3000 },
]

test.each(process.env['DWCP_WHOLE'] === '1' ? LIMITS : LIMITS.slice(0, 1))(
  'a class keeps the calls around an endless one, and drops two timers that loop at the same time: $limit',
  { timeout: 90_000 },
  async ({ limit, maxSteps, stopTimeoutMs }) => {
    const nodes = new TestNodes()
    const file = join(nodes.home, 'spinner.js')
    writeFileSync(file, SOURCE)
    const [node, module] = await Promise.all([nodes.start('a', { wasm: { stopTimeoutMs } }), buildProgram(file, { maxSteps })])
    for (const id of ['w', 'other']) await node.run(module, { id, durable: true })
    const call = (method: string) => node.programs.call({ workload: 'w' }, method, [500], { timeoutMs: 50_000 }).catch(String)
    const stopped = expect.stringContaining(limit)
    expect(await Promise.all(['raise', 'spin', 'raise'].map(call))).toEqual([1, stopped, 2])
    expect(await Promise.all(['spinLater', 'spinLater'].map(call))).toEqual([stopped, stopped])
    expect(await call('raise')).toBe(3)
    await expect(node.programs.call({ workload: 'other' }, 'spinLater', [1])).rejects.toThrow(limit)
  },
)
