import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { testCarrier } from '@dwcp/compliance'
import { streamSecrets } from '@dwcp/native-rdma/stream'
import { describe } from 'vitest'
import type { Carrier, DirectCarrierKind } from '../src/carriers/carrier.ts'
import { DIRECT, directCarrier } from '../src/carriers/direct-carrier.ts'
import { tcpCarrier } from '../src/streams/tcp-carrier.ts'
import { HOST, USABLE } from './carriers.ts'

type Secrets = ReturnType<typeof streamSecrets> | undefined

async function overTcp(caller: Secrets, called: Secrets): Promise<[Carrier, Carrier]> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(socket, 'connect')])
  server.close()
  const rest = Buffer.alloc(0)
  return [
    tcpCarrier({ socket, rest, ...(caller && { secrets: caller }) }),
    tcpCarrier({ socket: accepted, rest, ...(called && { secrets: called }) }),
  ]
}

async function direct(kind: DirectCarrierKind, caller: Secrets, called: Secrets): Promise<[Carrier, Carrier]> {
  const one = await DIRECT[kind].prepare({ isCaller: true, host: HOST })
  const other = await DIRECT[kind].prepare({ isCaller: false, host: HOST })
  return [
    directCarrier(kind, one, { host: HOST, invitation: other.invitation, secrets: caller }),
    directCarrier(kind, other, { host: HOST, invitation: one.invitation, secrets: called }),
  ]
}

describe.each([false, true])('encrypted: %s', (isSealed) => {
  for (const kind of ['tcp', ...USABLE] as const) {
    testCarrier(kind, async (limits) => {
      const shared = randomBytes(32)
      const [mine, theirs] = [true, false].map((isCaller) => (isSealed ? streamSecrets({ shared, serial: 0, isCaller }) : undefined))
      const [caller, called] = await (kind === 'tcp' ? overTcp(mine, theirs) : direct(kind, mine, theirs))
      const answering = await called.open(limits)
      return [await caller.open(limits), answering]
    })
  }
})
