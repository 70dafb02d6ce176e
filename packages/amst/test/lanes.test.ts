import { readdirSync, readSync, writeSync } from 'node:fs'
import { connect } from 'node:net'
import { type Address, type Lanes } from '@dwcp/interface'
import { getCongestionControl, socketBackend } from '@dwcp/native-rdma/socket'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { type AmstTransport, createTransport, type TransportOptions } from '../src/index.ts'
import { encodeHello } from '../src/protocol/handshake-messages.ts'
import { readHello } from '../src/protocol/read-handshake.ts'
import { TICKET_BYTES } from '../src/protocol/relay-messages.ts'
import { createAuthority } from './certificates.ts'
import { until } from './pair.ts'

const TWO = { count: 2, class: 'migration' } as const
const authority = await createAuthority()

type Role = 'caller' | 'listener'
type Ends = Record<Role, AmstTransport>

async function connected(security: 'tls' | 'plaintext', options: Partial<TransportOptions> = {}): Promise<Ends> {
  const open = async (self: Role, addresses: readonly Address[], more: Partial<TransportOptions>): Promise<AmstTransport> => {
    const own = security === 'tls' ? { tls: await authority.credentials(self) } : { plaintext: true as const }
    const directory = { lookup: () => addresses, async *changes() {} }
    const transport = await createTransport({ self, directory, ...own, ...options, ...more })
    onTestFinished(() => transport.close())
    return transport
  }
  const listener = await open('listener', [], { listen: {} })
  const caller = await open('caller', [listener.address as Address], {})
  await caller.dialAddress?.(listener.address as Address)
  await until(() => listener.sessionStats('caller') !== undefined)
  return { caller, listener }
}

/** Returns the lanes of the opener, and then those of its peer. */
async function openBoth(opener: AmstTransport, taker: AmstTransport, name = 'n', count = 2): Promise<readonly [Lanes, Lanes]> {
  let taken: Lanes | undefined
  using _waiting = taker.receiveLanes?.(opener.self, name, (lanes) => (taken = lanes))
  const opened = await opener.openLanes?.(taker.self, name, { ...TWO, count })
  if (opened === undefined || taken === undefined) throw new Error('an end has no lanes')
  const both = [opened, taken] as const
  for (const lanes of both) onTestFinished(() => lanes[Symbol.dispose]())
  return both
}

/** Waits for the next bytes, since the descriptor does not block. They are empty if the peer has closed the lane. */
async function read(descriptor: number): Promise<string> {
  const bytes = Buffer.alloc(64)
  let length = 0
  await expect.poll(() => (length = readSync(descriptor, bytes)), { interval: 2 }).toBeGreaterThanOrEqual(0)
  return bytes.toString('utf8', 0, length)
}

describe.runIf(socketBackend().kind === 'native')('lanes', () => {
  describe.each([
    ['caller', 'listener'],
    ['listener', 'caller'],
  ] as const)('that the %s opens', (opener, taker) => {
    test.each(['plaintext', 'tls'] as const)('connect both ends in the same order, until they are closed: %s', async (security) => {
      const ends = await connected(security)
      const [near, far] = await openBoth(ends[opener], ends[taker])
      expect([near, far]).toMatchObject([0, 1].map(() => ({ isLocal: true, each: { length: 2 } })))
      for (const [index, { descriptor, secrets }] of near.each.entries()) {
        const other = far.each[index] as Lanes['each'][number]
        writeSync(descriptor, `there ${index}`)
        writeSync(other.descriptor, `back ${index}`)
        expect([await read(other.descriptor), await read(descriptor)]).toEqual([`there ${index}`, `back ${index}`])
        expect(other.secrets).toEqual(secrets && { send: secrets.receive, receive: secrets.send })
      }
      const [later] = await openBoth(ends[opener], ends[taker])
      const secrets = [...near.each, ...later.each].flatMap((lane) => Object.values(lane.secrets ?? {}))
      expect(new Set(secrets.map((secret) => secret.join())).size).toBe(security === 'tls' ? 8 : 0)
      near[Symbol.dispose]()
      for (const { descriptor } of far.each) expect(await read(descriptor)).toBe('')
    })

    test('are refused unless the peer waits for that name from this node, and each wait serves once', async () => {
      const ends = await connected('plaintext')
      const open = async (name: string) => ends[opener].openLanes?.(taker, name, TWO)
      const close = (lanes: Lanes | undefined): void => lanes?.[Symbol.dispose]()
      ends[taker].receiveLanes?.('another', 'of another', close)
      ends[taker].receiveLanes?.(opener, 'given up', close)[Symbol.dispose]()
      ends[taker].receiveLanes?.(opener, 'used', close)
      close(await open('used'))
      for (const name of ['unknown', 'of another', 'given up', 'used']) await expect(open(name)).rejects.toThrow('nobody waits')
    })

    test.runIf(process.platform === 'linux')('may be 16 and no more, and leave no descriptor open', async () => {
      const ends = await connected('tls')
      using warn = vi.spyOn(process, 'emitWarning')
      const both = await openBoth(ends[opener], ends[taker], 'n', 16)
      expect(warn).not.toHaveBeenCalled()
      for (const lanes of both) lanes[Symbol.dispose]()
      const before = readdirSync('/proc/self/fd').length
      for (const lanes of await openBoth(ends[opener], ends[taker], 'n', 16)) lanes[Symbol.dispose]()
      // The session may open a few streams of its own meanwhile.
      expect(readdirSync('/proc/self/fd').length).toBeLessThan(before + 16)
      for (const count of [0, 17]) await expect(openBoth(ends[opener], ends[taker], 'n', count)).rejects.toThrow(RangeError)
    })
  })

  test('are not opened without a session, or where a rate is limited', async () => {
    const capped = await connected('plaintext', { classes: { migration: { capBytesPerSecond: 1e9 } } })
    expect(await capped.caller.openLanes?.('listener', 'n', TWO)).toBeUndefined()
    const { caller, listener } = await connected('plaintext', { rateBytesPerSecond: 1e9 })
    expect(await listener.openLanes?.('stranger', 'n', TWO)).toBeUndefined()
    expect(await caller.openLanes?.('listener', 'n', TWO)).toBeUndefined()
    caller.setRate(Number.POSITIVE_INFINITY)
    await openBoth(caller, listener)
  })

  test.each(['plaintext', 'tls'] as const)('are not given to a connection without a session: %s', async (security) => {
    const { listener } = await connected(security)
    const socket = connect(listener.address as Address)
    onTestFinished(() => void socket.destroy())
    socket.write(encodeHello({ kind: 'lane', tag: new Uint8Array(8), ticket: new Uint8Array(TICKET_BYTES), index: 0 }))
    expect((await readHello(socket)).hello).toMatchObject({ kind: 'refuse', code: 'ERR_AMST_REFUSED' })
  })

  test("have the congestion control of their session's streams, also on a wide-area path", async () => {
    const { caller, listener } = await connected('plaintext')
    for (const mode of ['datacenter', 'internet'] as const) {
      caller.setMode('listener', mode)
      const [{ each }] = await openBoth(caller, listener, mode, 1)
      const ofSession = caller.sessionStats('listener')?.streams[0]?.congestionControl
      expect(each.map(({ descriptor }) => getCongestionControl(descriptor))).toEqual([ofSession])
    }
  })
})
