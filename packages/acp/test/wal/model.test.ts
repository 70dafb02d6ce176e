import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { IS_WHOLE } from '@dwcp/sim'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { createMemoryWal, type MemoryWalDisk } from '../../src/wal/memory-wal.ts'
import { openWal } from '../../src/wal/open-wal.ts'
import type { LogId, RecoveredLog, Wal } from '../../src/wal/wal.ts'
import { DirectDisk } from './direct-disk.ts'
import { bytes, contentOf, entry, snapshotOf, texts } from './entries.ts'

const idOf = (log: number): LogId => ({ cluster: 'west', group: `group ${log}`, epoch: 1 })
const IDS = [0, 1, 2].map(idOf)

const step = fc.record({
  what: fc.constantFrom('append', 'append', 'append', 'replace', 'ballot', 'compact', 'restore', 'remove', 'reopen'),
  log: fc.nat(IDS.length - 1),
  amount: fc.integer({ min: 1, max: 5 }),
})
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never

/** What the steps need to know about a log. */
interface Shape {
  first: number
  last: number
  term: number
}

/** Runs the same steps on a log in files with small segments, and on one in memory, which is simple enough to be correct. */
async function play(directory: string, steps: readonly Step[], isChecked: boolean): Promise<MemoryWalDisk> {
  const memory: MemoryWalDisk = new Map()
  let shortRecords = false
  const open = (): Promise<Wal[]> => {
    // One log gets records of both forms.
    shortRecords = !shortRecords
    return Promise.all([
      openWal(directory, { segmentBytes: 4096, shortRecords, disk: new DirectDisk() }),
      Promise.resolve(createMemoryWal(memory)),
    ])
  }
  let wals = await open()
  const shapes = new Map<number, Shape>()
  const check = async (): Promise<void> => {
    for (const wal of wals) await wal.close()
    wals = await open()
    const [found, expected] = await Promise.all(wals.map((wal) => Promise.all(IDS.map((id) => wal.log(id).recover()))))
    expect(await Promise.all(found?.map(plain) ?? [])).toEqual(await Promise.all(expected?.map(plain) ?? []))
  }
  for (const { what, log, amount } of steps) {
    const id = idOf(log)
    const shape = shapes.get(log) ?? { first: 1, last: 0, term: 1 }
    shapes.set(log, shape)
    const each = (job: (wal: Wal) => Promise<void>): Promise<void[]> => Promise.all(wals.map(job))
    if (what === 'reopen') await check()
    if (what === 'ballot') await each((wal) => wal.log(id).write({ ballot: bytes(`${shape.term} ${amount}`) }))
    if (what === 'append' || what === 'replace') {
      if (what === 'replace') {
        shape.term += 1
        shape.last = Math.max(shape.first - 1, shape.last - amount)
      }
      const entries = Array.from({ length: amount }, (_, at) => entry(shape.last + 1 + at, shape.term, 'x'.repeat(amount * 50)))
      shape.last += amount
      await each((wal) => wal.log(id).write({ entries }))
    }
    if (what === 'compact' || what === 'restore') {
      if (what === 'restore') shape.term += 1
      const index = what === 'restore' ? shape.last + amount : shape.last
      await each(async (wal) => wal.log(id).write({ snapshot: await snapshotOf(wal.log(id), index, shape.term, `state ${index}`) }))
      shape.first = index + 1
      shape.last = index
    }
    if (what === 'remove') {
      await each((wal) => wal.log(id).remove())
      shapes.delete(log)
    }
  }
  if (isChecked) await check()
  for (const wal of wals) await wal.close()
  return memory
}

const plain = async ({ ballot, entries, snapshot: found, ...others }: RecoveredLog): Promise<object> => ({
  ...others,
  ballot: ballot && new TextDecoder().decode(ballot),
  entries: texts(entries),
  snapshot: found && [found.index, found.term, await contentOf(found.state)],
})

test('is what a log in memory is, over segments that come and go', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), async (steps) => {
      const directory = await mkdtemp(join(tmpdir(), 'dwcp-wal-'))
      try {
        await play(directory, steps, true)
      } finally {
        await rm(directory, { recursive: true })
      }
    }),
    { numRuns: IS_WHOLE ? 40 : 20 },
  )
})

test('with a damaged byte anywhere, says nothing that is wrong', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 5, maxLength: 40 }), fc.nat(), fc.nat(), async (steps, file, place) => {
      const directory = await mkdtemp(join(tmpdir(), 'dwcp-wal-'))
      try {
        const memory = await play(directory, steps, false)
        const names = (await readdir(directory)).sort()
        const path = join(directory, names[file % names.length] ?? '')
        const content = await readFile(path)
        // Most of a segment is unused zeros, where damage has no effect.
        const used = content.findLastIndex((byte) => byte !== 0) + 1
        content[place % used] = (content[place % used] ?? 0) ^ 16
        await writeFile(path, content)
        await using wal = await openWal(directory, { segmentBytes: 4096, disk: new DirectDisk() })
        const good = createMemoryWal(memory)
        for (const id of IDS) {
          const expected = await good.log(id).recover()
          const found = await wal.log(id).recover()
          if (found.isBallotKnown) expect(found.ballot).toEqual(expected.ballot)
          if (found.unknownFrom === undefined)
            expect({ ...(await plain(found)), ballot: 0, isBallotKnown: 0 }).toEqual({
              ...(await plain(expected)),
              ballot: 0,
              isBallotKnown: 0,
            })
          else expect(texts(expected.entries)).toEqual(expect.arrayContaining([...texts(found.entries)]))
        }
      } finally {
        await rm(directory, { recursive: true })
      }
    }),
    { numRuns: IS_WHOLE ? 60 : 20 },
  )
})
