import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createMemoryNetwork } from '@dwcp/compliance'
import { systemClock } from '@dwcp/interface'
import { createReputation } from '@dwcp/security/reputation'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openNodeState } from './node-state.ts'

test('follows the flag while it runs, and lowers the reputation of a peer that sends garbage', async () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-node-state-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  const network = createMemoryNetwork()
  const reputation = createReputation()
  const clock = { ...systemClock, after: (delayMs: number, run: () => void) => systemClock.after(delayMs / 20, run) }
  let isV1 = false
  const open = async (id: string, peer: string) => {
    const transport = Object.assign(network.transport(id), { sessionStats: () => undefined })
    const members = [{ id: peer, state: 'alive', region: '' } as const]
    const roster = { members: () => members, onChange: () => ({ [Symbol.dispose]() {} }) }
    const options = { dataDirectory: join(home, id), fleet: '../any name', isV1: () => isV1 }
    return { transport, ...(await openNodeState({ ...options, transport, roster, reputation, clock })) }
  }
  await using a = await open('a', 'b')
  await using b = await open('b', 'a')
  a.state.register('r').set(randomBytes(5000))
  a.system.setHeartbeat(Uint8Array.of(7))
  await vi.waitFor(() => expect([b.state.register('r').values().length, b.system.heartbeats().get('a')?.[0]]).toEqual([1, 7]), 20_000)
  const send = vi.spyOn(b.transport, 'send')
  isV1 = true
  // Only v1 sends a value back to its author again and again.
  await vi.waitFor(() => expect(send.mock.calls.filter(([, , bytes]) => bytes.length > 5000).length).toBeGreaterThan(2), 20_000)
  expect(reputation.score('b')).toBe(1)
  const [, channel = '', sent = new Uint8Array()] = send.mock.calls.findLast(([, , bytes]) => bytes.length > 5000) ?? []
  b.transport.send('a', channel, sent.subarray(0, 1000))
  await vi.waitFor(() => expect(reputation.score('b')).toBeLessThan(1), 20_000)
  expect(reputation.isExcluded('b')).toBe(false)
})
