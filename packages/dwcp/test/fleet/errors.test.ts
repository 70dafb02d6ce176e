import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import { type DwcpError, isDwcpError } from '../../src/index.ts'
import { places, TestNodes } from './nodes.ts'

const failure = (call: Promise<unknown>): Promise<DwcpError> =>
  call.then(
    () => expect.unreachable(),
    (error: DwcpError) => error,
  )

test('an error has the same code and details at each node, and its reason tells the cases of one code apart', async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a')
  const b = await nodes.start('b', { join: [a.address], capacity: { memoryBytes: 1e6 } })
  const kv = await loadWorkload('kv')
  await a.run(kv, { id: 'store', demand: { memoryBytes: 64e6 } })
  await eventually(() => expect([places(b), a.fleet.nodes('b')[0]?.free]).toEqual([['store on a'], expect.anything()]))
  const cases = [
    [{ to: 'auto' }, 'ERR_CORE_NO_ROOM', { workload: 'store', refused: { a: expect.any(String), b: expect.any(String) } }],
    [{ to: 'nowhere' }, 'ERR_CORE_UNKNOWN_NODE', { node: 'nowhere', reason: 'unknown-node' }],
    [{ to: 'a' }, 'ERR_CORE_ADDRESS', { workload: 'store', node: 'a', reason: 'already-there' }],
    [{ to: 'b', epoch: 99 }, 'ERR_OWNERSHIP_EPOCH', { workload: 'store', reason: 'other-epoch' }],
    [{ to: 'b', workload: 'none' }, 'ERR_CORE_UNKNOWN_WORKLOAD', { workload: 'none', reason: 'missing' }],
  ] as const
  for (const [args, code, details] of cases) {
    const here = await failure(a.operations.call('fleet-migrate', { workload: 'store', ...args }))
    expect([here.code, here.details]).toEqual([code, details])
    const there = await failure(b.operations.call('fleet-migrate', { workload: 'store', ...args }))
    expect(there).toMatchObject({ code, retryable: here.retryable, details: here.details })
  }
  expect((await failure(b.fleet.migrate('store', 'auto'))).details['node']).toBe('a')
  expect((await failure(a.migrate('store', 'nowhere'))).details).toEqual({ node: 'nowhere', reason: 'unknown-node' })
  expect((await failure(b.migrate('store', 'a'))).details).toEqual({ workload: 'store', reason: 'elsewhere', owner: 'a' })
  for (const node of [a, b]) expect((await failure(node.run(kv, { id: 'store' }))).details).toMatchObject({ reason: 'name-taken' })
  const again = await failure(a.migrate('store', 'a'))
  expect([again instanceof RangeError, isDwcpError(again), again.details['reason']]).toEqual([true, true, 'already-there'])
})

test('a port in use is an error of DWCP that keeps the code of the system, and says what to do', async () => {
  const nodes = new TestNodes()
  const { port } = (await nodes.start('a')).address
  const error = await failure(nodes.start('b', { listen: { port } }))
  expect(isDwcpError(error)).toBe(true)
  expect(error).toMatchObject({ code: 'EADDRINUSE', syscall: 'listen', details: { port, reason: 'port-in-use' } })
  expect(error.message).toContain('give this node another port')
})
