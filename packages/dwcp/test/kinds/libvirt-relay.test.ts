// The relay between two real nodes. The test plays both QEMUs; cli/test/libvirt.test.ts has the real ones.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readdirSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { basename, join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { eventually } from '@dwcp/compliance'
import { expect, onTestFinished, test } from 'vitest'
import type { LibvirtReport, LibvirtSockets } from '../../src/entries/internal-machines.ts'
import type { DwcpNode, NodeOptions } from '../../src/index.ts'
import { createCluster } from '../cluster.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'

const PAGES = 64
const DEVICES = Buffer.from('\0the state of the devices')
const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex')
const u64 = (value: number): Buffer => hex(value.toString(16).padStart(16, '0'))
const BLOCK = Buffer.from('\x06pc.ram')
const END_OF_SECTION = Buffer.concat([u64(0x10), hex('7e 00000002')])

/** QEMU's stream of one block of memory. `flag` is 8 for a whole page. */
function streamOf(memory: Buffer, flag = 8): Buffer {
  const head = [hex('5145564d 00000003 01 00000002 03 72616d 00000000 00000004'), u64(memory.length + 4), BLOCK, u64(memory.length)]
  const pages = Array.from({ length: PAGES }, (_, page) => [
    u64(page * 4096 + flag),
    BLOCK,
    memory.subarray(page * 4096, (page + 1) * 4096),
  ])
  return Buffer.concat([
    ...head,
    END_OF_SECTION,
    hex('02 00000002'),
    ...pages.flat(),
    END_OF_SECTION,
    hex('03 00000002'),
    END_OF_SECTION,
    DEVICES,
  ])
}

function start(nodes: TestNodes, id: string, options: Partial<NodeOptions> = {}): Promise<DwcpNode> {
  const libvirtSockets = join(nodes.home, `${id}-sockets`)
  mkdirSync(libvirtSockets)
  return nodes.start(id, { libvirtSockets, mode: 'internet', ...options })
}

async function carry(from: DwcpNode, to: string, signal?: AbortSignal): Promise<LibvirtSockets & { report: Promise<LibvirtReport> }> {
  const ready = Promise.withResolvers<LibvirtSockets>()
  const onEvent = (event: object): unknown => 'sockets' in event && ready.resolve(event.sockets as LibvirtSockets)
  const report = from.operations.call('carry-libvirt', { domain: 'web', to }, { onEvent, signal }) as Promise<LibvirtReport>
  report.catch(ready.reject)
  return { ...(await ready.promise), report }
}

/** Listens on the target's host, where its QEMU would. */
async function listenAs(path: string, { targetDirectory }: LibvirtSockets, onConnection: (socket: Socket) => void): Promise<void> {
  const server = createServer(onConnection).listen(join(targetDirectory, basename(path)))
  onTestFinished(() => void server.close())
  await once(server, 'listening')
}

const write = (path: string, bytes: Buffer): void =>
  void connect(path)
    .on('error', () => undefined)
    .resume()
    .end(bytes)

test('memory and disks arrive, and the way back sends only what has changed', async () => {
  const nodes = new TestNodes()
  const a = await start(nodes, 'a')
  const b = await start(nodes, 'b', { join: [a.address] })
  await acquainted(a, b)
  const memory = randomBytes(PAGES * 4096)
  const move = async (from: DwcpNode, to: DwcpNode): Promise<LibvirtReport> => {
    const sockets = await carry(from, to.id)
    await listenAs(sockets.disks, sockets, (socket) => socket.pipe(socket))
    for (const disk of [randomBytes(200_000), randomBytes(100)]) {
      const socket = connect({ path: sockets.disks, allowHalfOpen: true }).end(disk)
      expect((await buffer(socket)).equals(disk)).toBe(true)
    }
    const arrived = Promise.withResolvers<Promise<Buffer>>()
    await listenAs(sockets.memory, sockets, (socket) => arrived.resolve(buffer(socket)))
    write(sockets.memory, streamOf(memory))
    const stream = await arrived.promise
    // Each page follows its address, and the first one of a section also the name of its block.
    const pageAt = (page: number): Buffer =>
      Buffer.concat([page === 0 ? BLOCK : u64(page * 4096 + 0x28), memory.subarray(page * 4096, (page + 1) * 4096)])
    expect(Array.from({ length: PAGES }, (_, page) => page).filter((page) => !stream.includes(pageAt(page)))).toEqual([])
    expect(stream.subarray(-DEVICES.length)).toEqual(DEVICES)
    return sockets.report
  }
  const there = await move(a, b)
  expect(there).toMatchObject({ domain: 'web', from: 'a', to: 'b', diskBytes: 200_100, encoding: { pages: { full: PAGES } } })
  randomBytes(4096).copy(memory, 4096)
  expect((await move(b, a)).wireBytes).toBeLessThan(there.wireBytes / 10)
  expect([a.workloads(), b.workloads()]).toEqual([[], []])
})

test('a stream that is unknown or cut, a target without a socket and a cancel each fail with their cause, and leave nothing', async () => {
  const nodes = new TestNodes()
  const a = await start(nodes, 'a')
  const b = await start(nodes, 'b', { join: [a.address] })
  await acquainted(a, b)
  const memory = randomBytes(PAGES * 4096)
  const cases = [
    [streamOf(memory, 0x40), 'a page with the flags 64'],
    [streamOf(memory).subarray(0, 100_000), 'ended early'],
  ] as const
  for (const [stream, cause] of cases) {
    const sockets = await carry(a, 'b')
    const pieces: Buffer[] = []
    await listenAs(sockets.memory, sockets, (socket) => socket.on('data', (piece: Buffer) => pieces.push(piece)))
    write(sockets.memory, stream)
    await expect(sockets.report).rejects.toThrow(cause)
    expect(Buffer.concat(pieces).includes(DEVICES)).toBe(false)
  }
  const unheard = await carry(a, 'b')
  write(unheard.memory, streamOf(memory))
  await expect(unheard.report).rejects.toThrow('libvirt has not made it')

  const cancel = new AbortController()
  const cancelled = await carry(a, 'b', cancel.signal)
  await listenAs(cancelled.disks, cancelled, () => undefined)
  cancel.abort(new Error('virsh has failed'))
  await expect(cancelled.report).rejects.toThrow('virsh has failed')
  await eventually(() => expect(readdirSync(cancelled.targetDirectory)).toEqual([]))
  const open = await carry(a, 'b')
  await a.close()
  await expect(open.report).rejects.toThrow('clos')
  await eventually(() => expect(readdirSync(join(nodes.home, 'a-sockets'))).toEqual([]))
  await expect(nodes.start('c', { libvirtSockets: join(nodes.home, 'missing') })).rejects.toThrow('is no directory')
  await expect(carry(await nodes.start('d'), 'b')).rejects.toThrow('--libvirt-sockets')
})

test('only the trusted domain may send a domain', async () => {
  const [inside, outside] = (await createCluster(7 * 24 * 3_600_000, 'guest')).map(({ identity, trust }) => ({ tls: identity, trust }))
  const nodes = new TestNodes()
  const op = await start(nodes, 'op', inside)
  const guest = await start(nodes, 'guest', { ...outside, join: [op.address] })
  await expect(carry(guest, 'op')).rejects.toThrow('only from the trusted domain')
})
