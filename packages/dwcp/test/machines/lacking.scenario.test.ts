// A move sends only what its target lacks. The guest's memory holds a part of its disk, as a page cache would.

import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { open, readdir, stat, truncate, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { basename, dirname, join } from 'node:path'
import type { HostingTarget, StateChunk } from '@dwcp/interface'
import { describe, expect, test } from 'vitest'
import type { NodeOptions } from '../../src/index.ts'
import { answer, durableOn, expectSameDisks, killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { host, moveChecked, openSite, qemuImg, type Site } from './tiny-machines.ts'

const MIB = 2 ** 20
const image = randomBytes(24 * MIB)
const CACHE = { offsetBytes: 8 * MIB, lengthBytes: 8 * MIB }
/** References end with the first round, when the last pages of the cache may still be in QEMU's socket. */
const REFERRED_BYTES = CACHE.lengthBytes - 2 * MIB
const definition = {
  disks: [{ size: '64MiB', from: 'image.raw' }],
  args: ['-device', `loader,file=cache.raw,addr=${6 * MIB},force-raw=on`],
}
const WAYS: readonly { way: string; node: Partial<NodeOptions> }[] = [
  { way: 'a pipe', node: { mode: 'datacenter' } },
  { way: 'the encoder', node: { mode: 'internet' } },
]

async function provide({ definitions }: Site, hasImage = true): Promise<void> {
  if (hasImage) await writeFile(join(definitions, 'image.raw'), image)
  await writeFile(join(definitions, 'cache.raw'), image.subarray(CACHE.offsetBytes, CACHE.offsetBytes + CACHE.lengthBytes))
}

async function openPair(node: Partial<NodeOptions>, keys: Record<string, unknown> = {}): Promise<[Site, Site]> {
  const site = (id: string) => openSite(id, { definition: { ...definition, ...keys }, node })
  const [a, b] = await Promise.all([site('a'), site('b')])
  await Promise.all([provide(a), provide(b)])
  return [a, b]
}

/** Does something to the target just before it takes the note that begins with this word. */
const before =
  (word: string, act: () => Promise<unknown>) =>
  (target: HostingTarget): Partial<HostingTarget> => ({
    import: (chunks) => target.import(acting(chunks, word, act)),
  })

async function* acting(chunks: AsyncIterable<StateChunk>, word: string, act: () => Promise<unknown>): AsyncGenerator<StateChunk> {
  for await (const chunk of chunks) {
    if (chunk.kind === 'opaque' && Buffer.from(chunk.bytes.subarray(0, word.length + 1)).toString() === `${word} `) await act()
    yield chunk
  }
}

const stockOf = ({ directory }: Site): string => join(dirname(directory), '.stock')
const baselineOf = async (site: Site): Promise<string | undefined> =>
  (await readdir(stockOf(site)).catch(() => [])).filter((name) => name.endsWith('.memory')).map((name) => join(stockOf(site), name))[0]

async function roomOf(path: string): Promise<number> {
  await using file = await open(path)
  return (await file.stat()).blocks * 512
}

async function overwrite(path: string, offsetBytes: number, bytes: Uint8Array): Promise<void> {
  await using file = await open(path, 'r+')
  await file.write(bytes, 0, bytes.length, offsetBytes)
}

describe.skipIf(host.problem !== undefined).each(WAYS)('a move through $way', { timeout: 90_000 }, ({ node, way }) => {
  test('takes the disk from its image, and the page cache from the disk', async () => {
    const [a, b] = await openPair(node)
    await a.run()
    await a.onDisk('write -P 7 2M 1M')
    await a.onDisk('discard 4M 2M')
    // On a busy host, the first round would carry what the guest rewrites several times.
    await a.monitor('stop')
    const report = await moveChecked(a, b)
    expect(report.lanes !== undefined).toBe(way === 'a pipe')
    expect(report.reusedBytes).toMatchObject({ disksFromImage: 21 * MIB, memoryFromDisks: CACHE.lengthBytes, disksFromOldCopy: 0 })
    expect(report.rounds[0]?.rawBytes).toBeLessThan(7 * MIB)
    expect(await roomOf(b.disk)).toBeLessThan(23 * MIB)
    await b.monitor('cont')
    await b.expectRunning()
  })

  test("places pages through QEMU's stream if the memory is a file", async () => {
    const [a, b] = await openPair(node, { args: [...definition.args, '-mem-path', '.'] })
    await a.run()
    expect((await moveChecked(a, b)).reusedBytes?.memoryFromDisks).toBe(CACHE.lengthBytes)
  })

  test('sends what the image of the target has otherwise, and finds the page cache in a base', async () => {
    const [a, b] = await openPair(node, {
      disks: [
        { size: '64MiB', from: 'other.qcow2' },
        { size: '64MiB', base: 'image.raw' },
      ],
    })
    const other = randomBytes(8 * MIB)
    for (const [site, bytes] of [
      [a, other],
      [b, Buffer.concat([other.subarray(0, 3 * MIB), randomBytes(2 * MIB)])],
    ] as const) {
      await writeFile(join(site.definitions, 'other.raw'), bytes)
      await qemuImg('convert', '-c', '-O', 'qcow2', join(site.definitions, 'other.raw'), join(site.definitions, 'other.qcow2'))
    }
    await a.run()
    expect((await moveChecked(a, b)).reusedBytes).toMatchObject({ disksFromImage: 3 * MIB, memoryFromDisks: CACHE.lengthBytes })
  })

  test('sends the pages whose blocks have changed, were trimmed or have rotted, and keeps those that change once they are placed', async () => {
    const [a, b] = await openPair(node)
    await a.run()
    await a.onDisk('write -P 1 8M 1M')
    await a.onDisk('discard 9M 1M')
    const change = () => Promise.all([a.onDisk('write -P 2 10M 1M'), a.onDisk('discard 11M 1M')])
    const first = await moveChecked(a, b, {}, before('placed', change))
    expect(first.reusedBytes?.memoryFromDisks).toBe(6 * MIB)

    await expect.poll(() => baselineOf(a), SOON).toBeDefined()
    const baseline = (await baselineOf(a)) as string
    const damage = async () => {
      await overwrite(baseline, 6 * MIB, randomBytes(MIB))
      await truncate(baseline, 13 * MIB)
    }
    const back = await moveChecked(b, a, {}, before('place', damage))
    expect(back.reusedBytes?.memoryFromBaseline).toBeGreaterThanOrEqual(6 * MIB)
    expect(back.reusedBytes?.memoryFromBaseline).toBeLessThan(7 * MIB)
    await expect.poll(() => baselineOf(a), SOON).toBeUndefined()
  })

  test('finds the page cache in the part of a disk whose hints are lost', async () => {
    const [a, b] = await openPair(node)
    await a.run()
    const cut = async () => {
      const path = join(stockOf(b), `${basename(b.directory)}.disk-0.hints`)
      await expect.poll(async () => (await stat(path)).size, SOON).toBe((image.length / 4096) * 6)
      await truncate(path, ((10 * MIB) / 4096) * 6)
    }
    expect((await moveChecked(a, b, {}, before('place', cut))).reusedBytes?.memoryFromDisks).toBe(CACHE.lengthBytes)
  })

  test('clears a page that the target has placed, and that the guest has cleared since', async () => {
    const [a, b] = await openPair(node, {
      args: [...definition.args, '-qtest', 'unix:qtest.sock,server=on,wait=off', '-qtest-log', 'none'],
    })
    await a.run()
    const clear = async () => {
      const socket = connect(join(a.definitions, 'qtest.sock'))
      socket.write(`memset ${7 * MIB} ${MIB} 0\nmemset ${8 * MIB} ${MIB} 5\n`)
      let answers = ''
      for await (const bytes of socket) if ((answers += bytes) === 'OK\nOK\n') break
    }
    const report = await moveChecked(a, b, {}, before('place', clear))
    expect((await b.memory()).subarray(7 * MIB, 8 * MIB).equals(Buffer.alloc(MIB))).toBe(true)
    // The source may have read these pages before they changed.
    expect(report.reusedBytes?.memoryFromDisks).toBeGreaterThanOrEqual(6 * MIB)
  })

  test('begins from an old copy whose state is not known', async () => {
    const [a, b] = await openPair(node)
    await a.run()
    await a.onDisk('write -P 3 30M 4M')
    await moveChecked(a, b)
    await b.node.end('vm')
    await b.run()
    await b.onDisk('write -P 4 31M 1M')
    expect((await moveChecked(b, a)).reusedBytes).toMatchObject({ disksFromOldCopy: 27 * MIB, disksFromImage: 0 })
    expect(existsSync(`${a.directory}.arriving`)).toBe(false)
  })

  test('neither reads nor stores what the guest has trimmed', async () => {
    const [a, b] = await openPair(node, { disks: [{ size: '512GiB', from: 'image.raw' }] })
    await a.run()
    await moveChecked(a, b)
    await b.onDisk('discard 16M 1008M')
    for (const gib of [1, 100, 511]) await b.onDisk(`discard ${gib}G 1G`)
    const back = await moveChecked(b, a)
    expect(back.rawBytes).toBeLessThan(32 * MIB)
    expect(await roomOf(a.disk)).toBeLessThan(17 * MIB)
  })
})

describe.skipIf(host.problem !== undefined)('the space for baselines', { timeout: 90_000 }, () => {
  test('bounds a baseline, of which the way back then uses a part', async () => {
    const [a, b] = await openPair({ mode: 'datacenter', baselineStoreBytes: 8 * MIB }, { disks: [] })
    await a.run()
    await moveChecked(a, b)
    await expect.poll(async () => roomOf((await baselineOf(a)) ?? a.definitions), SOON).toBeGreaterThan(7 * MIB)
    expect(await roomOf((await baselineOf(a)) as string)).toBeLessThan(9 * MIB)
    const { reusedBytes } = await moveChecked(b, a)
    expect(reusedBytes?.memoryFromBaseline).toBeGreaterThan(3 * MIB)
    expect(reusedBytes?.memoryFromBaseline).toBeLessThanOrEqual(8 * MIB)
  })
})

describe.skipIf(host.problem !== undefined)('a durable machine', { timeout: 90_000 }, () => {
  async function openKept({ hasImages = false, takeOverMs = 30_000, keys = {}, node = {} } = {}) {
    const trio = await openTrio({ ...definition, ...keys }, node)
    const [a] = trio.sites
    await Promise.all(trio.sites.map((site) => provide(site, hasImages || site === a)))
    await a.node.run({ machine: 'vm' }, { durable: { takeOverMs } })
    return { ...trio, a, replica: trio.named((await whole(a))[0]) }
  }

  test('moves to its replica without its disks, and back, while it writes', async () => {
    const { a, passedBytes, replica } = await openKept()
    const { ino } = await stat(join(`${replica.directory}.kept`, 'disk-0.qcow2'))
    for (const [turn, [from, to]] of (
      [
        [a, replica],
        [replica, a],
        [a, replica],
      ] as const
    ).entries()) {
      let writes = 0
      let isMoving = true
      const writing = (async () => {
        while (isMoving && (await from.status().catch(() => '')) === 'running')
          await from.onDisk(`write -P ${++writes % 250} ${40 + turn}M 4k`).catch(() => 0)
      })()
      const bytes = passedBytes()
      const report = await from.node.migrate('vm', to.node.id, { downtimeMs: 10_000 }).finally(() => (isMoving = false))
      await writing
      expect(await whole(to)).toEqual([from.node.id])
      expect(report.reusedBytes?.disksFromReplica).toBeGreaterThanOrEqual(image.length)
      const { memoryFromBaseline = 0, memoryFromDisks = 0 } = report.reusedBytes ?? {}
      expect(memoryFromBaseline + memoryFromDisks).toBeGreaterThanOrEqual(REFERRED_BYTES)
      // The former owner gets no copy.
      expect(passedBytes() - bytes - report.wireBytes).toBeLessThan(image.length / 2)
      await to.onDisk('write -P 9 50M 64k')
      await to.onDisk('flush')
      await answer(to)
      await expect.poll(() => expectSameDisks(to, `${from.directory}.kept`).then(() => true), SOON).toBe(true)
      expect(existsSync(`${to.directory}.kept`)).toBe(false)
    }
    expect((await stat(replica.disk)).ino).toBe(ino)
  })

  test('has its replica search for the page cache on a link without a pipe', async () => {
    const { a, replica } = await openKept({ node: { mode: 'internet' } })
    const report = await moveChecked(a, replica)
    expect([report.lanes, report.reusedBytes?.memoryFromDisks]).toEqual([undefined, CACHE.lengthBytes])
  })

  test('moves to its replica while it is paused, and gets a replica there', async () => {
    const { a, replica } = await openKept()
    await a.monitor('stop')
    const report = await a.node.operations.call('fleet-migrate', { workload: 'vm', to: replica.node.id })
    expect(report).toMatchObject({ reusedBytes: { disksFromReplica: expect.toSatisfy((bytes) => bytes > 0) } })
    expect(await whole(replica)).toEqual(['a'])
    expect(await replica.status()).toBe('paused')
  })

  test('keeps its replica through a move that is cancelled, which can then take over', async () => {
    const { a, replica } = await openKept({ takeOverMs: 3_000 })
    const cancel = new AbortController()
    const onProgress = ({ phase }: { phase: string }) => phase === 'stopped' && cancel.abort()
    await expect(a.node.migrate('vm', replica.node.id, { downtimeMs: 10_000, signal: cancel.signal, onProgress })).rejects.toThrow(
      /aborted/,
    )
    await expect.poll(() => existsSync(replica.directory), SOON).toBe(false)
    expect(durableOn(a)?.keepers).toEqual(['a', replica.node.id])
    await a.onDisk('write -P 5 33M 1M')
    await a.onDisk('flush')
    await answer(a)
    await killHost(a)
    await whole(replica)
    await replica.expectRunning()
    await expectSameDisks(replica, a.directory)
  })

  test('stays if the files of its replica are cut during the move', async () => {
    const { a, replica } = await openKept()
    let cutting: Promise<void> | undefined
    const onProgress = ({ phase }: { phase: string }) => void (phase === 'copying' && (cutting ??= truncate(replica.disk, 4 * MIB)))
    await expect(a.node.migrate('vm', replica.node.id, { downtimeMs: 10_000, onProgress })).rejects.toThrow(
      /replica of vm|its link has ended/,
    )
    await a.expectRunning()
    await whole(a)
  })

  test('takes its disks along to a replica whose files were cut before', async () => {
    const { a, replica } = await openKept()
    await truncate(join(`${replica.directory}.kept`, 'disk-0.qcow2'), 4 * MIB)
    const { reusedBytes } = await a.node.migrate('vm', replica.node.id, { downtimeMs: 10_000 })
    expect(reusedBytes?.disksFromReplica).toBe(0)
    await whole(replica)
    await qemuImg('compare', '-U', replica.disk, join(a.definitions, 'image.raw'))
  })

  test('gives back what its guest trims on all copies, but no sector that was not trimmed or was written again', async () => {
    const { a, replica } = await openKept()
    const kept = join(`${replica.directory}.kept`, 'disk-0.qcow2')
    const expected = Buffer.concat([image, Buffer.alloc(40 * MIB)])
    // All but one sector of each of two blocks.
    for (const at of [MIB, MIB + 65536]) await a.onDisk(`discard ${at + 512} ${65536 - 512}`)
    await a.onDisk('discard 4M 20M')
    await a.onDisk('write -P 7 10M 4k')
    expected
      .fill(0, 4 * MIB, 10 * MIB)
      .fill(7, 10 * MIB, 10 * MIB + 4096)
      .fill(0, 10 * MIB + 65536)
    for (const path of [a.disk, kept]) await expect.poll(() => roomOf(path), SOON).toBeLessThan(6 * MIB)
    await a.expectRunning()
    await a.onDisk('flush')
    await writeFile(join(a.definitions, 'expected.raw'), expected)
    expect(await qemuImg('compare', '-U', a.disk, join(a.definitions, 'expected.raw'))).toContain('identical')
    await a.restart()
    await whole(a)
    await a.node.migrate('vm', replica.node.id, { downtimeMs: 10_000 })
    await whole(replica)
    expect(await qemuImg('compare', '-U', replica.disk, join(a.definitions, 'expected.raw'))).toContain('identical')
    // A trim is not seen while the new owner still puts its filters in place.
    await expect.poll(async () => JSON.stringify(await replica.monitor('query-named-block-nodes')), SOON).toContain('dwcp-trims-')
    await replica.onDisk('discard 0 4M')
    await expect.poll(() => roomOf(replica.disk), SOON).toBeLessThan(2 * MIB)
  })

  test('gives a new replica only what its image lacks, and is sent to a replica by `auto`', async () => {
    const { a, passedBytes, replica } = await openKept({ hasImages: true })
    // Nodes that meet measure their link with some MiB.
    expect(passedBytes()).toBeLessThan(image.length)
    await expectSameDisks(a, `${replica.directory}.kept`)
    const report = await a.node.operations.call('migrate', { workload: 'vm', to: 'auto', downtimeMs: 10_000 })
    expect(report).toMatchObject({
      to: replica.node.id,
      reusedBytes: { memoryFromDisks: expect.toSatisfy((bytes) => bytes >= REFERRED_BYTES) },
    })
  })
})
