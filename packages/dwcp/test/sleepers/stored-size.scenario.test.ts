// How much of a shard 600 objects with 12 MB of random bytes take. docs/internals/classes.md states the figures.
import { decodeResult, encodeCall } from '@dwcp/program/internal/wire'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { openStore, run } from '../durable/store-lab.ts'
import { buildSource } from './builds.ts'

const OBJECTS = 600
const OBJECT_BYTES = 20_000
const SOURCE = `const random = (count) => crypto.getRandomValues(new Uint8Array(count))
export default class {
  static sleeps = true
  parts = []
  bytes(count) { this.parts.push(random(count)) }
  base64(count) { this.parts.push(btoa(String.fromCharCode(...random(count)))) }
  hex(count) { this.parts.push(Array.from(random(count), (byte) => byte.toString(16).padStart(2, '0')).join('')) }
  numbers(count) { this.parts.push([...random(count)]) }
  tokens(count) { const all = random(count); for (let at = 0; at < count; ) this.parts.push(all.slice(at, (at += 16 + (all[at] % 33)))) }
  clear() { this.parts = [] }
}`
const CASES = [
  { form: 'bytes', steps: 1, maxRatio: 1.6 },
  { form: 'bytes', steps: 5, maxRatio: 1.8 },
  { form: 'base64', steps: 5, maxRatio: 2.7 },
  { form: 'hex', steps: 1, maxRatio: 2.9 },
  { form: 'numbers', steps: 1, maxRatio: 2.5 },
  { form: 'tokens', steps: 1, maxRatio: 5.5 },
]

test.runIf(IS_WHOLE).for(CASES)('$form in $steps steps stay in bounds, and freed room is used again', { timeout: 900_000 }, async (one) => {
  await using store = await openStore()
  const workload = await run(store, await buildSource(SOURCE), { replayMs: 1e9 })
  let sequence = 0
  const callAll = async (method: string): Promise<void> => {
    for (let object = 0; object < OBJECTS; object++) {
      const payload = encodeCall({ object: String(object), method, args: [OBJECT_BYTES / one.steps] })
      decodeResult(await workload.request({ client: 'c', sequence: ++sequence, payload }))
    }
  }
  const write = async (): Promise<number> => {
    for (let step = 0; step < one.steps; step++) await callAll(one.form)
    await workload.checkpoint()
    return (await workload.stats()).memoryBytes / (OBJECTS * OBJECT_BYTES)
  }
  const ratios = [await write()]
  for (let round = 0; round < (one.form === 'bytes' && one.steps > 1 ? 2 : 0); round++) {
    await callAll('clear')
    ratios.push(await write())
  }
  expect(Math.max(...ratios)).toBeLessThan(one.maxRatio)
  expect(Math.max(...ratios)).toBeLessThan(1.05 * Math.min(...ratios))
})
