// A move to a replica refers to the disks for the pages that lie there. The guest's memory holds a part of each, as a page cache would.

import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { open, readFile, rm, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { basename, dirname, join } from 'node:path'
import type { HostingTarget, StateChunk } from '@dwcp/interface'
import { describe, expect, test } from 'vitest'
import type { NodeOptions } from '../../src/index.ts'
import { createAcquaintedCluster } from '../cluster.ts'
import { hasPipes } from '../lane-proxy.ts'
import { answer, openTrio, SOON, whole } from './kept-sites.ts'
import { host, moveChecked, type Site } from './tiny-machines.ts'

const MIB = 2 ** 20
const images = [randomBytes(6 * MIB), randomBytes(6 * MIB)] as const
/** The memory has 4 MiB of each image from here on. What follows is on no disk, and keeps the cache out of the end of the first round. */
const CACHE_AT = 6 * MIB
const CACHE_BYTES = 8 * MIB
const loaded = Buffer.concat([...images.map((image) => image.subarray(MIB, 5 * MIB)), randomBytes(2 * MIB)])
const definition = {
  disks: images.map((_, index) => ({ size: '1GiB', from: `image-${index}.raw` })),
  args: [
    '-device',
    `loader,file=cache.raw,addr=${CACHE_AT},force-raw=on`,
    '-qtest',
    'unix:qtest.sock,server=on,wait=off',
    '-qtest-log',
    'none',
  ],
}

async function openKept(optionsOf: (id: string) => Partial<NodeOptions> = () => ({}), args: readonly string[] = []) {
  const trio = await openTrio({ ...definition, args: [...definition.args, ...args] }, (id) => ({ mode: 'datacenter', ...optionsOf(id) }))
  const [a] = trio.sites
  for (const { definitions } of trio.sites) await writeFile(join(definitions, 'cache.raw'), loaded)
  for (const [index, image] of images.entries()) await writeFile(join(a.definitions, `image-${index}.raw`), image)
  await a.node.run({ machine: 'vm' }, { durable: { takeOverMs: 60_000 } })
  return { ...trio, a, replica: trio.named((await whole(a))[0]) }
}

const wordOf = (chunk: StateChunk): string | undefined =>
  chunk.kind === 'opaque' ? Buffer.from(chunk.bytes.subarray(0, 8)).toString().split(' ')[0] : undefined

/** Does something just before the target takes the note with each of these words. */
const before =
  (acts: Readonly<Record<string, () => unknown>>) =>
  (target: HostingTarget): Partial<HostingTarget> => {
    async function* acting(chunks: AsyncIterable<StateChunk>): AsyncGenerator<StateChunk> {
      for await (const chunk of chunks) {
        await acts[wordOf(chunk) ?? '']?.()
        yield chunk
      }
    }
    return { import: (chunks) => target.import(acting(chunks)) }
  }

/** Returns a function that flips a bit of the replica's second disk in each of 256 pages of the cache. Its second call mends them. */
async function rotOf(replica: Site): Promise<() => Promise<void>> {
  const path = join(`${replica.directory}.kept`, 'disk-1.qcow2')
  const bytes = await readFile(path)
  const places = Array.from({ length: 256 }, (_, page) => bytes.indexOf(images[1].subarray(MIB + page * 4096).subarray(0, 64)) + 16 * page)
  return async () => {
    await using file = await open(path, 'r+')
    for (const at of places) await file.write(bytes.fill(bytes.readUInt8(at) ^ 1, at, at + 1), at, 1, at)
  }
}

async function fillMemory(site: Site, address: number, lengthBytes: number, byte: number): Promise<void> {
  const socket = connect(join(site.definitions, 'qtest.sock'))
  socket.write(`memset ${address} ${lengthBytes} ${byte}\n`)
  for await (const _ of socket) break
}

describe.runIf(host.problem === undefined && hasPipes)('a move to a replica', { timeout: 180_000 }, () => {
  test('refers to both disks and searches for nothing, there and back, beside another move through TLS', async () => {
    const members = await createAcquaintedCluster('a', 'b', 'c')
    const tls = (id: string): Partial<NodeOptions> => {
      const { identity, trust } = members.find((member) => member.identity.nodeId === id) as (typeof members)[number]
      return { plaintext: undefined as never, tls: identity, trust }
    }
    const pairs = await Promise.all([openKept(), openKept(tls)])
    const move = async (from: Site, to: Site): Promise<void> => {
      const words: string[] = []
      const noting = Object.fromEntries(['hints', 'refer', 'missed'].map((word) => [word, () => words.push(word)]))
      const pid = await from.pid()
      const report = await moveChecked(from, to, {}, before(noting))
      expect(words).toEqual(['refer', 'missed'])
      expect(report.reusedBytes).toMatchObject({ memoryFromDisks: CACHE_BYTES, memoryFromBaseline: 0 })
      expect(report.wireBytes).toBeLessThan(CACHE_BYTES)
      expect(report.rawBytes).toBeLessThan(CACHE_BYTES)
      await whole(to)
      // The former QEMU ends when its baseline is made, or when none is.
      await expect.poll(() => existsSync(`/proc/${pid}/fd/3`), SOON).toBe(false)
      expect(existsSync(join(dirname(from.directory), '.stock', `${basename(from.directory)}.memory`))).toBe(false)
    }
    // A guest that runs would add its own pages to each round.
    await Promise.all(pairs.map(({ a }) => a.monitor('stop')))
    await Promise.all(pairs.map(({ a, replica }) => move(a, replica)))
    await Promise.all(pairs.map(({ a, replica }) => move(replica, a)))
  })

  test("refers to the part of a disk whose hints are lost, also if the target's memory is a file", async () => {
    const { a, replica } = await openKept(undefined, ['-mem-path', '.'])
    const hints = join(dirname(a.directory), '.stock', `${basename(a.directory)}.disk-1.hints`)
    await expect.poll(() => existsSync(hints), SOON).toBe(true)
    await rm(hints)
    expect((await moveChecked(a, replica)).reusedBytes?.memoryFromDisks).toBe(CACHE_BYTES)
    await replica.expectRunning()
  })

  test('sends the pages whose blocks have rotted on the replica', async () => {
    const { a, replica } = await openKept(() => ({ verifyBytesPerSecond: 0 }))
    const flip = await rotOf(replica)
    const report = await moveChecked(a, replica, {}, before({ refer: flip, missed: flip }))
    expect(report.reusedBytes?.memoryFromDisks).toBe(CACHE_BYTES - MIB)
    expect(report.lanes).toBeGreaterThan(0)
    await replica.expectRunning()
  })

  test('sends the pages whose blocks the guest writes or trims meanwhile, as they are by then', async () => {
    const { a, replica } = await openKept()
    const refer = async (): Promise<void> => {
      await a.onDisk('write -P 1 1M 2M')
      await a.onDisk('discard 1M 1M', 1)
      await a.onDisk('flush')
      await answer(a)
    }
    // Missed pages are cleared and changed before they are sent again, and others afterwards.
    const missed = async (): Promise<void> => {
      await fillMemory(a, CACHE_AT, MIB / 2, 0)
      await fillMemory(a, CACHE_AT + MIB / 2, MIB / 2, 5)
    }
    let clearing: Promise<void> | undefined
    const report = await moveChecked(a, replica, {}, (target) => ({
      ...before({ refer, missed })(target),
      sync: async () => void (await Promise.all([target.sync?.(), (clearing ??= fillMemory(a, CACHE_AT + MIB, MIB, 0))])),
    }))
    expect(report.reusedBytes?.memoryFromDisks).toSatisfy((bytes) => bytes >= CACHE_BYTES - 3 * MIB && bytes <= CACHE_BYTES - 2 * MIB)
    expect((await replica.memory()).subarray(CACHE_AT + MIB, CACHE_AT + 2 * MIB).some(Boolean)).toBe(false)
    await replica.expectRunning()
  })

  test('is refused, and the guest runs on, if its source does not send a page that was missed', async () => {
    const { a, replica } = await openKept(() => ({ verifyBytesPerSecond: 0 }))
    const flip = await rotOf(replica)
    // The source hears that nothing was missed.
    async function* denying(replies: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
      let count = 0
      for await (const _ of replies) if (count++ === 0) yield Uint8Array.of(0, 0)
    }
    replica.hooks.wrap = (target) => ({
      ...before({ refer: flip, missed: flip })(target),
      replies: denying(target.replies as AsyncIterable<Uint8Array>),
    })
    await expect(a.node.migrate('vm', replica.node.id, { downtimeMs: 10_000 })).rejects.toThrow('has not sent 256 pages')
    await a.expectRunning()
    await expect.poll(() => existsSync(replica.directory), SOON).toBe(false)
    expect((await moveChecked(a, replica)).reusedBytes?.memoryFromDisks).toBe(CACHE_BYTES)
  })

  test('arrives right through the session after a flip in a reference', async () => {
    const { a, replica, tamper } = await openKept()
    let flips = 0
    tamper((piece) => {
      // The first reference follows the last outcome of a frame's list.
      const at = piece.lastIndexOf(Buffer.alloc(32, 5)) + 32 + 10
      if (at > 32 + 10 && at < piece.length && flips++ === 0) piece.writeUInt8(piece.readUInt8(at) ^ 1, at)
    })
    const report = await moveChecked(a, replica)
    expect(report).toMatchObject({ reusedBytes: { memoryFromDisks: CACHE_BYTES } })
    expect(report.lanes).toBeUndefined()
    await replica.expectRunning()
  })
})
