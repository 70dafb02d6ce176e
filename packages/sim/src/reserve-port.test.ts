import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, test } from 'vitest'
import { reservePort } from './reserve-port.js'

test('a reserved port is not given out again, although nothing listens on it', async () => {
  const port = await reservePort()
  await expect(reservePort({ first: port, end: port + 1 })).rejects.toThrow('is free')
})

test('a port on which a server listens is not given out', async () => {
  await using server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await expect(reservePort({ first: port, end: port + 1 })).rejects.toThrow('is free')
})
