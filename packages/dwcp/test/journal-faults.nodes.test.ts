import { copyFileSync, mkdirSync, statSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Journal, type OwnershipRecord, openJournal } from '@dwcp/migration'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import './write-faults.mjs'

interface WriteFaults {
  fail(at: number, count: number, code: string): void
  done(): readonly string[]
}
const faults = (globalThis as unknown as { dwcpWrites: WriteFaults }).dwcpWrites

let root: string
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'dwcp-journal-faults-'))
})
afterEach(async () => {
  faults.fail(0, 0, '')
  await rm(root, { recursive: true })
})

const held = (epoch: number, workload = 'w'): OwnershipRecord => ({
  state: 'held',
  workload,
  lineage: 'l',
  epoch,
  refused: [],
  active: false,
  attempts: 0,
})

let crashes = 0
/** Copies the journal as a new process would find it if this one were killed now. */
function crash(): string {
  const directory = join(root, `crash-${++crashes}`)
  mkdirSync(directory)
  copyFileSync(join(root, 'journal', 'ownership.journal'), join(directory, 'ownership.journal'))
  return directory
}
async function found(directory: string): Promise<Journal> {
  const journal = await openJournal(directory)
  await journal.close()
  return journal
}

describe.each(['ENOSPC', 'EIO'])('a journal whose disk fails with %s', (code) => {
  // The first failing write is that of the record. The others are those that repair the file afterwards.
  const cases = [1, 2].flatMap((at) => [1, 2, 3, 4, 5, 6, 7].map((count) => [at, count] as const))
  test.each(cases)('at write %i and %i in all changes nothing by that, and goes on when the disk does', async (at, count) => {
    await using journal = await openJournal(join(root, 'journal'))
    await journal.write(held(1))
    await journal.write(held(1, 'other'))
    const failed = async (epoch: number): Promise<boolean> => {
      try {
        await journal.write(held(epoch))
        return false
      } catch (error) {
        expect(error).toMatchObject({ code: 'ERR_MIGRATION_JOURNAL_FAILED', retryable: true })
        return true
      }
    }
    faults.fail(at, count, code)
    const killed: string[] = []
    while (await failed(killed.length + 2)) {
      expect(journal.get('w')).toEqual(held(1))
      killed.push(crash())
    }
    expect(killed.length).toBeGreaterThan(0)
    const last = held(killed.length + 2)
    expect(journal.get('w')).toEqual(last)
    const after = await found(crash())
    expect([after.get('w'), after.get('other')]).toEqual([last, held(1, 'other')])
    // In between it was not known which of those that failed was on the disk, if any; what was acknowledged before was there.
    for (const [failures, directory] of killed.entries()) {
      const between = await found(directory)
      expect(between.get('w')?.epoch).toBeLessThanOrEqual(failures + 2)
      expect([between.get('w')?.state, between.get('other')]).toEqual(['held', held(1, 'other')])
    }
  })

  test('when it is to be written anew goes on in the file that it has', async () => {
    await using journal = await openJournal(join(root, 'journal'))
    let epoch = 0
    const more = (): Promise<unknown> => Promise.all(Array.from({ length: 500 }, () => journal.write(held(++epoch))))
    while (statSync(join(root, 'journal', 'ownership.journal')).size <= 256 * 1024) await more()
    faults.fail(1, 1, code)
    await journal.write(held(++epoch))
    expect(faults.done().length).toBeGreaterThan(2)
    expect((await found(crash())).get('w')).toEqual(held(epoch))
  })
})
