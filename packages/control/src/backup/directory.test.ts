import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Draft } from './directory.ts'

test('a place on a missing disk is named', async () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-place-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  const root = join(home, 'backups')
  symlinkSync(join(home, 'unplugged'), root)
  await expect(Draft.begin(root, { last: undefined, watch: (step) => step, writer: 'a' }, 0, new AbortController().signal)).rejects.toThrow(
    `${root} cannot be made`,
  )
})
