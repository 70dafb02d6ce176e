import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CONFIRMATION, putRecord, type RecordContent, type RecordHeader, recordBytes } from '../../src/wal/record.ts'
import { putSegmentHeader, readSegment, SEGMENT_HEADER_BYTES, segmentHeaderOf } from '../../src/wal/segment.ts'
import { readSnapshot, writeSnapshot } from '../../src/wal/snapshot-file.ts'
import { DirectDisk } from './direct-disk.ts'
import { bytes, ORDERS, pieces } from './entries.ts'

const SEED = 0x01020304
const HEAD: RecordContent = { head: { id: ORDERS, lastIndex: 0, isTailLost: false }, entries: [] }
const WRITE: RecordContent = {
  ballot: bytes('7 me'),
  snapshot: { index: 4, term: 6, file: 1 },
  isAnew: true,
  entries: [{ index: 5, term: 7, data: bytes('five') }],
}

const page = await readFile(new URL('../../../../docs/internals/wire/wal.md', import.meta.url), 'utf8')
const vectors = new Map(
  /```vectors\n([^]*?)```/
    .exec(page)?.[1]
    ?.trim()
    .split('\n')
    .map((line) => line.split(' ') as [string, string]),
)

test('the segment on the page is what is written, and read', () => {
  const contents = [HEAD, WRITE, CONFIRMATION]
  const segment = Buffer.alloc(contents.reduce((sum, content) => sum + recordBytes(content), SEGMENT_HEADER_BYTES))
  let at = SEGMENT_HEADER_BYTES
  for (const [sequence, content] of contents.entries()) {
    const isLast = content === CONFIRMATION
    at = putRecord(segment, at, content, {
      log: isLast ? 0 : 1,
      sequence: isLast ? 0 : sequence,
      seed: SEED,
      startBytes: 0,
      batchBytes: at,
    })
  }
  const header = {
    seed: SEED,
    number: 3,
    formerEndBytes: 4000,
    formerCheck: 0xa0b0c0d0,
    startBytes: SEGMENT_HEADER_BYTES + recordBytes(HEAD),
    mayLackLogs: false,
  }
  putSegmentHeader(segment, header)
  expect(segment.toString('hex')).toBe(vectors.get('segment'))
  expect(segmentHeaderOf(segment)).toEqual(header)
  const read: [RecordHeader, RecordContent][] = []
  const refuse = (): never => expect.unreachable()
  readSegment(segment, header, undefined, { record: (...record) => read.push(record), damaged: refuse, lost: refuse })
  expect(read.map(([{ log, sequence }]) => [log, sequence])).toEqual([
    [1, 0],
    [1, 1],
    [0, 0],
  ])
  expect(read.map(([, content]) => content)).toMatchObject([HEAD, { isAnew: true, snapshot: WRITE.snapshot }, CONFIRMATION])
})

test('the snapshot on the page is what is written, and read', async ({ onTestFinished }) => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-wal-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const path = join(directory, 'one')
  const disk = new DirectDisk()
  expect(await writeSnapshot(disk, path, 1, pieces('st', 'ate'))).toBe(5)
  await disk.close()
  expect((await readFile(path)).toString('hex')).toBe(vectors.get('snapshot'))
  const read = readSnapshot(path, 1)
  expect(await read.next()).toEqual({ done: false, value: Buffer.from('state') })
  expect(await read.next()).toMatchObject({ done: true })
  await expect(readSnapshot(path, 2).next()).rejects.toMatchObject({ code: 'ERR_ACP_DAMAGED' })
})
