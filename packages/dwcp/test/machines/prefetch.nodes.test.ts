import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import { host, moveChecked, openSite } from './tiny-machines.ts'

const MIB = 1 << 20

test.runIf(host.problem === undefined)(
  'a machine that was prefetched brings only what has changed since',
  { timeout: 120_000 },
  async () => {
    const options = { definition: { disks: [{ size: '64MiB', from: 'image' }], args: ['-trace', 'runstate_set'] } }
    const a = await openSite('a', options)
    const b = await openSite('b', options)
    await writeFile(join(a.definitions, 'image'), randomBytes(16 * MIB))
    await a.run()
    const abort = new AbortController()
    const cancelled = a.node.prefetch('vm', b.node.address, { signal: abort.signal, onProgress: () => abort.abort(new Error('cancelled')) })
    await expect(cancelled).rejects.toThrow('cancelled')
    await b.expectNothing()

    expect((await a.node.prefetch('vm', b.node.address)).wireBytes).toBeGreaterThan(16 * MIB)
    await a.expectRunning()
    // A QEMU that can be held has not stopped the guest by itself.
    if (JSON.stringify(await a.monitor('query-migrate-capabilities')).includes('"switchover-ack"')) {
      const states = await readFile(join(a.directory, 'qemu.log'), 'utf8')
      expect(states).toMatch(/new_state \d+ \(running\)/)
      expect(states).not.toContain('(finish-migrate)')
    }
    expect([await b.pid(), b.node.workloads()]).toEqual([0, []])
    await a.onDisk('write -P 5 1M 64k')
    await a.monitor('stop')
    expect((await a.node.prefetch('vm', b.node.address)).wireBytes).toBeLessThan(5 * MIB)
    await a.onDisk('write -P 6 2M 64k')
    expect((await moveChecked(a, b)).wireBytes).toBeLessThan(MIB / 2)
  },
)

test('a program that was prefetched brings only what has changed since, and a migration ends a prefetch', async () => {
  const { node: a } = await openSite('a')
  const { node: b } = await openSite('b')
  await a.run(await loadWorkload('kv'), { id: 'store' })
  const { wireBytes } = await a.prefetch('store', b.address)
  const { encoding } = await a.migrate('store', b.address)
  expect(wireBytes).toBeGreaterThan(0)
  expect(encoding.pages).toMatchObject({ full: 0, delta: 0 })
  expect(encoding.pages.unchanged).toBeGreaterThan(0)

  let moved: Promise<unknown> | undefined
  const prefetch = b.prefetch('store', a.address, { onProgress: () => void (moved ??= b.migrate('store', 'a')) })
  await expect(prefetch).rejects.toMatchObject({ code: 'ERR_MIGRATION_CANCELLED' })
  await moved
  await expect(a.prefetch('store', 'a')).rejects.toThrow('is on a already')
})
