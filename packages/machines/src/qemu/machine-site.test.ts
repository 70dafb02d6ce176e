import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MachineSite } from './machine-site.js'

test('a claim waits for one that is about to end, and then keeps others out', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-site-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const site = new MachineSite(folder, folder)
  const first = site.claim('vm')
  const waiting = site.claimSoon('vm')
  first[Symbol.dispose]()
  using _second = await waiting
  expect(() => site.claim('vm')).toThrow('is starting, arriving or running here')
})
