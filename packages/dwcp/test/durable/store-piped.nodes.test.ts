import { randomBytes } from 'node:crypto'
import { readdir, readFile, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { setFlagsFromString } from 'node:v8'
import { pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import { kv } from '@dwcp/wasm'
import { inspectCheckpoint } from '@dwcp/wasm/internal/durable'
import { afterAll, describe, expect, test, vi } from 'vitest'
import { pipes } from '../counted-pipes.ts'
import { newDirectory, openStore, run, started } from './store-lab.ts'

// Test files share their modules, and these must see the counted pipes.
vi.hoisted(() => vi.resetModules())
afterAll(() => void vi.resetModules())
vi.mock('@dwcp/native-rdma/internal/pipe', async (original) => (await import('../counted-pipes.ts')).counted(await original()))

// These workers end soon after they were filled. Node 20 then aborts now and then, if another thread still optimises their code.
setFlagsFromString('--no-concurrent-recompilation')
afterAll(() => setFlagsFromString('--concurrent-recompilation'))

const VALUES = Array.from({ length: 12 }, () => randomBytes(900_000))
const VALUE_BYTES = VALUES.length * 900_000
const unread = { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(new Error('the stream was read')) }) }

/** Writes a checkpoint whose image has older copies of some pages. */
async function backUp(): Promise<string> {
  await using store = await openStore()
  const workload = await run(store)
  for (const [index, value] of VALUES.entries()) {
    await workload.request({ client: 'c', sequence: index + 1, payload: kv.put(`${index}`, value) })
    if (index === 10) await workload.checkpoint()
  }
  const path = join(newDirectory(), 'checkpoint')
  await workload.copy((bytes) => writeFile(path, bytes))
  return path
}

async function flipByte(path: string, of: Buffer): Promise<void> {
  const bytes = await readFile(path)
  const at = bytes.indexOf(of.subarray(450_000, 450_016))
  await writeFile(path, bytes.fill(bytes.readUInt8(at) ^ 1, at, at + 1))
}

describe.skipIf(pipeBackend().kind !== 'native')('a large checkpoint', { timeout: 60_000 }, () => {
  test('goes through pipes from its file to the image, and from there to the memory', async () => {
    const path = await backUp()
    await using store = await openStore()
    const workload = await started(store.restore(unread, { id: 'w', epoch: 1, path }))
    expect(pipes.copiedBytes).toBeGreaterThan(2 * VALUE_BYTES)
    for (const [index, value] of VALUES.entries()) {
      const answer = await workload.request({ client: 'd', sequence: index + 1, payload: kv.get(`${index}`) })
      expect(value.equals(kv.decode(answer).value)).toBe(true)
    }
  })

  test('fills a memory in one copy, since the system gives huge pages only to a long one', async () => {
    await using store = await openStore()
    await (await store.restore(unread, { id: 'w', epoch: 1, path: await backUp() })).close()
    Object.assign(pipes, { copiedBytes: 0, copies: 0 })
    await store.recover('w', 2)
    expect(pipes.copiedBytes).toBeGreaterThan(VALUE_BYTES)
    expect(pipes.copies).toBe(1)
  })

  test('is written to a file by a pipe, with the bytes of its stream', async () => {
    await using store = await openStore()
    const workload = await started(store.restore(unread, { id: 'w', epoch: 1, path: await backUp() }))
    const streamed = join(newDirectory(), 'streamed')
    const piped = join(newDirectory(), 'piped')
    await writeFile(piped, '')
    // The first of these brings the pages of the snapshot into the image.
    for (const _ of [1, 2]) await workload.copy((bytes) => writeFile(streamed, bytes))
    pipes.copiedBytes = 0
    let lengthBytes = 0
    await workload.copy(async ({ writeTo }) => {
      for await (const finalBytes of writeTo?.(piped) ?? []) lengthBytes = finalBytes
    })
    expect(pipes.copiedBytes).toBeGreaterThan(VALUE_BYTES)
    const expected = await readFile(streamed)
    const found = await readFile(piped)
    // The state at the end has the time.
    let stateAt = 0
    for (let at = 0; at < expected.length; at += 4 + expected.readUInt32BE(at)) stateAt = at
    expect([lengthBytes, expected.compare(found, 0, stateAt, 0, stateAt)]).toEqual([found.length, 0])
    await inspectCheckpoint(Readable.from([found]))
  })

  test('replaces the state of a running program in one pass through pipes, unless a page of its file has changed', async () => {
    const filePath = await backUp()
    await using store = await openStore()
    const workload = await run(store)
    const revert = () => workload.revert(() => ({ ...unread, filePath }), { isFromBackup: true })
    await inspectCheckpoint({ ...unread, filePath })
    const onePassBytes = pipes.copiedBytes
    expect(onePassBytes).toBeGreaterThan(VALUE_BYTES)
    await revert()
    expect(pipes.copiedBytes).toBe(2 * onePassBytes)
    await flipByte(filePath, VALUES[3] as Buffer)
    await expect(revert()).rejects.toThrow('the memory does not have the digest')
    for (const [index, value] of VALUES.entries()) {
      const answer = await workload.request({ client: 'd', sequence: index + 1, payload: kv.get(`${index}`) })
      expect(value.equals(kv.decode(answer).value)).toBe(true)
    }
  })

  test('is refused if a page of its file has changed, or the file is cut short', async () => {
    const path = await backUp()
    await using store = await openStore()
    const restore = () => store.restore(unread, { id: 'w', epoch: 1, path })
    await flipByte(path, VALUES[3] as Buffer)
    await expect(restore()).rejects.toThrow('the memory does not have the digest')
    await truncate(path, VALUE_BYTES)
    await expect(restore()).rejects.toMatchObject({ code: 'ERR_MIGRATION_STATE_INVALID' })
    expect(store.list()).toEqual([])
  })

  test.each(['changed', 'cut short'])('is not loaded from an image that was %s', async (harm) => {
    const path = await backUp()
    const directory = newDirectory()
    await using store = await openStore(directory)
    await (await store.restore(unread, { id: 'w', epoch: 1, path })).close()
    const image = join(directory, (await readdir(directory)).find((name) => name.endsWith('.image')) ?? '')
    await (harm === 'changed' ? flipByte(image, VALUES[3] as Buffer) : truncate(image, 1 << 20))
    await expect(store.recover('w', 2)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_DAMAGED' })
  })
})
