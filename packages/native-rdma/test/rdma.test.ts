import { randomFillSync } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { MessageChannel, Worker } from 'node:worker_threads'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { openRdma, probeRdma, type RdmaEndpoint } from '../src/rdma.ts'
import { allocateIn, hasShm, host, openIn, providers, type Remote, remoteOfTest, startRemote } from './rdma-remote.ts'

const MIB = 1 << 20
const endless = Array.from({ length: 100_000 }, () => ({ offset: 0, remoteOffset: 0, length: 4 * MIB }))
const DEVICES = '/sys/class/infiniband'
const probe = probeRdma()
const filesOf = (pid: number | undefined): string[] => readdirSync('/dev/shm').filter((name) => name.startsWith(`dwcp-fabric-${pid}-`))
const codeOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => 'resolved',
    (error) => error.code,
  )

test('in CI libfabric is there, with the providers of these tests', () => {
  if (process.env['CI'] === 'true')
    expect(
      probe.providers.map(({ name }) => name),
      probe.reason,
    ).toEqual(expect.arrayContaining(providers))
  expect(probe.available).toBe(probe.providers.length > 0)
})

describe.runIf(probe.available).each(providers)('over %s', (provider) => {
  let target: Remote
  let address: string
  let endpoint: RdmaEndpoint
  // The shm provider does not answer an operation that it refuses, so only the time limit ends it.
  const refusal = provider === 'shm' ? { code: 'ERR_NATIVE_TIMEOUT', timeoutMs: 100 } : { code: 'ERR_NATIVE_PEER_LOST', timeoutMs: 20_000 }
  const targetBytes = async (): Promise<Buffer> => Buffer.from(await target.run((state) => state.region.bytes.slice()))

  beforeAll(async () => {
    target = startRemote()
    ;[address, endpoint] = await Promise.all([openIn(target, provider), openRdma({ provider, host })])
  })
  afterAll(async () => {
    await endpoint.close()
    await target.stop()
    expect([...filesOf(target.child.pid), ...filesOf(process.pid)]).toEqual([])
  })

  test('writes and reads carry their bytes, and no others', async () => {
    const remote = await allocateIn(target, 10 * MIB)
    await using peer = await endpoint.connect(address)
    using source = endpoint.allocate(10 * MIB)
    using copy = endpoint.allocate(10 * MIB)
    randomFillSync(source.bytes)
    const expected = Buffer.alloc(10 * MIB)
    let at = 3
    for (const length of [0, 1, 8, 4096, 4097, 65_537, 9 * MIB + 1]) {
      await peer.write(source, 5, remote, at, length)
      expected.set(source.bytes.subarray(5, 5 + length), at)
      at += length + 1
    }
    expect((await targetBytes()).equals(expected)).toBe(true)
    await peer.read(copy, 0, remote, 0, 10 * MIB)
    expect(expected.equals(copy.bytes)).toBe(true)
  })

  test('a batch scatters and gathers pages, and a notification arrives behind it', async () => {
    const remote = await allocateIn(target, 4 * MIB)
    await using peer = await endpoint.connect(address)
    using source = endpoint.allocate(4 * MIB)
    using copy = endpoint.allocate(4 * MIB)
    randomFillSync(source.bytes)
    const pieces = Array.from({ length: 1024 }, (_, page) => ({
      offset: page * 4096,
      remoteOffset: ((page * 77) % 1024) * 4096,
      length: 4096,
    }))
    const expected = Buffer.alloc(4 * MIB)
    for (const { offset, remoteOffset } of pieces) expected.set(source.bytes.subarray(offset, offset + 4096), remoteOffset)
    const seen = target.run(async (state) => ({ values: await state.endpoint.receive(), bytes: state.region.bytes.slice() }))
    await Promise.all([peer.batch(source, remote, pieces), peer.notify(Number.MAX_SAFE_INTEGER)])
    expect((await seen).values).toEqual([Number.MAX_SAFE_INTEGER])
    expect(expected.equals((await seen).bytes)).toBe(true)
    await peer.batch(copy, remote, pieces, { direction: 'read' })
    expect(Buffer.compare(copy.bytes, source.bytes)).toBe(0)
  })

  test('many writes and reads may be under way at once', async () => {
    const remote = await allocateIn(target, MIB)
    await using peer = await endpoint.connect(address)
    using source = endpoint.allocate(MIB)
    using copy = endpoint.allocate(4096)
    randomFillSync(source.bytes)
    const offsets = Array.from({ length: 256 }, (_, page) => page * 4096)
    await Promise.all(offsets.flatMap((at) => [peer.read(copy, 0, remote, 0, 4096), peer.write(source, at, remote, at, 4096)]))
    expect((await targetBytes()).equals(source.bytes)).toBe(true)
  })

  test('notifications are kept in order until they are received', async () => {
    await target.run(async (state, to) => {
      const peer = await state.endpoint.connect(to)
      await Promise.all(Array.from({ length: 300 }, (_, value) => peer.notify(value)))
    }, endpoint.address)
    const values: number[] = []
    while (values.length < 300) values.push(...(await endpoint.receive()))
    expect(values).toEqual(Array.from({ length: 300 }, (_, value) => value))
    expect(await codeOf(endpoint.receive({ timeoutMs: 1 }))).toBe('ERR_NATIVE_TIMEOUT')
    await expect(endpoint.receive({ signal: AbortSignal.timeout(1) })).rejects.toMatchObject({ name: 'TimeoutError' })
  })

  test('a write arrives while the event loop of the target is busy', async () => {
    const remote = await allocateIn(target, 8)
    await using peer = await endpoint.connect(address)
    using source = endpoint.allocate(8)
    const busy = target.run((state) => {
      for (const value of [1, 2]) while (Atomics.load(state.region.bytes, 0) !== value) Atomics.store(state.region.bytes, 1, value)
      return 'seen'
    })
    for (const value of [1, 2]) {
      while (source.bytes[1] !== value) await peer.read(source, 1, remote, 1, 1)
      source.bytes[0] = value
      await peer.write(source, 0, remote, 0, 1)
    }
    expect(await busy).toBe('seen')
  })

  test('a range outside of either region is refused at once', async () => {
    const remote = await allocateIn(target, 100)
    await using peer = await endpoint.connect(address)
    const region = endpoint.allocate(200)
    const outside: [number, number, number][] = [
      [101, 0, 100],
      [0, 1, 100],
      [-1, 0, 1],
      [0, 0.5, 1],
      [0, 0, Number.NaN],
      [2 ** 64, 0, 1],
    ]
    for (const [offset, remoteOffset, length] of outside)
      expect(() => peer.write(region, offset, remote, remoteOffset, length)).toThrow(RangeError)
    expect(() => peer.read(region, 0, 'nonsense', 0, 1)).toThrow(TypeError)
    await peer.write(region, 100, remote, 0, 100)
    region.close()
    expect(() => peer.write(region, 0, remote, 0, 1)).toThrow(expect.objectContaining({ code: 'ERR_NATIVE_CLOSED' }))
  })

  const isIwarp =
    provider.startsWith('verbs') &&
    readdirSync(DEVICES).some((name) => readFileSync(join(DEVICES, name, 'node_type'), 'utf8').includes('RNIC'))
  test.runIf(isIwarp)('a read-only region is refused, because iWARP cannot protect it', () => {
    expect(() => endpoint.allocate(4096, { remote: 'read' })).toThrow(expect.objectContaining({ code: 'ERR_NATIVE_UNAVAILABLE' }))
  })

  const badKeys = ['wrong', 'expired', 'lengthened', ...(isIwarp ? [] : ['read-only'])]
  test.each(badKeys)('a key that is %s changes nothing, and the endpoint goes on', async (kind) => {
    const key = Buffer.from(await allocateIn(target, 4096, kind === 'read-only' ? 'read' : 'write'), 'hex')
    if (kind === 'wrong') key.writeUInt8(key.readUInt8(0) ^ 1, 0)
    if (kind === 'lengthened') key.writeBigUInt64LE(8192n, 16)
    if (kind === 'expired') await target.run((state) => state.region.close())
    const peer = await endpoint.connect(address)
    using source = endpoint.allocate(8192)
    source.bytes.fill(7)
    const write = peer.write(source, 0, key.toString('hex'), 0, kind === 'lengthened' ? 8192 : 4096, refusal)
    expect(await Promise.all([write, peer.notify(1)].map(codeOf))).toEqual([refusal.code, 'ERR_NATIVE_PEER_LOST'])
    expect(await codeOf(peer.notify(1))).toBe('ERR_NATIVE_PEER_LOST')
    await (await endpoint.connect(address)).close()
    expect((await targetBytes()).equals(Buffer.alloc(4096))).toBe(true)
  })

  test('a region stays where it is while it is used', async () => {
    const remote = await allocateIn(target, 4 * MIB)
    await using peer = await endpoint.connect(address)
    const source = endpoint.allocate(4 * MIB)
    randomFillSync(source.bytes)
    const written = peer.write(source, 0, remote, 0, 4 * MIB)
    source.close()
    const { port1 } = new MessageChannel()
    // Node 20 copies what cannot be transferred, and later versions throw.
    await Promise.allSettled([(async () => port1.postMessage(0, [source.bytes.buffer as ArrayBuffer]))()])
    port1.close()
    await written
    expect((await targetBytes()).equals(source.bytes)).toBe(true)
  })

  test('nothing hangs when a peer is stopped, and then killed within a transfer', async () => {
    const victim = remoteOfTest()
    const victimAddress = await openIn(victim, provider)
    const remote = await allocateIn(victim, 4 * MIB)
    using source = endpoint.allocate(4 * MIB)
    const connect = () => endpoint.connect(victimAddress)
    const [slow, aborted, killed] = await Promise.all([connect(), connect(), connect()])
    await killed.write(source, 0, remote, 0, 4 * MIB)
    victim.child.kill('SIGSTOP')
    await expect.poll(() => readFileSync(`/proc/${victim.child.pid}/stat`, 'utf8'), { interval: 5 }).toContain(') T ')
    const transfer = codeOf(killed.batch(source, remote, endless))
    expect(await codeOf(slow.batch(source, remote, endless, { timeoutMs: 20 }))).toBe('ERR_NATIVE_TIMEOUT')
    await expect(aborted.batch(source, remote, endless, { signal: AbortSignal.timeout(20) })).rejects.toMatchObject({
      name: 'TimeoutError',
    })
    await victim.stop('SIGKILL')
    expect(await transfer).toBe('ERR_NATIVE_PEER_LOST')
    expect(await codeOf(endpoint.connect(victimAddress, { timeoutMs: 50 }))).toMatch(/PEER_LOST|TIMEOUT/)
    await (await endpoint.connect(address)).close()
    await (await openRdma({ provider, host })).close()
    expect(filesOf(victim.child.pid)).toEqual([])
  })

  test('a transfer ends when its peer is killed at full speed', async () => {
    const victim = remoteOfTest()
    await using other = await openRdma({ provider, host })
    const peer = await other.connect(await openIn(victim, provider))
    const remote = await allocateIn(victim, 4 * MIB)
    const source = other.allocate(4 * MIB)
    const first = peer.write(source, 0, remote, 0, 4 * MIB)
    const transfer = codeOf(peer.batch(source, remote, endless))
    await first
    await victim.stop('SIGKILL')
    expect(await transfer).toBe('ERR_NATIVE_PEER_LOST')
  })

  test('a worker has endpoints of its own, and may be terminated within a transfer', async () => {
    const remote = await allocateIn(target, 2 * MIB)
    const code = `
      const { parentPort, workerData: { entry, options, address, remote } } = require('node:worker_threads')
      require(entry).openRdma(options).then(async (endpoint) => {
        const [peer, region] = [await endpoint.connect(address), endpoint.allocate(${MIB})]
        region.bytes.fill(9)
        for (let at = 0; ; at = ${MIB}) parentPort.postMessage(await peer.write(region, 0, remote, at, ${MIB}))
      })`
    const entry = join(import.meta.dirname, '../dist/rdma.cjs')
    const worker = new Worker(code, { eval: true, execArgv: [], workerData: { entry, options: { provider, host }, address, remote } })
    await once(worker, 'message')
    await worker.terminate()
    // The write that was cut off may leave anything in its own range.
    expect((await targetBytes()).subarray(0, MIB).equals(Buffer.alloc(MIB, 9))).toBe(true)
  })

  test('an idle endpoint does not spin', async () => {
    await using _peer = await endpoint.connect(address)
    const { user, system } = await target.run(async () => {
      const before = process.cpuUsage()
      await new Promise((resolve) => setTimeout(resolve, 200))
      return process.cpuUsage(before)
    })
    expect(user + system).toBeLessThan(50_000)
  })

  test('closing rejects what waits', async () => {
    const other = await openRdma({ provider, host })
    const remote = await allocateIn(target, MIB)
    const peer = await other.connect(address)
    const waiting = [other.receive(), peer.write(other.allocate(MIB), 0, remote, 0, MIB)].map(codeOf)
    await other[Symbol.asyncDispose]()
    expect(await Promise.all([...waiting, codeOf(other.connect(address))])).toEqual(Array(3).fill('ERR_NATIVE_CLOSED'))
  })

  test('an address of another kind is refused', async () => {
    await expect(endpoint.connect('nonsense')).rejects.toThrow(TypeError)
    expect(await codeOf(endpoint.connect(address.replace(provider, 'other')))).toBe('ERR_NATIVE_UNAVAILABLE')
    expect(await codeOf(endpoint.connect(address.slice(0, -2)))).toBe('ERR_NATIVE_UNAVAILABLE')
  })

  test('libfabric handles no signals, and exhausted memlock is named', async () => {
    const limited = remoteOfTest('ulimit -l 8192')
    const handled = (): unknown => /SigCgt.*/.exec(readFileSync(`/proc/${limited.child.pid}/status`, 'utf8'))?.[0]
    await limited.run(() => void process.on('SIGTERM', () => process.exit(42)))
    const before = handled()
    await openIn(limited, provider)
    expect(handled()).toBe(before)
    const outcomes = await limited.run((state) => {
      // Root may pin any amount.
      const isRoot = process.geteuid?.() === 0
      if (isRoot) process.seteuid?.(65_534)
      try {
        return state.endpoint.allocate(16 << 20, { pin: true }).remote
      } catch (error) {
        return String(error)
      } finally {
        if (isRoot) process.seteuid?.(0)
      }
    })
    expect(outcomes).toContain('16777216 bytes cannot be registered for RDMA: this process may pin 8388608 bytes in all (RLIMIT_MEMLOCK)')
    await allocateIn(limited, 4096)
    await limited.stop('SIGTERM')
    expect(limited.child.exitCode).toBe(42)
    expect(filesOf(limited.child.pid)).toEqual([])
  })
})

