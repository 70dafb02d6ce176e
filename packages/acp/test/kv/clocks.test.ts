import { createMemoryNetwork } from '@dwcp/compliance'
import { ManualClock } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import { joinGroup, openKv } from '../../src/index.ts'
import { MemoryGroup } from './memory-group.js'

test('a lock is held while the time of day jumps by months', async () => {
  const transport = createMemoryNetwork().transport('a')
  await using group = await joinGroup({ members: ['a'], transport, storage: 'memory', electionTimeoutMs: 100, heartbeatMs: 20 })
  await using kv = await openKv(group)
  const lock = await kv.lock('jobs', { ttlMs: 60_000 })
  const nowMs = Date.now()
  for (const offsetMs of [1e10, -1e10]) {
    using _clock = vi.spyOn(Date, 'now').mockReturnValue(nowMs + offsetMs)
    await kv.put('time', 'passes')
    expect([lock.signal.aborted, (await kv.status()).leases]).toEqual([false, 1])
  }
})

test('what onRenewed throws is reported, and the lock is still renewed', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  const clock = new ManualClock()
  const kv = await openKv(new MemoryGroup(clock).join(), { clock })
  const onRenewed = (): never => {
    throw new Error('oops')
  }
  const lock = await kv.lock('jobs', { ttlMs: 900, onRenewed })
  await clock.advance(1800)
  expect([lock.signal.aborted, (await kv.status()).leases]).toEqual([false, 1])
  expect(warn).toHaveBeenLastCalledWith(
    expect.stringContaining('onRenewed'),
    expect.objectContaining({ detail: expect.stringContaining('oops') }),
  )
})
