import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readLineage, writeLineage } from '../../disks/lineage.js'
import { MachineFiles } from '../../qemu/machine-files.js'
import { MachineSite } from '../../qemu/machine-site.js'
import { MachineDisks } from './machine-disks.js'

test('a copy that gets the name of its machine while somebody asks for it keeps its identity', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-disks-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const site = new MachineSite(folder, join(folder, 'machines'))
  const copy = new MachineFiles(join(folder, 'copy'))
  mkdirSync(copy.directory)
  writeFileSync(copy.disk(0), '')
  await writeLineage(copy, { id: 'vm', machine: 'vm', identity: 'its own', generation: 6, replaces: [] })

  const found = new MachineDisks(site).find('vm')
  // Another thread finds no lineage meanwhile.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200)
  renameSync(copy.directory, site.filesOf('vm').directory)
  await found
  expect(await readLineage(site.filesOf('vm'))).toMatchObject({ identity: 'its own', generation: 6 })
})
