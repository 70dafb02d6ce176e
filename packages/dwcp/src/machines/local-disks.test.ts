import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ManualClock } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { type DiskParts, LocalDisks } from './local-disks.js'

test('disks that get a new generation while a look is busy with others are not taken for an old copy', async () => {
  const generations = new Map(['first', 'restored', 'overtaken'].map((id) => [id, 1]))
  const marked: string[] = []
  const disksOf = (id: string) => ({ id, identity: id, generation: generations.get(id), standing: 'own', sizeBytes: 1 })
  const disks = {
    list: async () => [...generations.keys()].map(disksOf),
    async find(id: string) {
      if (id === 'first') generations.set('restored', 2)
      return disksOf(id)
    },
    markAsCopy: async (id: string) => void marked.push(id),
  }
  const driver = { kind: 'qemu', disks }
  const dataDirectory = await mkdtemp(join(tmpdir(), 'dwcp-disks-'))
  onTestFinished(() => rm(dataDirectory, { recursive: true }))
  const clock = new ManualClock()
  const parts = {
    clock,
    options: { id: 'a', dataDirectory },
    kinds: { drivers: [driver], find: () => driver },
    table: { has: () => false, find: () => undefined, names: () => [] },
    room: { needsOf: () => ({}) },
    ownership: { known: () => undefined },
    migrator: { arrival: () => undefined, phase: () => undefined, keepsStandby: () => false },
    changes: { follow: () => undefined },
    closing: new AbortController().signal,
  }
  await using local = new LocalDisks(parts as unknown as DiskParts, new Map() as never)
  local.isOvertaken = ({ generation, id }) => id !== 'first' && generation < 2
  await local.readAll()
  await clock.advance(60_000)
  await expect.poll(() => marked).toContain('overtaken')
  expect(marked).not.toContain('restored')
})
