import { randomBytes } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { mkdtemp, open, rm, writeFile } from 'node:fs/promises'
import { getPriority, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { loadBlake3 } from '../hash.ts'
import { copyRuns, namingSource, openPlacedPages, pipeBackend } from '../internal-pipe.ts'

const PAGE = 4096
const key = randomBytes(16)
const content = randomBytes(200 * PAGE)
const pageAt = (index: number): Buffer => content.subarray(index * PAGE, (index + 1) * PAGE)

async function namesOf(indexes: readonly number[]): Promise<Buffer> {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-names-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  await writeFile(join(folder, 'file'), content)
  await using file = await open(join(folder, 'file'))
  const source = namingSource(
    file.fd,
    Float64Array.from(indexes, (index) => index * PAGE),
    key,
  )
  const names: Uint8Array[] = []
  for await (const run of copyRuns(source, undefined, { pages: Uint32Array.from(indexes.keys()).toReversed() })) names.push(run.hashes)
  return Buffer.concat(names)
}

describe.skipIf(pipeBackend().kind !== 'native')('the names of pages', () => {
  test('are the keyed BLAKE3 that another implementation gives, and what lies past the file counts as zeros', async () => {
    const blake3 = await loadBlake3({ backend: 'js' })
    const nameOf = (page: Uint8Array) => blake3.digest(Buffer.concat([key, blake3.digest(page)])).subarray(0, 16)
    const indexes = [...Array.from({ length: 131 }, (_, index) => (index % 7 === 0 ? 199 - index : index)), 199, 200, 5000]
    const expected = indexes.map((index) => nameOf(index < 200 ? pageAt(index) : Buffer.alloc(PAGE)))
    expect((await namesOf(indexes)).toString('hex')).toBe(Buffer.concat(expected).toString('hex'))
  })

  test.skipIf(process.platform !== 'linux' || getPriority() > 14)('are made behind other threads if that is asked for', async () => {
    await using zeros = await open('/dev/zero')
    const pages = new Uint32Array(1 << 15).map((_, index) => index)
    const before = readdirSync('/proc/self/task')
    const seen = new Set<number>()
    const runs = copyRuns(namingSource(zeros.fd, new Float64Array(pages.length), key), undefined, { pages, runsBehind: true })
    const run = runs.next()
    while (!(await Promise.race([run, setImmediate()])))
      // The thread may have ended since.
      for (const thread of readdirSync('/proc/self/task').filter((each) => !before.includes(each)))
        await Promise.resolve(Number(thread))
          .then((id) => seen.add(getPriority(id)))
          .catch(() => undefined)
    await runs.return()
    expect(seen).toContain(getPriority() + 5)
  })

  test('are taken once, and only for pages that the source expects', () => {
    using placed = openPlacedPages(10, key)
    placed.expect(Uint32Array.of(1, 2, 3, 10))
    placed.withdraw(Uint32Array.of(2))
    const add = (page: number) => placed.add(Uint32Array.of(page), new Uint8Array(16), 0)
    expect([0, 1, 1, 2, 10].map(add)).toEqual([false, true, false, false, false])
    placed.takeOwed(true)
    expect(add(3)).toBe(false)
  })

  test('refuse lengths that do not fit', async () => {
    using placed = openPlacedPages(10, key)
    expect(() => placed.add(Uint32Array.of(1), new Uint8Array(15), 0)).toThrow('names must have 16 bytes')
    await expect(copyRuns(namingSource(0, new Float64Array(1), key), undefined, { pages: Uint32Array.of(1, 2) }).next()).rejects.toThrow(
      'each page needs an offset',
    )
  })
})
