import { createHash } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type DiskBytes, hashDiskBytes, receiveDisks } from './receive-disks.ts'

const digest = hashDiskBytes(createHash('sha256'), 2, Buffer.from('abc')).digest('hex')
const NAMES = ['disk-a.qcow2', 'disk-b.qcow2']

function receive(change: Partial<DiskBytes> = {}, beforeEnd?: (folder: string) => void) {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-disks-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const result = receiveDisks(folder, async (onEvent) => {
    for (const name of NAMES) await onEvent({ name, offset: 2, data: btoa('abc'), ...change })
    beforeEnd?.(folder)
    return { disks: NAMES.map((name) => ({ name, sizeBytes: 9, digest })) }
  })
  return { folder, result }
}

test('the files have their names only when all have come', async () => {
  const { folder, result } = receive({}, (own) => expect(readdirSync(own).join()).not.toContain('qcow2'))
  expect((await result).disks).toEqual(NAMES.map((name) => ({ path: join(folder, name), sizeBytes: 9, fileBytes: 5 })))
  expect(readdirSync(folder).map((name) => readFileSync(join(folder, name), 'latin1'))).toEqual(['\0\0abc', '\0\0abc'])
})

test.for([
  [{ data: btoa('abd') }, 'have not arrived as they were sent'],
  [{ offset: 3 }, 'have not arrived as they were sent'],
  [{ name: 'disk-a.qcow2' }, 'have not arrived as they were sent'],
  [{ name: '../disk-a.qcow2' }, 'is not the name of a disk'],
] as const)('an event with %o leaves nothing', async ([change, why]) => {
  const { folder, result } = receive(change)
  await expect(result).rejects.toThrow(why)
  expect(readdirSync(folder)).toEqual([])
})

test('a file that appears meanwhile is kept, and no disk is left beside it', async () => {
  const { folder, result } = receive({}, (own) => writeFileSync(join(own, 'disk-a.qcow2'), 'mine'))
  await expect(result).rejects.toThrow('replaces no file')
  expect(readdirSync(folder).map((name) => readFileSync(join(folder, name), 'utf8'))).toEqual(['mine'])
})
