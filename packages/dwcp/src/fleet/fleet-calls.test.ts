import { createMemoryNetwork } from '@dwcp/compliance'
import { systemClock } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { FleetCalls } from './fleet-calls.ts'

test('an order to a node that the fleet calls gone fails after 3 s of silence, and not after 30', async () => {
  const speed = 10
  const clock = {
    ...systemClock,
    monotonicMs: () => systemClock.monotonicMs() * speed,
    after: (delayMs: number, run: () => void) => systemClock.after(delayMs / speed, run),
  }
  await using transport = createMemoryNetwork().transport('a')
  using calls = new FleetCalls({
    transport,
    clock,
    maxModuleBytes: 0,
    authorize: () => undefined,
    isGone: () => true,
    requirePeer: () => undefined,
  })
  await expect(calls.call('b', { kind: 'end', workload: 'vm' })).rejects.toMatchObject({
    code: 'ERR_CORE_NO_ANSWER',
    message: 'b did not answer about vm for 3000 ms',
  })
})
