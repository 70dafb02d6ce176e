import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { isMemoryShort } from './parking.ts'

test('memory is short when the slice above the process is full, unless it is full of cached files', () => {
  const root = mkdtempSync(join(tmpdir(), 'dwcp-cgroup-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const slice = join(root, 'sys/fs/cgroup/a.slice')
  for (const folder of [slice, join(root, 'proc/self')]) mkdirSync(folder, { recursive: true })
  writeFileSync(join(root, 'proc/self/cgroup'), '0::/a.slice/b.service\n')
  const isShortOnHost = isMemoryShort(root)
  writeFileSync(join(slice, 'memory.max'), '1000000\n')
  writeFileSync(join(slice, 'memory.current'), '950000\n')
  expect(isMemoryShort(root)).toBe(true)
  writeFileSync(join(slice, 'memory.stat'), 'anon 450000\ninactive_file 500000\n')
  expect(isMemoryShort(root)).toBe(isShortOnHost)
})
