import { randomBytes } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { until } from './pair.ts'
import { openProxy } from './proxy.ts'
import { Network } from './relays.ts'

test('two hidden nodes exchange messages and objects over four streams, and their relay sees only ciphertext', async () => {
  const network = new Network()
  const relay = await network.startRelay('relay')
  const seen: Buffer[] = []
  const proxy = await openProxy(relay.address, (bytes) => {
    seen.push(bytes)
    return bytes
  })
  network.announce('relay', proxy.address)
  const [a, b] = await Promise.all([network.startHidden('a', ['relay'], { streams: () => 8 }), network.startHidden('b', ['relay'])])
  a.say('b', 'a secret')
  await until(() => b.got.length === 1 && a.transport.sessionStats('b')?.streams.length === 4)
  const object = Buffer.concat([Buffer.from('a secret'), randomBytes(1_000_000)])
  let received = Buffer.alloc(0)
  a.transport.receiveObject('x', async (_from, { stream }) => void (received = await buffer(stream)))
  await b.transport.sendObject('a', 'x', object, { class: 'bulk' })
  expect(received.equals(object)).toBe(true)
  expect(b.got).toEqual(['a a secret'])
  expect(a.transport.sessionStats('b')).toMatchObject({ relay: 'relay', isCaller: true, datagrams: undefined })
  expect(b.transport.sessionStats('a')).toMatchObject({ relay: 'relay', isCaller: false, datagrams: undefined })
  expect(b.transport.sessionStats('a')?.streams).toHaveLength(4)
  expect(Buffer.concat(seen).byteLength).toBeGreaterThan(2 * object.byteLength)
  expect(Buffer.concat(seen).includes('a secret')).toBe(false)
  await proxy.close()
})
