import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

const SCRIPT = `
import { getHeapSpaceStatistics } from 'node:v8'
import { returnMemory } from '${new URL('../dist/memory.js', import.meta.url).href}'
const youngMiB = () => getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').physical_space_size / 2 ** 20
// V8 would soon put the objects of a literal into the old generation.
function burst() {
  const kept = []
  for (let count = 0; count < 1e7 && (count % 1e4 > 0 || youngMiB() < 24); count++) kept[count % 3e5] = JSON.parse('[[1], [2], [3]]')
  return youngMiB()
}
const isBusy = process.argv[1] === 'busy'
const grown = burst()
let returned = grown
// V8 shrinks the young generation by itself if a thread allocates nothing. One that does allocate soon has it back.
const work = () => {
  returned = Math.min(returned, youngMiB())
  for (const endMs = performance.now() + 20; isBusy && performance.now() < endMs; ) JSON.parse('[[1], [2], [3]]')
}
const timer = setInterval(work, 1)
await returnMemory()
clearInterval(timer)
console.log(JSON.stringify({ grown, returned, again: burst() }))`

async function youngGeneration(state: 'idle' | 'busy'): Promise<{ grown: number; returned: number; again: number }> {
  return JSON.parse((await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', SCRIPT, state])).stdout)
}

test('an idle thread gives back the young generation that a burst has left, which can then grow again', async () => {
  const { again, grown, returned } = await youngGeneration('idle')
  expect(Math.min(grown, again)).toBeGreaterThanOrEqual(24)
  expect(returned).toBeLessThan(8)
})

test('a busy thread keeps its young generation', async () => {
  expect((await youngGeneration('busy')).returned).toBeGreaterThan(16)
})
