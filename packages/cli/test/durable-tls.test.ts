import { join } from 'node:path'
import { kv } from '@dwcp/core/samples'
import { IS_WHOLE, reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { lastObject, run } from './command-line.ts'
import { LONG, openHome, startIn } from './durable-nodes.ts'

test.runIf(IS_WHOLE)('members keep copies, take over and catch up over TLS', LONG, async () => {
  const home = await openHome()
  const as = (id: string) => ['--identity', join(home, `${id}.identity`)]
  const addresses = new Map<string, string>()
  for (const id of ['a', 'b', 'c']) addresses.set(id, `127.0.0.1:${await reservePort()}`)
  const member = (id: string, ...more: readonly string[]) =>
    startIn(home, 'node', ...as(id), '--listen', addresses.get(id) ?? '', '--group', 'a,b,c', ...more)
  await run('trust', 'init', '--cluster', 'lab', '--node-id', 'a', ...as('a'))
  const a = await member('a', '--invite')
  for (const id of ['b', 'c', 'client']) {
    const { token } = lastObject(await run('trust', 'invite', '--node-id', id, '--domain', 'trusted', ...as('a'), '--json'))
    expect(await run('trust', 'join', String(token), a.address, '--node-id', id, ...as(id))).toMatchObject({ status: 0 })
  }
  const others = await Promise.all(['b', 'c'].map((id) => member(id, '--join', a.address)))
  expect(await a.dwcp('start', 'kv', '--durable', '--wait-for-copies')).toMatchObject({ status: 0, stderr: '' })
  await a.prints('copies 2/2')

  let count = 0
  const raise = async (): Promise<void> => {
    const swap = Buffer.from(kv.cas('count', count === 0 ? undefined : Uint8Array.of(count), Uint8Array.of(++count))).toString('hex')
    const answer = await run(
      'request',
      'kv',
      '--nodes',
      [...addresses.values()].join(),
      '--hex',
      swap,
      '--timeout',
      '60s',
      '--json',
      ...as('client'),
    )
    expect(answer).toMatchObject({ status: 0 })
    expect(kv.decode(Buffer.from(String(lastObject(answer)['hex']), 'hex')).status).toBe('done')
  }
  await raise()
  expect((await a.dwcp('ps')).stdout).toMatch(/^ +[bc] .* tls/im)
  await a.stop('SIGKILL')
  await raise()
  const owner = await Promise.any(others.map((node) => node.prints('kv runs here').then(() => node)))
  await member('a')
  await owner.stop('SIGKILL')
  await raise()
})
