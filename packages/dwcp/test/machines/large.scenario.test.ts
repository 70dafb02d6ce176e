// Machines of the sizes that people run. Their guests touch little of their memory, so they cost this host little.
import { spawnSync } from 'node:child_process'
import { statfsSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { HANG_MS } from '@dwcp/base'
import { silentLogger } from '@dwcp/interface'
import { pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import { IS_WHOLE } from '@dwcp/sim'
import { describe, expect, onTestFinished, test } from 'vitest'
import { acquainted } from '../fleet/nodes.ts'
import { answer, expectSameDisks, openTrio, whole } from './kept-sites.ts'
import { twoSites } from './off-sites.ts'
import { host, moveChecked, openSite, type Site } from './tiny-machines.ts'

const GIB = 2 ** 30
const TMPFS_MAGIC = 0x01021994
const hasCache = statfsSync(os.tmpdir()).type !== TMPFS_MAGIC && spawnSync('fincore', ['--version']).status === 0
const cachedBytes = (path: string): number => Number(spawnSync('fincore', ['-bno', 'RES', path]).stdout)

function pretendCores(count: number): void {
  const real = os.availableParallelism
  const set = (tell: () => number): void => {
    os.availableParallelism = tell
    syncBuiltinESMExports()
  }
  set(() => count)
  onTestFinished(() => set(real))
}

describe.skipIf(host.problem !== undefined)('a large machine', { timeout: 120_000 }, () => {
  const canRun = pipeBackend().kind === 'native' && os.freemem() > 9 * GIB
  test.runIf(canRun)('moves with 8 GiB and 16 disks over 8 lanes, with what it writes to each until its pause', async () => {
    pretendCores(8)
    const lanes: unknown[] = []
    const logger = { ...silentLogger, debug: (fields: object) => void ('lanes' in fields && lanes.push(fields.lanes)) }
    const definition = { memory: '8GiB', disks: Array.from({ length: 16 }, () => ({ size: '64MiB' })) }
    const a = await openSite('a', { definition, node: { mode: 'datacenter', logger } })
    const b = await openSite('b', { definition, node: { mode: 'datacenter', join: [a.node.address] } })
    await acquainted(a.node, b.node)
    await a.run()
    const writeAll = async (range: string): Promise<void> => {
      for (const index of definition.disks.keys()) await a.onDisk(`write -P ${index + 1} ${range}`, index)
    }
    await writeAll('0 1M')
    let rounds = 0
    await moveChecked(a, b, {}, (target) => ({
      async sync() {
        if ((await a.status()) === 'running') await writeAll(`${++rounds}M 4k`)
        await target.sync?.()
      },
    }))
    await b.expectRunning()
    expect(rounds).toBeGreaterThan(0)
    expect(lanes).toContain(8)
    for (const index of definition.disks.keys()) await expectSameDisks(b, a.directory, `disk-${index}.qcow2`)
  })

  test.runIf(hasCache)('finds its disk in the cache of the replica to which it has moved', async () => {
    const { named, sites } = await openTrio()
    const [a] = sites
    await a.node.run({ machine: 'vm' }, { durable: { replicas: 1 } })
    const replica: Site = named((await whole(a))[0])
    await a.onDisk('write -P 7 0 8M')
    await answer(a)
    const { reusedBytes } = await a.node.migrate('vm', replica.node.id, { downtimeMs: 10_000 })
    expect(reusedBytes?.disksFromReplica).toBeGreaterThan(0)
    expect(cachedBytes(join(replica.directory, 'disk-0.qcow2'))).toBeGreaterThan(4 << 20)
  })

  test.runIf(os.totalmem() > 14 * GIB)('is refused, and told the remedy, if QEMU would take each of its pages by itself', async () => {
    const [a] = await twoSites({ definition: { memory: `${13 * 2 ** 20 + 8}KiB` } })
    await a.run()
    await expect(a.node.migrate('vm', 'b')).rejects.toThrow(/no multiple of 256 KiB.*give it such a "memory".*while it is off/)
    await a.expectRunning()
  })

  test.runIf(IS_WHOLE)('does not count as hanging while QEMU takes each page of a smaller memory by itself', async () => {
    const [a, b] = await twoSites({ definition: { memory: `${2 * 2 ** 20 + 8}KiB` } })
    await a.run()
    const pid = await a.pid()
    let stall: Promise<void> | undefined
    const freeze = async (): Promise<void> => {
      process.kill(pid, 'SIGSTOP')
      await sleep(HANG_MS + 3_000)
      process.kill(pid, 'SIGCONT')
    }
    await moveChecked(a, b, {}, (target) => ({ sync: () => (stall ??= freeze()).then(() => target.sync?.()) }))
    expect(stall).toBeDefined()
    await b.expectRunning()
  })
})
