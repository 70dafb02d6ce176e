import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { createCounterDriver, createHostingMemoryDriver, eventually, type MemoryWorkload } from '@dwcp/compliance'
import { DwcpError, type HostingDriver } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import { NO_NEEDS, whyNoRoom } from '../../src/fleet/room.ts'
import { connectClient, type DwcpNode, formatAddress } from '../../src/index.ts'
import { createCluster } from '../cluster.ts'
import { acquainted, places, TestNodes } from '../fleet/nodes.ts'

const code = (name: string, text = ''): object => ({ code: name, message: expect.stringContaining(text) })
const memoryOn = (node: DwcpNode, id: string): MemoryWorkload => node.workload(id, 'memory') as unknown as MemoryWorkload
const withDriver = (options = {}): { drivers: HostingDriver[] } => ({ drivers: [createHostingMemoryDriver(options)] })

test('nothing in the folder node names a kind of workload', () => {
  const folder = join(import.meta.dirname, '../../src/node')
  const files = readdirSync(folder).filter((file) => !file.endsWith('.test.ts'))
  expect(files).toContain('runtime.ts')
  expect(files.filter((file) => /wasm|webassembly|qemu/i.test(readFileSync(join(folder, file), 'utf8')))).toEqual([])
})

test('only the folders kinds, machines and programs know a kind by its name', () => {
  const folder = join(import.meta.dirname, '../../src')
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => /(?<!\.test)\.ts$/.test(file))
  const naming = files.filter((file) => /MACHINE_KIND|PROGRAM_KIND|[!=]== '(wasm|qemu)'/.test(readFileSync(join(folder, file), 'utf8')))
  expect(naming).toContain(join('kinds', 'kind-names.ts'))
  expect(naming.filter((file) => !/^(kinds|machines|programs)[\\/]/.test(file))).toEqual([])
})

test('a driver is refused if it lacks what it declares', async () => {
  const nodes = new TestNodes()
  const driver = createHostingMemoryDriver()
  const declaring = (more: object) => nodes.start('a', { drivers: [{ ...driver, capabilities: { ...driver.capabilities, ...more } }] })
  await expect(declaring({ durable: true })).rejects.toThrow('drivers[0].durability')
  await expect(declaring({ stop: 'in-place' })).rejects.toThrow('needs the capability durable')
  await expect(declaring({ upgrade: true })).rejects.toThrow('only WebAssembly programs')
})

test('a durable workload of any driver goes on after a restart of a node without a group', async () => {
  const nodes = new TestNodes()
  const options = { drivers: [createCounterDriver()] }
  const raise = async (node: DwcpNode): Promise<string> => String(Buffer.from((await node.request('w', new Uint8Array(1))).payload))
  const first = await nodes.start('a', options)
  await expect(first.run({ kind: 'counter' }, { id: 'w' })).rejects.toThrow('only as a durable workload')
  await first.run({ kind: 'counter' }, { id: 'w', durable: true })
  expect(await raise(first)).toBe('1')
  await first.close()
  const second = await nodes.start('a', options)
  expect(await raise(second)).toBe('2')
  expect(second.workloads()).toMatchObject([{ id: 'w', kind: 'counter', state: 'running' }])
})

test('a node that announces no kinds runs only programs, and cannot keep a demand for the trusted domain', () => {
  const released = { free: { cpuMilli: 1, memoryBytes: 1 }, labels: {}, isDraining: false }
  expect(whyNoRoom(released, NO_NEEDS)).toBeUndefined()
  expect(whyNoRoom(released, { ...NO_NEEDS, kind: 'memory' })).toBe('it runs no workloads of the kind memory')
  expect(whyNoRoom(released, { ...NO_NEEDS, domain: 'trusted' })).toContain('its version')
})

