import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { expect, onTestFinished, test } from 'vitest'
import { openWal } from '../../src/index.ts'
import { DirectDisk } from '../wal/direct-disk.ts'
import { text } from './journal.ts'
import { FOUR, linesOf, OPTIONS, put } from './pbft-group.ts'
import { TestGroup } from './test-group.ts'

/** A PBFT group whose member "d" has its log in files. */
async function withFiles() {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-pbft-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const state = { isFull: false }
  const open = async () => {
    const disk = new DirectDisk(([name]) => {
      if (state.isFull && name === 'create') throw Object.assign(new Error('no space left'), { code: 'ENOSPC' })
    })
    const storage = await openWal(directory, { segmentBytes: 8192, disk })
    onTestFinished(async () => {
      await group.leave('d')
      await storage.close()
    })
    await group.join('d', undefined, { storage })
    return storage
  }
  const group = new TestGroup(FOUR, { ...OPTIONS, protocol: 'pbft' })
  for (const name of ['a', 'b', 'c']) await group.join(name)
  return { directory, group, open, state, storage: await open() }
}

test.each(['a record', 'the snapshot'])('a member that finds %s damaged votes again with a new key', async (what) => {
  const { directory, group, open, storage } = await withFiles()
  for (const line of ['first', 'second', 'third']) await put(group.member('d'), line)
  await group.leave('d')
  await storage.close()
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name)
    const bytes = entry.isFile() ? await readFile(path) : Buffer.alloc(0)
    const at = what === 'a record' ? bytes.indexOf('second') : entry.name.endsWith('.wal') ? -1 : bytes.length - 20
    if (at >= 0) await writeFile(path, bytes.fill(~(bytes[at] ?? 0), at, at + 1))
  }
  await open()
  expect(await put(group.member('d'), 'fourth')).toMatchObject({ epoch: 2 })
  await eventually(() => expect(group.member('c').group.status().epoch).toBe(2))
  await group.leave('b')
  await put(group.member('c'), 'fifth')
  expect([await linesOf(group.member('d')), group.member('c').group.status().evidence]).toEqual(['first second third fourth fifth', []])
})

test('a member whose disk is full refuses commands, and votes again with the same key once there is space', async () => {
  const { group, state } = await withFiles()
  const a = group.member('a')
  const d = group.member('d')
  await put(d, 'first')
  state.isFull = true
  for (let id = 0; id < 6; id += 1) await a.log.propose(text('x'.repeat(4000)), { id: `${id}`, version: 1 })
  await eventually(() => expect(d.group.status().problem).toContain('no space'))
  await expect(put(d, 'refused')).rejects.toMatchObject({ code: 'ERR_LOG_REFUSED', cause: { code: 'ERR_ACP_WAL_FULL' } })
  state.isFull = false
  await eventually(() => expect(d.group.status().problem).toBeUndefined())
  await group.leave('b')
  expect(await put(d, 'last')).toMatchObject({ epoch: 1 })
  expect(d.journal.lines).toHaveLength(8)
})
