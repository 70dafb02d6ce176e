import { expect, test } from 'vitest'
import { until } from './pair.ts'
import { Network } from './relays.ts'

test('a dial to an address names the node there, and its session is the one that both use', async () => {
  const network = new Network()
  const a = await network.start('a')
  const b = await network.start('b')
  const named: string[] = []
  expect(await a.transport.dialAddress?.(b.address, { onName: (name) => named.push(name) })).toBe('b')
  expect(named).toEqual(['b'])
  // The directory knows neither, so no other session can be opened.
  expect(a.say('b', 'there')).toBe(true)
  await until(() => b.got.length > 0)
  await expect(a.transport.dialAddress?.(b.address)).rejects.toMatchObject({ code: 'ERR_AMST_REFUSED', retryable: true })
  expect(b.say('a', 'back')).toBe(true)
  await until(() => a.got.length > 0)
  expect([a.got, b.got]).toEqual([['b back'], ['a there']])
})

test('a transport that closes while it dials an address keeps no session', async () => {
  const network = new Network()
  const a = await network.start('a')
  const b = await network.start('b')
  const dialling = a.transport.dialAddress?.(b.address).catch((error: unknown) => error)
  await a.transport.close()
  expect(await dialling).toMatchObject({ code: 'ERR_AMST_CLOSED' })
  await until(() => b.transport.sessionStats('a') === undefined)
  expect(a.transport.sessionStats('b')).toBeUndefined()
})