test('a workload of another kind starts, moves and drains among the nodes that have its driver', async () => {
  const nodes = new TestNodes()
  const [a, b, c] = await nodes.three(withDriver(), {}, withDriver())
  expect(b.fleet.nodes().map(({ kinds }) => kinds)).toEqual([['wasm', 'memory'], ['wasm'], ['wasm', 'memory']])
  expect(await a.run({ kind: 'memory', pages: 64 }, { id: 'w' })).toMatchObject({ state: 'running', kind: 'memory' })
  expect(a.workload('w')).toBeUndefined()
  const first = memoryOn(a, 'w')
  first.step(10)

  await using client = await connectClient({ nodes: [formatAddress(a.address)], plaintext: true })
  await expect(client.request('w', new Uint8Array(1))).rejects.toMatchObject(code('ERR_CORE_UNSUPPORTED', 'takes no requests'))
  await expect(a.upgrade('w', new Uint8Array(1))).rejects.toMatchObject(code('ERR_CORE_UNSUPPORTED', 'cannot be upgraded'))
  await expect(a.run({ kind: 'memory', pages: 1 }, { id: 'd', durable: true })).rejects.toMatchObject(code('ERR_CORE_UNSUPPORTED'))
  await expect(b.run({ kind: 'memory', pages: 1 })).rejects.toMatchObject(code('ERR_CORE_UNSUPPORTED', 'only wasm'))
  await expect(a.migrate('w', 'b')).rejects.toMatchObject(code('ERR_CORE_NO_ROOM', 'b: it runs no workloads of the kind memory'))
  await expect(b.run({ kind: 'memory', pages: 0 }, { on: 'auto' })).rejects.toMatchObject(code('ERR_CORE_NO_ROOM', 'c: pages must be'))

  expect(await a.migrate('w', 'auto')).toMatchObject({ to: 'c' })
  expect([first.running, memoryOn(c, 'w').digest()]).toEqual([false, first.digest()])
  await eventually(() => expect(b.fleet.workloads()).toMatchObject([{ node: 'c', kind: 'memory', demand: { memoryBytes: 64 * 4096 } }]))
  expect(await c.drain()).toMatchObject({ moved: [{ workload: 'w', to: 'a' }], stayed: [] })

  memoryOn(a, 'w').exit({ kind: 'exited', reason: 'it has shut down' })
  await eventually(() =>
    expect(a.workloads()).toEqual([
      { id: 'w', uid: expect.any(String), status: 'ended', state: 'ended', epoch: 3, reason: 'it has shut down', cause: 'exited' },
    ]),
  )
  await a.run({ kind: 'memory', id: 'w', pages: 1 })
  memoryOn(a, 'w').exit({ kind: 'failed', error: new DwcpError('ERR_WORKLOAD_FAILED', 'it broke') })
  await eventually(() => expect(a.workloads()).toMatchObject([{ state: 'ended', reason: 'failed: it broke' }]))
})

test('an image travels as a stream, and once for any number of starts', async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a')
  const b = await nodes.start('b', { join: [a.address], ...withDriver() })
  await acquainted(a, b)
  const bytes = randomBytes(3 << 20)
  let reads = 0
  const image = {
    lengthBytes: bytes.length,
    async *stream() {
      reads++
      for (let at = 0; at < bytes.length; at += 1 << 16) yield bytes.subarray(at, at + (1 << 16))
    },
  }
  const spec = { kind: 'memory', pages: bytes.length / 4096, image }
  for (const id of ['one', 'two']) await a.run(spec, { id, on: 'b' })
  await b.run({ ...spec, image: bytes }, { id: 'local' })
  // Each start reads it for its digest, and the first one also to send it.
  expect(reads).toBe(3)
  for (const id of ['one', 'two']) expect(memoryOn(b, id).digest()).toBe(memoryOn(b, 'local').digest())

  await expect(a.run({ ...spec, image: { ...image, lengthBytes: 5 } }, { on: 'b' })).rejects.toThrow('does not have its lengthBytes')
  await expect(a.run({ ...spec, image: new Uint8Array((64 << 20) + 1) }, { on: 'b' })).rejects.toThrow('takes images of at most')
  const images = join(nodes.home, 'b', 'images')
  expect(readdirSync(images).map((file) => statSync(join(images, file)).size)).toEqual([bytes.length])
  await b.close()
  expect(readdirSync(join(nodes.home, 'b'))).not.toContain('images')
})

test('the trusted domain alone sends a kind that says so, and keeps the workloads that nobody has let out', async () => {
  const members = await createCluster(7 * 24 * 3_600_000, 'guest')
  const [inside, outside] = members.map(({ identity, trust }) => ({ tls: identity, trust, ...withDriver({ trustedOnly: true }) }))
  const nodes = new TestNodes()
  const op = await nodes.start('op', { ...inside, rights: { send: 'anyone' } })
  const guest = await nodes.start('guest', { ...outside, join: [op.address] })
  await acquainted(op, guest)
  for (const node of [op, guest]) expect(node.fleet.nodes().map(({ domain }) => domain)).toEqual(['untrusted', 'trusted'])
  const spec = { kind: 'memory', pages: 1 }
  await guest.run(spec, { id: 'theirs' })
  await expect(guest.migrate('theirs', 'op')).rejects.toThrow('only from the trusted domain')
  await guest.end('theirs')

  const notTrusted = code('ERR_CORE_NO_ROOM', 'guest: it is not in the trusted domain')
  await expect(op.run(spec, { on: 'guest', domain: 'trusted' })).rejects.toMatchObject(notTrusted)
  await expect(guest.run(spec, { domain: 'trusted' })).rejects.toMatchObject(notTrusted)
  await op.run(await loadWorkload('kv'), { id: 'secret', on: 'auto', domain: 'trusted' })
  await expect(op.migrate('secret', 'guest')).rejects.toMatchObject(notTrusted)
  await op.run(spec, { id: 'named' })
  await op.run(spec, { id: 'free', domain: 'any' })
  guest.fleet.setDraining(true)
  await op.run(spec, { id: 'placed', on: 'auto' })
  guest.fleet.setDraining(false)
  await eventually(() => expect(op.fleet.nodes().some(({ isDraining }) => isDraining)).toBe(false))

  await op.drain()
  await eventually(() => expect(places(op)).toEqual(['free on guest', 'named on op', 'placed on op', 'secret on op']))
  expect(await op.drain({ toUntrusted: true })).toMatchObject({ moved: [{}, {}], stayed: [{ workload: 'secret' }] })
})
