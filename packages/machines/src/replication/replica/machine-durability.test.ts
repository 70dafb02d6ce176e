import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createMemoryNetwork } from '@dwcp/compliance'
import { systemClock } from '@dwcp/interface'
import { expect, onTestFinished, test } from 'vitest'
import { MoveSite } from '../../move/move-site.ts'
import { Hints } from '../../move/reuse/hints.ts'
import { machineDurability } from './machine-durability.ts'

test('the hints that a node has noted are written before it has closed', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-hints-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const site = new MoveSite(folder, folder)
  const parts = { clock: systemClock, transport: createMemoryNetwork().transport('a'), createGate: () => expect.unreachable() }
  const copies = await machineDurability(site, () => expect.unreachable()).open(parts)
  const hints = Hints.of(site.filesOf('vm'), 0)
  await hints.recordBytes(0, Buffer.alloc(4096, 1))
  await copies[Symbol.asyncDispose]()
  expect(existsSync(hints.path)).toBe(true)
})
