import dns from 'node:dns/promises'
import { once } from 'node:events'
import { syncBuiltinESMExports } from 'node:module'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { SeededRandom, settled, shareOf } from '@dwcp/sim'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { addressIn, addressOf, DOORS, GATEWAY, GUEST, MACHINES, NAME_SERVER } from '../../src/network/addresses.ts'
import { AllowedCalls } from '../../src/network/allowed-calls.ts'
import { ACK, FIN, frameOf, PAYLOAD, RST, readPacket, SYN, udpFrame } from '../../src/network/packets.ts'
import { guestFrame, reversed, segmentIn } from './guest-stack.ts'
import { type PluggedGuest, SwitchLab } from './switch-lab.ts'

const SOON = { timeout: 20_000, interval: 1 }
const datagram = (address: number, port: number, data: Buffer): Buffer => reversed(udpFrame({ address, port: 999, guestPort: port }, data))
const toMachine = (id: string, data = Buffer.from('hello')): Buffer => datagram(addressIn(MACHINES, id), 7, data)

function question(name: string): Buffer {
  const labels = name.split('.').flatMap((label) => [label.length, ...Buffer.from(label)])
  return datagram(NAME_SERVER, 53, Buffer.from([0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...labels, 0, 0, 1, 0, 1]))
}

async function resolve(guest: PluggedGuest, name: string): Promise<number | undefined> {
  const [answer = Buffer.alloc(0)] = await guest.exchange(question(name))
  return readPacket(answer)?.body.readUInt16BE(14) === 1 ? answer.readUInt32BE(answer.length - 4) : undefined
}

/** Waits for a segment that depends on a real socket. */
const nextSegment = (guest: PluggedGuest, isWanted: (segment: ReturnType<typeof segmentIn>) => unknown = () => true) =>
  vi.waitUntil(async () => (await guest.exchange()).map(segmentIn).find(isWanted), SOON)

