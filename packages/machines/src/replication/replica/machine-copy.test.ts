import { writeFileSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { durableSettings } from '@dwcp/base/durable'
import { expect, onTestFinished, test } from 'vitest'
import { inspectHost } from '../../qemu/host.ts'
import { MachineSite } from '../../qemu/machine-site.ts'
import { writeCopyRecord } from '../primary/copy-record.ts'
import { asideOf } from '../primary/linked-disks.ts'
import { beginEmptyCopy } from './copy-disks.ts'
import { MachineCopy } from './machine-copy.ts'

const { problem } = await inspectHost()

/** A restore ends just before each claim. */
class RestoredSite extends MachineSite {
  override claim(id: string): Disposable {
    writeFileSync(this.filesOf(id).disk(0), 'restored')
    return super.claim(id)
  }
}

test.skipIf(problem !== undefined)('the copy of a machine that has ended does not replace disks that were restored meanwhile', async () => {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-copy-'))
  onTestFinished(() => rm(root, { recursive: true }))
  writeFileSync(join(root, 'vm.json'), JSON.stringify({ memory: '16MiB', disks: [{ size: '1MiB' }] }))
  const site = new RestoredSite(root, join(root, 'machines'))
  const own = site.filesOf('vm')
  const definition = await site.read('vm')
  const record = { id: 'vm', settings: durableSettings({}) }
  await mkdir(own.directory)
  await beginEmptyCopy(asideOf(own), record, definition)
  await asideOf(own).writeRecord({ id: 'vm', run: 'one', definition })
  await writeCopyRecord(asideOf(own), { ...record, position: { term: 1, index: 1 } })
  const copy = new MachineCopy(site, 'vm')
  await expect(copy.retire(false)).rejects.toThrow('disks of its own')
  await copy.retire(false)
  expect(await readFile(own.disk(0), 'utf8')).toBe('restored')
})
