import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { connect, listen, openTreeDirectory, sendTree } from '../src/index.ts'
import { encodeEntry } from '../src/tree/entry.ts'
import { encodeOffer } from '../src/tree/offer.ts'
import { framed } from '../src/tree/records.ts'
import { packOf } from './packs.ts'
import { ground, listing, plant, serve } from './tree-fixture.ts'

/** Makes the session treat its path as wide-area: only there are files sent before the receiver's first answer. */
const FAR = { mode: 'internet' } as const

function plantMany(directory: string, files: number): void {
  for (let one = 0; one < files; one += 1) plant(directory, `f${one}`, { kind: 'file', bytes: randomBytes(5000), mode: 0o640 })
}

test('on a long path up to 256 KiB of small files are sent before they are requested', async () => {
  const from = ground()
  plantMany(from, 100)
  const server = await listen({ nodeId: 'b', plaintext: true })
  onTestFinished(() => server.destroy())
  const session = await connect(server.address, { nodeId: 'a', plaintext: true, ...FAR })
  const sending = sendTree(session, [`${from}/`])
  sending.catch(() => undefined)
  const { value: peer } = await server[Symbol.asyncIterator]().next()
  let aheadBytes = 0
  for await (const { name, lengthBytes = 0 } of peer.incoming) {
    expect(name).toBe(aheadBytes === 0 && name === 'tree' ? 'tree' : 'tree.ahead')
    if (name === 'tree.ahead') aheadBytes += lengthBytes
    if (aheadBytes > 240_000) break
  }
  expect(aheadBytes).toBeLessThan(270_000)
  session.destroy()
  await expect(sending).rejects.toMatchObject({ code: 'ERR_AMST_CLOSED' })
})

test('early files arrive once, and those that were already there are reported as such', async () => {
  const from = ground()
  const to = ground()
  plantMany(from, 100)
  const served = await serve(to)
  const all = { files: 100, bytes: 500_000, failed: 0 }
  expect(await sendTree(await served.call(FAR), [`${from}/`])).toMatchObject({ ...all, movedFiles: 100, movedBytes: 500_000 })
  expect(listing(to)).toEqual(listing(from))
  expect(await served.trees[0]?.report).toMatchObject({ ...all, movedFiles: 100, movedBytes: 500_000 })
  plant(from, 'f7', { kind: 'file', bytes: Buffer.from('another') })
  expect(await sendTree(await served.call(FAR), [`${from}/`])).toMatchObject({ movedFiles: 1, movedBytes: 7, failed: 0 })
  expect(await sendTree(await served.call(FAR), [`${from}/`], { comparesContents: true })).toMatchObject({ movedFiles: 0, failed: 0 })
  expect(listing(to)).toEqual(listing(from))
})

test('there and back', async () => {
  const from = ground()
  const to = ground()
  plantMany(from, 30)
  const served = await serve(from)
  await using directory = await openTreeDirectory(to)
  expect(await directory.get(await served.call(FAR), [''])).toMatchObject({ movedFiles: 30, failed: 0 })
  expect(listing(to)).toEqual(listing(from))
})

test('empty files count too, and early packs that are not needed end with the report', async () => {
  const from = ground()
  const to = ground()
  for (let one = 0; one < 2000; one += 1) plant(from, `f${one}`, { kind: 'file', bytes: Buffer.alloc(0) })
  const served = await serve(to)
  expect(await sendTree(await served.call(FAR), [`${from}/`])).toMatchObject({ movedFiles: 2000 })
  const session = await served.call(FAR)
  session.setRate(50_000)
  expect(await sendTree(session, [`${from}/`])).toMatchObject({ movedFiles: 0 })
  expect(session.stats().objectsOpen).toBe(0)
})

const isRoot = process.geteuid?.() === 0
test.skipIf(!isRoot && process.env['CI'] !== 'true')(
  'ahead of its entry, a file that the disk has no space for ends the tree',
  async () => {
    const to = ground()
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', to])
    onTestFinished(() => void execFileSync('umount', ['-l', to]))
    const session = await (await serve(to)).call()
    const entry = { name: Buffer.from('a'), mode: 0o644, mtimeNs: 0n, sizeBytes: 100_000, isLinked: false }
    const list = async function* (): AsyncGenerator<Uint8Array> {
      await session.send(packOf({ entry: 0, bytes: Buffer.alloc(entry.sizeBytes) }), { name: 'tree.ahead' })
      yield framed(encodeEntry({ kind: 'file', ...entry }))
    }
    const metadata = encodeOffer({ comparesContents: false, directory: Buffer.alloc(0) })
    const offering = session.send({ stream: list() }, { name: 'tree', metadata })
    await expect(offering).rejects.toMatchObject({ details: { peerCode: 'ERR_AMST_SINK' } })
  },
)

test('a receiver that refuses early files gets them after it has requested them', async () => {
  const from = ground()
  const to = ground()
  plantMany(from, 100)
  const served = await serve(to, {}, (session) =>
    session.receiveObject('tree.ahead', async () => {
      throw new Error('the object belongs to no tree')
    }),
  )
  expect(await sendTree(await served.call(FAR), [`${from}/`])).toMatchObject({ movedFiles: 100, failed: 0 })
  expect(listing(to)).toEqual(listing(from))
})

test.each([
  ['for nothing that is listed is passed over', { entry: 9, bytes: 4 }, undefined],
  ['of another length than listed ends the tree', { entry: 0, bytes: 5 }, 'ERR_AMST_PROTOCOL'],
])('what comes ahead %s', async (_, { entry, bytes }, peerCode) => {
  const to = ground()
  const session = await (await serve(to)).call()
  const list = async function* (): AsyncGenerator<Uint8Array> {
    await session.send(packOf({ entry, bytes: Buffer.alloc(bytes) }), { name: 'tree.ahead' })
    await expect(session.send(Buffer.alloc(2 ** 20), { name: 'tree.ahead' })).rejects.toMatchObject({
      details: { peerCode: 'ERR_AMST_LIMIT' },
    })
    yield framed(encodeEntry({ kind: 'file', name: Buffer.from('a'), mode: 0o644, mtimeNs: 0n, sizeBytes: 4, isLinked: false }))
    await session.send(packOf({ entry: 0, bytes: Buffer.from('four') }), { name: 'tree.ahead' })
  }
  const metadata = encodeOffer({ comparesContents: false, directory: Buffer.alloc(0) })
  const offering = session.send({ stream: list() }, { name: 'tree', metadata })
  if (peerCode === undefined) await offering
  else await expect(offering).rejects.toMatchObject({ details: { peerCode } })
  expect(readdirSync(to).sort()).toEqual(peerCode === undefined ? ['.dwcp', 'a'] : ['.dwcp'])
})