async function listen(): Promise<{ port: number; sockets: Socket[] }> {
  const sockets: Socket[] = []
  const server = createServer((socket) => void sockets.push(socket.on('error', () => undefined)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return { port: (server.address() as AddressInfo).port, sockets }
}

async function enter(lab: SwitchLab, node: string, guest: PluggedGuest) {
  const client = connect(await vi.waitUntil(() => lab.portOn(node), SOON), '127.0.0.1').on('error', () => undefined)
  const syn = await nextSegment(guest, ({ flags }) => flags & SYN)
  await guest.exchange(guestFrame(syn, { flags: SYN | ACK, ack: syn.seq + 1, scale: 0 }))
  return { client, syn }
}

test('a probe says whether a guest listens on a port, and leaves it no connection', async () => {
  const lab = new SwitchLab(['a'])
  const guest = await lab.run('a', 'db')
  const stop = new AbortController()
  const probe = async () => {
    const result = lab.switches.get('a')?.probe('db', 5432, stop.signal)
    return { result, syn: await nextSegment(guest) }
  }
  const open = await probe()
  expect(open.syn).toMatchObject({ flags: SYN, guestPort: 5432 })
  const answers = await guest.exchange(guestFrame(open.syn, { flags: SYN | ACK, ack: open.syn.seq + 1 }))
  expect([await open.result, answers.map(segmentIn)]).toMatchObject([true, [{ flags: RST, seq: open.syn.seq + 1 }]])
  const closed = await probe()
  await guest.exchange(guestFrame(closed.syn, { flags: RST | ACK, ack: closed.syn.seq + 1 }))
  expect(await closed.result).toBe(false)
  const silent = await probe()
  await guest.exchange(guestFrame(silent.syn, { flags: SYN | ACK, ack: silent.syn.seq ^ 2 }))
  stop.abort(new Error('late'))
  await expect(silent.result).rejects.toThrow('late')
})

describe('machines', () => {
  const IDS = ['red/db', 'red/web', 'blue/db', 'red2/db', 'db', 'web']
  const tenantOf = (id: string): string => id.replace(/[^/]*$/, '')

  test('reach those of their tenant by name and address, on any node, and no others', async () => {
    const lab = new SwitchLab(['a', 'b'])
    const guests = await Promise.all(IDS.map((id, index) => lab.run(index % 2 ? 'a' : 'b', id, lab.plug(index % 2 ? 'a' : 'b', id))))
    for (const [index, from] of guests.entries()) {
      const own = IDS[index] ?? ''
      const named = (name: string) => (IDS.includes(tenantOf(own) + name) ? addressIn(MACHINES, tenantOf(own) + name) : undefined)
      expect([await resolve(from, 'DB.internal'), await resolve(from, 'web'), await resolve(from, 'blue/db')]).toEqual([
        named('db'),
        named('web'),
        undefined,
      ])
      from.send(IDS.map((id) => toMachine(id)))
      const got = []
      for (const guest of guests) got.push((await guest.exchange()).map(readPacket))
      const packet = { source: addressIn(MACHINES, own), destination: GUEST }
      expect(got).toMatchObject(IDS.map((id) => (tenantOf(id) === tenantOf(own) ? [packet] : [])))
    }
  })

  test('cannot send under another address, nor into the connections of another machine', async () => {
    const lab = new SwitchLab(['a', 'b'])
    const victim = await lab.run('a', 'red/db')
    const { syn } = await enter(lab, 'b', victim)
    const other = await lab.run('a', 'red/web')
    const forged = udpFrame({ address: addressIn(DOORS, 'b'), port: 1, guestPort: 1 }, Buffer.alloc(1), addressIn(MACHINES, 'red/db'))
    await other.exchange(forged, guestFrame(syn, { seq: 1, flags: RST }))
    expect([await victim.exchange(), lab.switches.get('b')?.doors()[0]?.connections]).toEqual([[], 1])
  })

  test('get no frames from a node that is not trusted', async () => {
    const lab = new SwitchLab(['a', 'b'])
    const db = await lab.run('a', 'db')
    const web = await lab.run('b', 'web')
    lab.untrusted.add('b')
    await web.exchange(toMachine('db'))
    expect(await db.exchange()).toEqual([])
  })
})

describe('a guest that calls out', () => {
  test.each([
    [[], '192.0.2.1', 443, false],
    [['192.0.2.1:443'], '192.0.2.1', 443, true],
    [['192.0.2.1:443'], '192.0.2.1', 80, false],
    [['192.0.2.1:443'], '192.0.2.2', 443, false],
    [['192.0.2.9/25:*'], '192.0.2.127', 1, true],
    [['192.0.2.9/25:*'], '192.0.2.128', 1, false],
    [['a.example:443'], '192.0.2.1', 443, false],
    [['A.example:443'], 'a.example', 443, true],
    [['a.example:443', 'b.example:80'], 'a.example', 80, false],
    [['a.example:443'], 'x.a.example', 443, false],
    [['*.a.example:443'], 'x.y.a.example', 443, true],
    [['*.a.example:443'], 'a.example', 443, false],
    [['*.a.example:443'], 'xa.example', 443, false],
    [['*:443'], '192.0.2.1', 443, true],
    [['*:443'], 'a.example', 443, true],
    ...['127.0.0.1', '127.255.0.9', '0.0.0.0', '10.0.2.2', '10.0.2.3', '224.0.0.1'].map((host) => [['*:*', '0.0.0.0/0:*'], host, 1, false]),
  ] as [string[], string, number, boolean][])('with %j may reach %s:%i: %s', (allow, host, port, isAllowed) => {
    const calls = new AllowedCalls(allow)
    const address = /^\d/.test(host) ? addressOf(host) : calls.resolve(host)
    expect(address === undefined ? undefined : calls.hostOf({ address, port })).toBe(isAllowed ? host : undefined)
  })

  test("never reaches its node's loopback, by any address or name", async () => {
    const lab = new SwitchLab(['a'])
    const { port, sockets } = await listen()
    const guest = await lab.run('a', 'db', lab.plug('a', 'db', [`*:${port}`]))
    for (const name of ['127.0.0.1', '127.1', '2130706433', '0177.0.0.1', '0']) expect(await resolve(guest, name)).toBeUndefined()
    const addresses = [addressOf('127.0.0.1'), 0, GATEWAY]
    for (const name of ['localhost', 'LOCALHOST', '0x7f000001', '0x7f.1', '0x0'])
      addresses.push((await resolve(guest, name)) ?? expect.fail(name))
    for (const address of addresses) {
      guest.send([guestFrame({ address, port, guestPort: 5000 }, { flags: SYN })])
      expect(await nextSegment(guest)).toMatchObject({ address, flags: RST | ACK })
    }
    expect(sockets).toEqual([])
  })

  test('has one look-up at a time, and a bounded number waiting', async () => {
    const { port } = await listen()
    const calls = new AllowedCalls([`*:${port}`])
    const flow = { address: calls.resolve('0x7f.1') ?? 0, port, guestPort: 1 }
    const sockets = Array.from({ length: 513 }, () => calls.dial(flow))
    expect(sockets.indexOf(undefined)).toBe(512)
    await Promise.all(sockets.flatMap((socket) => (socket ? once(socket, 'error') : [])))
    expect(calls.dial(flow)?.destroy()).toBeDefined()
  })

  test('finds an allowed host in its own subnet, and is never told that its own address is taken', async () => {
    const lab = new SwitchLab(['a'])
    const guest = await lab.run('a', 'db', lab.plug('a', 'db', ['10.0.2.0/25:5432']))
    const answers = async (from: string, wanted: string): Promise<number> => {
      const arp = frameOf(0x0806, 28).fill(0, PAYLOAD)
      arp.write('0001080006040001', PAYLOAD, 'hex')
      arp.writeUInt32BE(addressOf(from), PAYLOAD + 14)
      arp.writeUInt32BE(addressOf(wanted), PAYLOAD + 24)
      return (await guest.exchange(arp)).length
    }
    expect(await answers('10.0.2.15', '10.0.2.50')).toBe(1)
    expect(await answers('10.0.2.15', '10.0.2.200')).toBe(0)
    expect(await answers('10.0.2.15', '10.0.2.15')).toBe(0)
    expect(await answers('0.0.0.0', '10.0.2.50')).toBe(0)
  })

  test('is given each address of a name that it may reach', async () => {
    const found = ['192.0.2.1', '127.0.0.1', '192.0.2.2'].map((address) => ({ address, family: 4 }))
    const lookup = vi.spyOn(dns, 'lookup').mockResolvedValue(found as never)
    syncBuiltinESMExports()
    onTestFinished(() => (lookup.mockRestore(), syncBuiltinESMExports()))
    const calls = new AllowedCalls(['a.example:1'])
    const socket = calls.dial({ address: calls.resolve('a.example') ?? 0, port: 1, guestPort: 1 }) ?? expect.fail()
    const given: string[] = []
    // It is destroyed before its first attempt, so nothing is sent.
    socket.on('lookup', (_, address) => {
      if (given.push(address) === 1) return
      socket.destroy()
    })
    await once(socket, 'close')
    expect(given).toEqual(['192.0.2.1', '192.0.2.2'])
  })

  test('reaches an allowed name to which it has appended its search domain', async () => {
    const named = new AllowedCalls(['mirror:80', 'both:80', 'both.internal:80'])
    const hostOf = (name: string): string | undefined => named.hostOf({ address: named.resolve(name) ?? 0, port: 80 })
    expect(['mirror.internal', 'both.internal', 'other.internal'].map(hostOf)).toEqual(['mirror', 'both.internal', undefined])

    const lookup = vi.spyOn(dns, 'lookup').mockRejectedValue(new Error('not found'))
    syncBuiltinESMExports()
    onTestFinished(() => (lookup.mockRestore(), syncBuiltinESMExports()))
    const calls = new AllowedCalls(['*:1', '*.internal:2'])
    const address = calls.resolve('mirror.internal') ?? 0
    for (const port of [1, 2]) await once(calls.dial({ address, port, guestPort: 1 }) ?? expect.fail(), 'error')
    expect(lookup.mock.calls.map(([name]) => name)).toEqual(['mirror.internal', 'mirror', 'mirror.internal'])
  })

  test('keeps the addresses of its names through a move, where the target allows them too', async () => {
    const lab = new SwitchLab(['a', 'b'])
    const source = await lab.run('a', 'db', lab.plug('a', 'db', ['*.example:443']))
    const addresses = [await resolve(source, 'x.a.example'), await resolve(source, 'x.b.example')]
    const next = lab.plug((lab.destination = 'b'), 'db', ['*.a.example:443'])
    source.cable.hold(0)
    await next.exchange()
    expect(addresses.map((address = 0) => next.calls.hostOf({ address, port: 443 }))).toEqual(['x.a.example', undefined])
  })

  test('keeps the connection through the node on which it has opened it', async () => {
    const lab = new SwitchLab(['a', 'b', 'c'])
    const { port, sockets } = await listen()
    // The test has no server that a guest may reach.
    const dial = vi
      .spyOn(AllowedCalls.prototype, 'dial')
      .mockImplementation(() => connect({ port, host: '127.0.0.1', allowHalfOpen: true }))
    onTestFinished(() => dial.mockRestore())
    const flow = { address: addressOf('192.0.2.1'), port, guestPort: 5000 }
    let guest = await lab.run('a', 'db')
    guest.send([guestFrame(flow, { flags: SYN })])
    const ack = (await nextSegment(guest)).seq + 1
    await guest.exchange(guestFrame(flow, { seq: 1, ack }))
    for (const [index, node] of ['b', 'c', 'a'].entries()) {
      const next = lab.plug((lab.destination = node), 'db')
      guest.cable.hold(0)
      await next.exchange()
      guest.cable.unplug('moved')
      guest = await lab.run(node, 'db', next)
      await guest.exchange(guestFrame(flow, { seq: 1 + index, ack, data: Buffer.from(node) }))
      expect(await vi.waitUntil(() => sockets[0]?.read()?.toString(), SOON)).toBe(node)
    }
  })
})

describe('the frames of a pause', () => {
  test.each(['target', 'source'])('wait for the guest, and reach it on the %s', async (where) => {
    const lab = new SwitchLab(['a', 'b', 'c'])
    const source = await lab.run('a', 'db')
    const web = await lab.run('c', 'web')
    const target = lab.plug((lab.destination = 'b'), 'db')
    source.cable.hold(0)
    await web.exchange(...['1', '2', '3'].map((text) => toMachine('db', Buffer.from(text))))
    expect([await source.exchange(), await target.exchange()]).toEqual([[], []])
    const [runs, leaves] = where === 'target' ? [target, source] : [source, target]
    await runs.cable.open()
    leaves.cable.unplug(where === 'target' ? 'moved' : 'detached')
    // The fleet has not yet heard of the move.
    await web.exchange(toMachine('db', Buffer.from('4')))
    expect((await runs.exchange()).map((frame) => frame.toString('latin1', frame.length - 1))).toEqual(['1', '2', '3', '4'])
    expect(await leaves.exchange()).toEqual([])
  })
})

describe('a door', () => {
  test('listens on the loopback, and ends only its own connections when it closes', async () => {
    const lab = new SwitchLab(['a', 'b', 'c'])
    const guest = await lab.run('a', 'db')
    const one = await enter(lab, 'b', guest)
    const other = await enter(lab, 'c', guest)
    expect(lab.switches.get('b')?.doors()).toMatchObject([
      { workload: 'db', ports: [{ host: '127.0.0.1', guestPort: 80 }], connections: 1 },
    ])
    lab.switches.get('b')?.[Symbol.dispose]()
    await expect(once(one.client.resume(), 'close')).rejects.toThrow(/ECONNRESET/)
    expect((await guest.exchange()).map(segmentIn)).toMatchObject([{ port: one.syn.port, flags: RST | ACK }])
    await guest.exchange(guestFrame(other.syn, { seq: 1, ack: other.syn.seq + 1, data: Buffer.from('still here') }))
    expect(await vi.waitUntil(() => other.client.read()?.toString(), SOON)).toBe('still here')
  })

  test('begins each connection beyond the former ones, so that a guest in TIME-WAIT accepts it', async () => {
    const lab = new SwitchLab(['a'])
    const guest = await lab.run('a', 'db')
    let former = (await enter(lab, 'a', guest)).syn.seq
    for (let count = 0; count < 8; count++) {
      await lab.clock.advance(1_000)
      const { seq } = (await enter(lab, 'a', guest)).syn
      expect((seq - former) | 0).toBeGreaterThan(4e6)
      former = seq
    }
  })

  test('closes its ports soon after its machine has ended, and resets its clients later', async () => {
    const lab = new SwitchLab(['a', 'b'])
    const guest = await lab.run('a', 'db')
    const { client } = await enter(lab, 'b', guest)
    guest.cable.unplug('ended')
    lab.forget('db')
    await lab.clock.advance(2_000)
    expect(lab.switches.get('b')?.doors()).toEqual([{ workload: 'db', ports: [], connections: 1 }])
    const closed = once(client.resume(), 'close').catch(String)
    await lab.clock.advance(9_000)
    expect([await closed, lab.clock.timers]).toEqual([expect.stringContaining('ECONNRESET'), 0])
  })

  test('resets a client whose bytes have not all been written when it closes', async () => {
    const lab = new SwitchLab(['a'])
    const guest = await lab.run('a', 'db')
    const { client, syn } = await enter(lab, 'a', guest)
    const data = Buffer.alloc(60_000)
    let seq = 1
    // The window begins to close when the kernel takes no more.
    for (let window = 1 << 20; window > 1 << 17; seq += data.length) {
      guest.send([guestFrame(syn, { seq, ack: syn.seq + 1, data })])
      window = (await nextSegment(guest)).window << 5
    }
    await guest.exchange(guestFrame(syn, { seq, ack: syn.seq + 1, flags: ACK | FIN }))
    lab.switches.get('a')?.[Symbol.dispose]()
    await settled()
    expect(await new Promise((done) => client.write('?', done))).toMatchObject({ code: 'ECONNRESET' })
  })

  test.each([
    ['end', FIN],
    ['resetAndDestroy', RST],
  ] as const)("tells the guest whether its client's data is whole: %s", async (ending, flag) => {
    const lab = new SwitchLab(['a'])
    const guest = await lab.run('a', 'db')
    const { client } = await enter(lab, 'a', guest)
    client.write('a part')
    client[ending]()
    expect((await nextSegment(guest, ({ flags }) => flags & (FIN | RST))).flags).toBe(flag | ACK)
  })
})

test.each([
  [100, 40],
  [10, 100],
  [1000, 1],
])('a guest that floods %i Mbit/s and %i ms fills the link, and adds little to the wait of other messages', async (mbits, rttMs) => {
  const bytesPerMs = mbits * 125
  const lab = new SwitchLab(['a', 'b'], { bytesPerMs, oneWayMs: rttMs / 2 })
  const flooder = await lab.run('a', 'red/web')
  const quiet = await lab.run('a', 'blue/web')
  const listener = await lab.run('b', 'blue/db')
  await lab.run('b', 'red/db').then(({ cable }) => cable.unplug('detached'))
  const flood = Array(Math.ceil((2 * bytesPerMs * rttMs) / 8000)).fill(toMachine('red/db', Buffer.alloc(8000)))
  const waits: number[] = []
  for (let round = 0; round < 24; round++) {
    if (round === 12) lab.carriedBytes = 0
    flooder.send(flood)
    await settled()
    await lab.clock.advance(rttMs)
    waits.push(lab.queueMs('a', 'b'))
  }
  // The window allows 20 ms, and its last message may reach beyond it.
  expect(Math.max(...waits.slice(12))).toBeLessThan(20 + 65_536 / bytesPerMs)
  expect(lab.carriedBytes / (12 * rttMs * bytesPerMs)).toBeGreaterThan(0.85)
  quiet.send([toMachine('blue/db')])
  await lab.clock.advance(rttMs)
  expect(await listener.exchange()).toHaveLength(1)
})

test('no frame of a guest, however damaged, disturbs its node or its connections', async () => {
  const lab = new SwitchLab(['a', 'b'])
  const guest = await lab.run('a', 'db')
  const { client, syn } = await enter(lab, 'b', guest)
  const arp = frameOf(0x0806, 28).fill(0, PAYLOAD)
  arp.write(`0001080006040001${'00'.repeat(16)}0a000202`, PAYLOAD, 'hex')
  const dhcp = datagram(0xffffffff, 67, Buffer.concat([Buffer.alloc(240), Buffer.from('35010332040a00020fff', 'hex')]))
  const syns = [GATEWAY, addressIn(DOORS, 'b'), addressIn(MACHINES, 'db')].map((address) =>
    guestFrame({ address, port: 1, guestPort: 1 }, { flags: SYN, mss: 1460, scale: 7 }),
  )
  const samples = [arp, dhcp, question('db.internal'), toMachine('db'), ...syns]
  expect(await guest.exchange(arp, dhcp)).toHaveLength(2)
  const sum = (bytes: Buffer, start: number): number =>
    0xffff - (bytes.reduce((all, byte, at) => all + byte * (at % 2 ? 1 : 256), start) % 0xffff)
  /** With right lengths and sums, damage gets past the first checks. */
  const mended = (frame: Buffer): Buffer => {
    const ip = frame.subarray(PAYLOAD)
    frame.writeUInt32BE(frame.length - 4)
    if (ip.length < 20 || frame[17] !== 0) return frame
    ip.writeUInt16BE(ip.length, 2)
    ip.writeUInt16BE(sum(ip.fill(0, 10, 12).subarray(0, 20), 0), 10)
    if (ip.length >= 38 && ip[9] === 6) ip.writeUInt16BE(sum(ip.fill(0, 36, 38).subarray(12), 6 + ip.length - 20), 36)
    return frame
  }
  for (const sample of samples)
    await guest.exchange(...Array.from({ length: sample.length - 4 }, (_, cut) => mended(Buffer.from(sample.subarray(0, 4 + cut)))))
  for (const seed of shareOf(
    'frames',
    Array.from({ length: 100 }, (_, index) => index),
    1,
  )) {
    const random = new SeededRandom(seed)
    const damaged = Array.from({ length: 3000 }, () => {
      const frame = Buffer.from(random.pick(samples) ?? arp)
      for (let count = random.below(4); count >= 0; count--)
        frame[frame.length - 1 - random.below(Math.min(64, frame.length - 4))] = random.below(256)
      return mended(frame)
    })
    expect((await guest.exchange(...damaged)).length).toBeGreaterThan(500)
  }
  await guest.exchange(guestFrame(syn, { seq: 1, ack: syn.seq + 1, data: Buffer.from('unharmed') }))
  expect(await vi.waitUntil(() => client.read()?.toString(), SOON)).toBe('unharmed')
})
