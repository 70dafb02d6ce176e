import { mkdtemp, open, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type Change, decodeBatch, encodeChange } from '../primary/changes.js'
import { readEntries, writeEntry } from './copy-journal.js'

const CHANGES: readonly Change[] = [
  { kind: 'write', disk: 0, offsetBytes: 509, lengthBytes: 3, bytes: Uint8Array.of(1, 2, 3) },
  { kind: 'write', disk: 1, offsetBytes: 2 ** 40, lengthBytes: 4096 },
  { kind: 'mark', mark: 'm' },
  { kind: 'position', term: 3, index: 7 },
]
const SIZES = [512, 2 ** 41]

test('a journal that is cut anywhere gives its whole entries, and one that is damaged before its end is refused', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-journal-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const path = join(directory, 'journal')
  const file = await open(path, 'a')
  const ends: number[] = []
  for (const change of CHANGES) {
    await writeEntry(file, encodeChange(change))
    ends.push((await file.stat()).size)
  }
  await file.close()
  const whole = await readFile(path)
  const read = async (bytes: Uint8Array): Promise<readonly Change[]> => {
    await writeFile(path, bytes)
    const changes: Change[] = []
    for await (const batch of readEntries(path)) changes.push(...decodeBatch(Uint8Array.from(batch), SIZES))
    return changes
  }
  for (let length = 0; length <= whole.length; length++)
    expect(await read(whole.subarray(0, length))).toEqual(CHANGES.slice(0, ends.filter((end) => end <= length).length))
  expect(await read(Buffer.concat([whole, Buffer.alloc(100)]))).toEqual(CHANGES)
  await expect(read(whole.map((byte, at) => (at === 22 ? byte ^ 1 : byte)))).rejects.toMatchObject({ code: 'ERR_MACHINE_DISKS' })
})

test.each([
  ['past the end of its disk', { disk: 0, offsetBytes: 510, lengthBytes: 3 }],
  ['to a disk that does not exist', { disk: 2, offsetBytes: 0, lengthBytes: 0 }],
])('a write %s is refused', (_, write) => {
  expect(() => decodeBatch(encodeChange({ kind: 'write', ...write }), SIZES)).toThrow(/outside the disks/)
})