test.runIf(probe.available && hasShm)('shm refuses a peer with another version of libfabric at once', async () => {
  await using endpoint = await openRdma({ provider: 'shm' })
  await expect(endpoint.connect(endpoint.address.replace(/[^/]+$/, '0.1'))).rejects.toThrow('it has loaded libfabric 0.1')
})

test.runIf(probe.available && hasShm)('the setting chooses the provider', async () => {
  const remote = remoteOfTest('export DWCP_RDMA_PROVIDER=shm')
  expect((await remote.run((state) => state.probeRdma())).providers).toEqual([{ name: 'shm', kind: 'shared-memory' }])
  expect(await remote.run(async (state) => (await state.openRdma()).provider)).toBe('shm')
  await expect(openRdma({ provider: 'nonsense' })).rejects.toThrow('nonsense has no device')
})

test.runIf(probe.available)('without a usable library the package loads, and says why', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-fabric-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'libfabric.so.1'), '')
  const remote = remoteOfTest(`export LD_LIBRARY_PATH=${folder}`)
  const reason = expect.stringContaining('libfabric.so.1')
  expect(await remote.run((state) => state.probeRdma())).toMatchObject({ available: false, reason, providers: [] })
  await expect(remote.run((state) => state.openRdma())).rejects.toMatchObject({ code: 'ERR_NATIVE_UNAVAILABLE', message: reason })
})
