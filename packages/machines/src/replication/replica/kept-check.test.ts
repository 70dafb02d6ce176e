import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { CopyCheck } from '@dwcp/interface'
import { expect, onTestFinished, test } from 'vitest'
import type { MachineDefinition } from '../../qemu/definition.ts'
import { inspectHost, runTool } from '../../qemu/host.ts'
import { MachineFiles } from '../../qemu/machine-files.ts'
import { KeptCheck } from './kept-check.ts'

const { problem } = await inspectHost()

test.skipIf(problem !== undefined).each([
  ['is not blamed if a catch-up renames its directory during the check', true, undefined],
  ['is reported otherwise', false, expect.stringContaining('disk-0.qcow2')],
])('a copy whose tables cannot be read %s', async (_, isRenamed, fault) => {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-check-'))
  onTestFinished(() => rm(root, { recursive: true }))
  let files = new MachineFiles(join(root, 'vm'))
  await files.create()
  await files.writeRecord({ id: 'vm', run: '', definition: { disks: [{}] } as unknown as MachineDefinition })
  await runTool('qemu-img', ['create', '-f', 'qcow2', files.disk(0), '1M'])
  await writeFile(files.disk(0), Buffer.alloc(64), { flag: 'r+' })
  let queue = 0
  const check = new KeptCheck({
    files: async () => files,
    open: () => undefined,
    async serially(task) {
      if (isRenamed && ++queue === 2) {
        await rename(files.directory, `${files.directory}.kept`)
        files = new MachineFiles(`${files.directory}.kept`)
      }
      return task()
    },
    markDamaged: async () => undefined,
  })
  expect((await check.verify({ depth: 'bytes', isOrdered: true } as CopyCheck)).fault).toEqual(fault)
})
