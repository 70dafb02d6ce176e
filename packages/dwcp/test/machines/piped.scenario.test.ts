import { randomBytes } from 'node:crypto'
import { appendFile, readFile, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import { afterAll, describe, expect, test, vi } from 'vitest'
import { pipes } from '../counted-pipes.ts'
import { answer, durableOn, expectSameDisks, killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { runAndWrite, stop, twoSites } from './off-sites.ts'
import { host } from './tiny-machines.ts'

// Test files share their modules, and these must see the counted pipes.
vi.hoisted(() => vi.resetModules())
afterAll(() => void vi.resetModules())
vi.mock('@dwcp/native-rdma/internal/pipe', async (original) => (await import('../counted-pipes.ts')).counted(await original()))

describe.skipIf(host.problem !== undefined || pipeBackend().kind !== 'native')('a pipe', { timeout: 90_000 }, () => {
  test('carries the files of a machine that is off, without their holes, and with their short last pages', async () => {
    const [a, b] = await twoSites({ definition: { disks: [{ size: '8MiB' }, { size: '8MiB' }] } })
    await runAndWrite(a, 1)
    await stop(a)
    const disks = [a, b].map(({ disk }) => [disk, disk.replace(/0\.qcow2$/, '1.qcow2')]) as [string[], string[]]
    for (const disk of disks[0]) {
      await truncate(disk, 32 << 20)
      await appendFile(disk, randomBytes(5000))
    }
    await a.node.migrate('vm', 'b')
    expect(pipes.receivedBytes).toBeGreaterThan(1 << 20)
    expect(pipes.receivedBytes).toBeLessThan(2 << 20)
    for (const [index, disk] of disks[1].entries()) {
      expect((await readFile(disk)).equals(await readFile(disks[0][index] as string))).toBe(true)
      expect((await stat(disk)).blocks * 512).toBeLessThan(2 << 20)
    }
  })

  test.each([false, true])('carries the disk of a durable machine to a new keeper, unless it fails: %s', async (failsToReceive) => {
    // A busy host makes the relays slow, and a link that is measured as slow gets no pipe.
    const { named, sites } = await openTrio({ disks: [{ size: '64MiB', base: 'base.raw' }] }, { mode: 'datacenter' })
    const [a] = sites
    await writeFile(join(a.definitions, 'base.raw'), randomBytes(48 << 20))
    pipes.failsToReceive = failsToReceive
    await a.node.run({ machine: 'vm' }, { durable: { takeOverMs: 1000, replicas: 1 } })
    const keeper = named((await whole(a))[0])
    expect(pipes.receivedBytes).toBe(failsToReceive ? 0 : 48 << 20)
    await a.onDisk('write -P 7 20M 3M')
    await answer(a)
    await a.onDisk('flush')
    await killHost(a)
    await expect.poll(() => durableOn(keeper), SOON).toMatchObject({ condition: expect.stringMatching(/^(running|short of copies)$/) })
    await keeper.expectRunning()
    await expectSameDisks(keeper, a.directory)
  })
})
