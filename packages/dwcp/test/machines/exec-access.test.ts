import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ManualClock } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { startNode } from '../../src/index.ts'
import { ExecSessions, LEASE_MS } from '../../src/machines/exec-sessions.ts'

const { signal } = new AbortController()

test('exec is for those who may upgrade an image', async () => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'dwcp-exec-'))
  onTestFinished(() => rmSync(dataDirectory, { recursive: true }))
  await using node = await startNode({ id: 'a', dataDirectory, plaintext: true })
  const names = node.operations.list().flatMap(({ name }) => (/^exec\b/.test(name) ? name : []))
  expect(names).toHaveLength(6)
  for (const name of [...names, 'upgrade-image'])
    for (const caller of [{ role: 'caller' }, { role: 'admin', tenant: 'shop' }] as const)
      await expect(node.operations.call(name, {}, caller), name).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
  const call = (name: string, args: Record<string, unknown>) => node.operations.call(name, args, { role: 'deployer' })
  await expect(call('exec', { workload: 'app', command: ['sh'] })).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
  await expect(call('exec', { workload: 'app', command: ['a\0b'] })).rejects.toThrow('without null characters')
  await expect(call('exec.read', { session: 'a/guessed' })).rejects.toThrow('no longer has this command')
  await expect(call('exec.read', { session: 'other/guessed' })).rejects.toThrow('names no node')
})

test('the audit log hears who has run a command, and none of its words', async () => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'dwcp-exec-'))
  onTestFinished(() => rmSync(dataDirectory, { recursive: true }))
  await using node = await startNode({ id: 'a', dataDirectory, plaintext: true })
  const heard: unknown[] = []
  using _listener = node.operations.onChange(async ({ args }) => void heard.push(args))
  await expect(node.operations.call('exec', { workload: 'app', user: 'web', command: ['login', 'secret'] })).rejects.toThrow('app')
  expect(heard).toEqual([{ workload: 'app', user: 'web' }])
})

test('a machine has 32 commands at most, each of which lasts as long as somebody asks about it', async () => {
  const clock = new ManualClock()
  using sessions = new ExecSessions('a', clock)
  let closed = 0
  const open = (machine: string) =>
    sessions.open(machine, async () => ({ 'exec.read': async () => 'output', 'exec.close': async () => closed++ }))
  const [session = ''] = await Promise.all(Array.from({ length: 32 }, () => open('app')))
  await expect(open('app')).rejects.toMatchObject({ code: 'ERR_WORKLOAD_LIMIT' })
  await open('other')
  await clock.advance(LEASE_MS - 1)
  await sessions.tell('exec.read', { session }, signal)
  await clock.advance(2)
  expect(closed).toBe(32)
  expect(await sessions.tell('exec.read', { session }, signal)).toBe('output')
  await expect(open('app')).resolves.toMatch(/^a\//)
})
