import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { counterAt, LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

test('what misses --drain-timeout goes on at the next start, and dwcp drain moves it', LONG, async () => {
  const home = await openHome()
  const command = ['run', 'kv', '--durable', '--node-id', 'a', '--listen', `127.0.0.1:${await reservePort()}`, '--drain-timeout', '300ms']
  const start = async () => {
    const node = await startIn(home, ...command)
    await node.prints('kv runs here')
    return node
  }
  const knowsB = (node: typeof first) => expect.poll(async () => (await node.dwcp('fleet')).stdout, WAIT).toMatch(/^\s*b .*alive/m)
  const first = await start()
  const b = await startIn(home, 'node', '--node-id', 'b', '--listen', '127.0.0.1:0', '--join', first.address)
  const raise = await counterAt(first.address)
  await raise()
  await knowsB(first)

  b.child.kill('SIGSTOP')
  const stopped = first.stop('SIGTERM')
  await first.prints('kv stays on this disk: it did not move within 300 ms')
  b.child.kill('SIGCONT')
  expect(await stopped).toEqual([0, null])
  const a = await start()
  expect(await raise()).toBe('a')
  await knowsB(a)

  await a.dwcp('start', 'hash-chain')
  const { status, stdout } = await a.dwcp('drain', '--json')
  const events = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  expect(status, stdout).toBe(0)
  expect(events[0]).toMatchObject({ event: 'progress', total: 2, moved: [] })
  expect(events.flatMap(({ event, workload, to }) => (event === 'moved' ? `${workload} ${to}` : [])).sort()).toEqual([
    'hash-chain b',
    'kv b',
  ])
  expect(events.at(-1)).toMatchObject({ event: 'drained' })
  expect(events.filter(({ time, level }) => !(Date.parse(time) > 0 && level === 'info'))).toEqual([])
  expect(await raise()).toBe('b')

  await startIn(home, 'node', '--node-id', 'c', '--listen', '127.0.0.1:0', '--join', b.address)
  await expect.poll(async () => (await b.dwcp('fleet')).stdout, WAIT).toMatch(/^\s*c .*alive/m)
  const lines = /✓ 1\/2 \S+ runs on c; .*\n✓ 2\/2 \S+ runs on c; .*\nthe node is drained and can be stopped\n$/
  expect(await b.dwcp('drain')).toMatchObject({ status: 0, stdout: expect.stringMatching(lines) })
  expect(await raise()).toBe('c')
})
