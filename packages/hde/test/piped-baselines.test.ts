import { mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { BaselineImage, Region } from '@dwcp/interface'
import type { PageImage } from '@dwcp/native-rdma/internal/codec'
import { copyRuns, fileSource, imageSink, pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import { describe, expect, onTestFinished, test } from 'vitest'
import { createCodec, createMemoryStore, type PageCodec } from '../src/index.ts'
import { noise, PAGE_BYTES, range, region } from './support.ts'

const PAGES = 16
const job = { workload: 'w', regions: [region(PAGES)] }
const wanted = { ...job, link: 'peer', lengthBytes: PAGES * PAGE_BYTES }
const contentOf = (seed: number): Uint8Array => noise(seed, PAGES * PAGE_BYTES)

const fillWith = (seed: number) => async (image: BaselineImage) => {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-baselines-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  await using file = await open(join(folder, 'memory'), 'w+')
  await file.writeFile(contentOf(seed))
  for await (const _ of copyRuns(fileSource(file.fd, 0), imageSink(image), { pages: Uint32Array.from(range(PAGES)) }));
}

/** How many pages of this content the taken baseline has. It is undefined if there is none. */
async function takenPages(codec: PageCodec, seed: number, of: { workload: string; regions: Region[] } = job): Promise<number | undefined> {
  const image = (await codec.takeBaseline?.(of)) as PageImage | undefined
  const pages = await image?.countKnown(contentOf(seed), PAGE_BYTES)
  image?.close()
  return pages
}

describe.runIf(pipeBackend().kind === 'native')('a baseline that a pipe has made', () => {
  test('is handed over once, newest first, only for its workload and regions, and until it is forgotten', async () => {
    await using codec = createCodec()
    expect(await takenPages(codec, 1)).toBeUndefined()
    for (const seed of [1, 2]) await codec.makeBaseline?.(wanted, fillWith(seed))
    expect(new Set(codec.baselines('w')).size).toBe(2)
    expect(await takenPages(codec, 2, { ...job, workload: 'other' })).toBeUndefined()
    expect(await takenPages(codec, 2, { ...job, regions: [region(PAGES, PAGES, 2 * PAGE_BYTES)] })).toBeUndefined()
    expect([await takenPages(codec, 2), await takenPages(codec, 1), await takenPages(codec, 1)]).toEqual([PAGES, PAGES, undefined])
    await codec.makeBaseline?.(wanted, fillWith(2))
    await codec.forget(['w'])
    expect(await takenPages(codec, 2)).toBeUndefined()
  })

  test('is no longer written to the store once it is taken', async () => {
    await using store = await createMemoryStore()
    await using codec = createCodec({ store })
    // Writing waits for a while after a transfer.
    await codec.encoder(job).encode({ kind: 'stopped' })
    await codec.makeBaseline?.(wanted, fillWith(1))
    expect(await takenPages(codec, 1)).toBe(PAGES)
    await expect.poll(() => codec.baselines('w')).toEqual([])
  })

  test('is closed and not kept if it could not be filled', async () => {
    await using codec = createCodec()
    let given: BaselineImage | undefined
    const making = codec.makeBaseline?.(wanted, async (image) => {
      await fillWith(1)((given = image))
      throw new Error('no luck')
    })
    await expect(making).rejects.toThrow('no luck')
    expect(codec.baselines('w')).toEqual([])
    await expect(fillWith(1)(given as BaselineImage)).rejects.toMatchObject({ code: 'ERR_NATIVE_CLOSED' })
  })

  test('is not begun if it has more content than the codec keeps', async () => {
    await using codec = createCodec({ baselineBytes: 1 << 20 })
    await codec.makeBaseline?.({ ...wanted, lengthBytes: (1 << 20) + 1 }, () => Promise.reject(new Error('it was begun')))
    expect(codec.baselines('w')).toEqual([])
    await codec.makeBaseline?.({ ...wanted, lengthBytes: 1 << 20 }, fillWith(1))
    expect(await takenPages(codec, 1)).toBe(PAGES)
  })

  test('goes to the store only for a link that is slower than the store, and is taken from there by a later codec', async () => {
    await using store = await createMemoryStore()
    await using codec = createCodec({ store, baselineBytes: 0, profile: (link) => (link === 'fast' ? 'datacenter' : 'hybrid') })
    await codec.makeBaseline?.({ ...wanted, link: 'fast' }, () => Promise.reject(new Error('it was begun')))
    await codec.makeBaseline?.(wanted, fillWith(1))
    await expect.poll(() => store.latest().length, { timeout: 10_000, interval: 5 }).toBe(1)
    await using later = createCodec({ store })
    expect(await takenPages(later, 1)).toBe(PAGES)
  })
})
