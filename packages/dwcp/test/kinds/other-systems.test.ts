import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/machines'
import { expect, onTestFinished, test } from 'vitest'
import { startNode } from '../../src/index.ts'

test('on macOS a node refuses machines and the domains of libvirt, and says that they need Linux', async () => {
  const { platform } = process
  const dataDirectory = mkdtempSync(join(tmpdir(), 'dwcp-systems-'))
  Object.defineProperty(process, 'platform', { value: 'darwin' })
  onTestFinished(() => {
    Object.defineProperty(process, 'platform', { value: platform })
    rmSync(dataDirectory, { recursive: true })
  })
  const message = expect.stringContaining('need Linux, and this is macOS')
  for (const option of ['machines', 'libvirtSockets']) {
    const starting = startNode({ id: 'a', dataDirectory, plaintext: true, [option]: dataDirectory })
    await expect(starting).rejects.toMatchObject({ code: 'ERR_CORE_UNSUPPORTED', message })
  }
  expect((await inspectHost()).problem).toEqual(message)
})
