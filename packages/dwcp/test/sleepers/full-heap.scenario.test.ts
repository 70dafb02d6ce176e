import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { openStage } from '../client/stage.ts'
import { buildSource } from './builds.ts'

const SOURCE = `export default class {
  notes = new Map()
  put(from, count) {
    for (let key = from; key < from + count; key++) {
      const note = { text: String(key).padEnd(1000, '.') }
      this.notes.set(key, Object.assign(note, { self: note }))
    }
  }
  read(key) { return [this.notes.size, this.notes.get(key).text.repeat(50).length] }
  fetch() { return new Response(new ReadableStream({ start(to) { to.enqueue(new Uint8Array(300_000)); to.close() } })) }
  drop(count) { for (let key = 0; key < count; key++) this.notes.delete(key) }
}`

const LIMITS = [
  // A node's own limit reaches the class as a tenant's demand does.
  { limit: 'demand.memory', options: { wasm: { maxMemoryBytes: 10 << 20 } }, least: 3500 },
  ...(IS_WHOLE ? [{ limit: 'maxHeapBytes', options: {}, least: 10_000 }] : []),
]
const LONG = { timeout: 180_000 }
const WAIT = { timeout: 40_000 }

test.for(LIMITS)('a shared heap at $limit refuses its writer, reads and deletes, and fails the check', LONG, async (limits) => {
  const { least, limit, options } = limits
  const stage = openStage()
  let node = await stage.node('a', options)
  const module = await buildSource(SOURCE)
  await node.run(module, { id: 'notes', durable: true })
  const call = (method: string, ...args: readonly number[]) =>
    node.programs.call({ workload: 'notes' }, method, args, { timeoutMs: 20_000 })
  let count = 0
  const put = (): Promise<string> => call('put', count, 50).then(() => ((count += 50), 'taken'), String)
  while ((await put()) === 'taken');
  expect(count).toBeGreaterThan(least)
  for (let round = 0; round < 10; round++) {
    expect(await put()).toContain(`is full (${limit}), so the call was not carried out`)
    expect(await call('read', round)).toEqual([count, 50_000])
    if (round !== 5) continue
    await node.close()
    node = await stage.node('a', options)
  }
  const get = () => node.program<{ fetch(request: Request): Response }>('notes').fetch('/')
  for (const response of [await get(), await get()]) expect((await response.arrayBuffer()).byteLength).toBe(300_000)
  expect(node.workloads()[0]?.durable?.lastTrap).toBeUndefined()
  await expect(node.upgrade('notes', module, Object({ dryRun: true }))).rejects.toThrow('has no "dryRun"')
  const problems = async (): Promise<string> => JSON.stringify(await node.operations.call('status', {}))
  await expect.poll(problems, WAIT).toContain('the memory of notes is full')
  await call('drop', 3000)
  await expect.poll(put, WAIT).toBe('taken')
  expect(await call('read', count - 1)).toEqual([count - 3000, 50_000])
})
