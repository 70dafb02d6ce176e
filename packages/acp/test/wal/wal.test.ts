import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { openLmdbWal } from '../../src/wal/lmdb-wal.ts'
import { createMemoryWal } from '../../src/wal/memory-wal.ts'
import { openWal } from '../../src/wal/open-wal.ts'
import type { Wal } from '../../src/wal/wal.ts'
import { contentOf, entry, ORDERS, snapshotOf, texts } from './entries.ts'
import { testWal } from './wal-suite.ts'

const opened: Wal[] = []
const directories: string[] = []

afterEach(async () => {
  for (const wal of opened.splice(0)) await wal.close()
  for (const directory of directories.splice(0)) await rm(directory, { recursive: true })
})

describe('in memory', () => {
  testWal(async () => {
    const disk = new Map()
    return async () => createMemoryWal(disk)
  })
})

describe.each([false, true])('in files, with short records: %s', (shortRecords) => {
  testWal(async () => {
    const directory = await mkdtemp(join(tmpdir(), 'dwcp-wal-'))
    directories.push(directory)
    return async () => {
      const wal = await openWal(directory, { segmentBytes: 4096, shortRecords })
      opened.push(wal)
      return wal
    }
  })
})

test('short records keep every term, also one that does not fit beside the flags', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-wal-'))
  directories.push(directory)
  const entries = [0, 1, 2 ** 23 - 1, 2 ** 23, 2 ** 53 - 1].map((term, at) => entry(at + 1, term, at === 1 ? '' : 'data'))
  const wal = await openWal(directory, { segmentBytes: 4096, shortRecords: true })
  for (const one of entries) await wal.log(ORDERS).write({ entries: [one] })
  await wal.close()
  await using again = await openWal(directory, { segmentBytes: 4096 })
  expect(texts((await again.log(ORDERS).recover()).entries)).toEqual(texts(entries))
})

describe('in LMDB', () => {
  const create = async (): Promise<() => Promise<Wal>> => {
    const directory = await mkdtemp(join(tmpdir(), 'dwcp-lmdb-'))
    directories.push(directory)
    return async () => {
      const wal = await openLmdbWal(directory)
      opened.push(wal)
      return wal
    }
  }
  testWal(create)

  test('lets nobody else in while it is open', async () => {
    const open = await create()
    const first = await open()
    await expect(open()).rejects.toMatchObject({ code: 'ERR_ACP_WAL_LOCKED' })
    await first.close()
    await open()
  })

  test('forgets states that no log has, and keeps the one that a log has', async () => {
    const open = await create()
    const first = await open()
    const log = first.log(ORDERS)
    await log.write({ entries: [entry(1)], snapshot: await snapshotOf(log, 0, 0, 'none') })
    await log.write({ snapshot: await snapshotOf(log, 1, 1, 'kept') })
    await first.close()
    const second = await open()
    expect((await readdir(directories.at(-1) ?? '')).filter((name) => name.endsWith('.snapshot'))).toHaveLength(1)
    expect(await contentOf((await second.log(ORDERS).recover()).snapshot?.state)).toBe('kept')
  })
})
