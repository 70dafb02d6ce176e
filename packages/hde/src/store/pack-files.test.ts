import { randomFillSync } from 'node:crypto'
import { expect, test, vi } from 'vitest'
import { MemoryFiles } from '../../test/mutations/memory-files.ts'
import { openStoreOn } from './disk-store.ts'

const PAGE_BYTES = 4096

test('pages that repeat, and that lie in two packs by turns, take one read of each pack', async () => {
  const files = new MemoryFiles()
  await using store = await openStoreOn(files, '/store', {})
  const memory = Buffer.alloc(256 * PAGE_BYTES)
  const putWithNewPages = (first: number) => {
    for (let page = first; page < 256; page += 4) randomFillSync(memory, page * PAGE_BYTES, PAGE_BYTES)
    return store.put(memory, { chunks: 'pages' })
  }
  await putWithNewPages(0)
  await using base = await store.base((await putWithNewPages(1)).digest)
  const open = vi.spyOn(files, 'open')
  expect(memory.equals((await base?.read(0, memory.length)) as Uint8Array)).toBe(true)
  expect(open).toHaveBeenCalledTimes(2)
})
