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
  drop(count) { for (let key = 0; key < count; key++) this.notes.delete(key) }
}`

test('a full shared heap refuses its writer, and goes on reading and deleting, also after a restart', { timeout: 180_000 }, async () => {
  const stage = openStage()
  let node = await stage.node('a')
  const module = await buildSource(SOURCE)
  await node.run(module, { id: 'notes', durable: true })
  const call = (method: string, ...args: readonly number[]) =>
    node.programs.call({ workload: 'notes' }, method, args, { timeoutMs: 20_000 })
  let count = 0
  const put = (): Promise<string> => call('put', count, 50).then(() => ((count += 50), 'taken'), String)
  while ((await put()) === 'taken');
  expect(count).toBeGreaterThan(10_000)
  for (let round = 0; round < 10; round++) {
    expect(await put()).toMatch(/is full \(maxHeapBytes\), so the call was not carried out/)
    expect(await call('read', round)).toEqual([count, 50_000])
    if (round !== 5) continue
    await node.close()
    node = await stage.node('a')
  }
  expect(node.workloads()[0]?.durable?.lastTrap).toBeUndefined()
  await expect(node.upgrade('notes', module, Object({ dryRun: true }))).rejects.toThrow('has no "dryRun"')
  await call('drop', 3000)
  await expect.poll(put, { timeout: 30_000 }).toBe('taken')
  expect(await call('read', count - 1)).toEqual([count - 3000, 50_000])
})
