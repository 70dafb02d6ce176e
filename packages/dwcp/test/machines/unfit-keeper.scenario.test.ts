import { expect, test } from 'vitest'
import type { Health } from '../../src/internal.ts'
import { answer, expectSameDisks, keeps, killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { host } from './tiny-machines.ts'

test.skipIf(host.problem !== undefined)(
  'a keeper that cannot boot its copy is a problem before and after the take-over, and the copy stays',
  { timeout: 120_000 },
  async () => {
    const { named, sites } = await openTrio()
    const [a, b, c] = sites
    await a.node.run({ machine: 'vm' }, { durable: { takeOverMs: 3000 } })
    const keeper = named((await whole(a))[0])
    const third = keeper === b ? c : b
    const problems = async () => ((await third.node.operations.call('fleet')) as Health).problems.filter(({ workload }) => workload)
    const problem = (kind: string, why: RegExp) => [{ kind, node: keeper.node.id, workload: 'vm', message: expect.stringMatching(why) }]
    const good = { disks: [{ size: '64MiB' }], ports: [] }
    await keeper.define({ ...good, disks: [{ size: '96MiB' }] })
    await expect.poll(problems, SOON).toMatchObject(problem('copy', /boot vm: .*"disks" is/))
    await keeper.define({ ...good, memroy: '1GiB' })
    await expect.poll(problems, SOON).toMatchObject(problem('copy', /boot vm: .*"memroy"/))
    expect(keeps(keeper)).toBe(true)

    await a.onDisk('write -P 7 0 64k')
    await answer(a)
    await a.onDisk('flush')
    await killHost(a)
    await expect.poll(problems, SOON).toMatchObject(problem('workload', /vm has failed: .*"memroy"/))
    await keeper.define(good)
    await whole(keeper)
    await expectSameDisks(keeper, a.directory)
    await expect.poll(problems, SOON).toEqual([])
  },
)
