import { expect, test } from 'vitest'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import type { Run } from '../../src/fleet/run-state.ts'
import { passes, RUN_MS } from './products.ts'

const WRITES = 6
/** Gossip is quicker than this, and the rounds of anti-entropy are seconds apart. */
const GOSSIP_MS = 400

test('without enableV3StateSync, shared state is not gossiped but still arrives, and the flag has a way back', {
  timeout: RUN_MS,
}, async () => {
  const ending = async ({ fleet }: Run): Promise<void> => {
    const [a, b] = fleet.nodes as [NodeHost, NodeHost]
    const arrived = (): unknown => b.peek((node) => Object(node).state.map('m').get('count'))
    let count = 0
    const countPrompt = async (): Promise<number> => {
      let prompt = 0
      for (let write = 0; write < WRITES; write++) {
        await a.call(async (node) => Object(node).state.map('m').set('count', ++count))
        await fleet.simulation.sleep(GOSSIP_MS)
        if (arrived() === count) prompt++
      }
      return prompt
    }
    expect(await countPrompt()).toBe(WRITES)
    await fleet.must(a, 'flags set enableV3StateSync=false')
    expect(await countPrompt()).toBeLessThanOrEqual(WRITES / 2)
    await fleet.until('the last write has arrived', 10_000, () => arrived() !== count && 'it has not')
    await fleet.must(b, 'flags set enableV3StateSync=true')
    expect(await countPrompt()).toBe(WRITES)
  }
  await passes({ fleet: { nodes: 2, members: 0 }, steps: [{ do: 'settle', afterMs: 3000 }] }, { ending })
})
