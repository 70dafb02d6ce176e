// The copies of a durable machine that is off, and each path that could cost the last of them.
import { execFileSync } from 'node:child_process'
import { existsSync, utimesSync } from 'node:fs'
import { cp, readFile, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import type { Health } from '../../src/internal.ts'
import { copyProblems, FILE_FAULTS, findings, listCopies } from '../durable/file-faults.ts'
import { answer, keeps, killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { host, qemuImg, type Site } from './tiny-machines.ts'

const call = ({ node }: Site, operation: string, args: object = {}) => node.operations.call(operation, { workload: 'vm', ...args })
const start = ({ node }: Site, useDisks?: 'force' | 'blank') => node.run({ machine: 'vm', ...(useDisks && { useDisks }) }, { id: 'vm' })
const copiesOn = ({ node }: Site) => node.fleet.off()[0]?.copies
const problemsOn = async ({ node }: Site): Promise<string> =>
  ((await node.operations.call('fleet')) as Health).problems.flatMap(({ message, workload }) => (workload ? [message] : [])).join('\n')
const isGone = ({ node }: Site, id: string) => expect.poll(() => node.fleet.nodes().find((one) => one.id === id)?.state, SOON).toBe('gone')

async function firstByte(site: Site): Promise<number | undefined> {
  const raw = join(site.definitions, 'look.raw')
  await qemuImg('convert', '-U', '-O', 'raw', site.disk, raw)
  return (await readFile(raw))[0]
}

/** Does what the kernel of a guest does last: it maps the ACPI registers of either chipset, and writes the order to power off. */
async function powerOff(site: Site): Promise<void> {
  const writes = ['cf8 0x80000b40', 'cfc 0x601', 'cf8 0x80000b80', 'cfc 1', 'cf8 0x8000f840', 'cfc 0x601', 'cf8 0x8000f844', 'cfc 0x80']
  for (const line of [...writes.map((write) => `o /w 0x${write}`), 'o /h 0x604 0x2000'])
    await site.monitor('human-monitor-command', { 'command-line': line }).catch(() => undefined)
}

describe.skipIf(host.problem !== undefined)('a durable machine that is off', { timeout: 120_000 }, () => {
  test('keeps an equal copy, which is counted and boots without its owner, and its stale copy is refused', async () => {
    const [a, b, c] = (await openTrio({ disks: [{ size: '4MiB' }] })).sites
    const definitionOn = ({ definitions }: Site): string => join(definitions, 'vm.json')
    await rm(definitionOn(c))
    await a.node.run({ machine: 'vm' }, { durable: true })
    await whole(a)
    await a.onDisk('write -P 1 0 64k')
    await call(a, 'stop', { timeoutMs: 0 })
    await expect.poll(() => copiesOn(c), SOON).toEqual({ keepers: ['a', 'b'], wanted: 2 })
    expect(await problemsOn(c)).toBe('')

    await rename(definitionOn(b), definitionOn(c))
    await start(a)
    expect(await whole(a)).toEqual(['c'])
    await cp(definitionOn(c), definitionOn(b))
    await a.onDisk('write -P 2 0 64k')
    await powerOff(a)
    await expect.poll(() => copiesOn(b), SOON).toEqual({ keepers: ['a', 'c'], wanted: 2 })
    expect(a.node.ownership.known('vm')?.ended).toBe('the guest has shut down')

    await a.node.close()
    await isGone(b, 'a')
    expect(await problemsOn(b)).toContain('vm is off, and short of copies: it has 1 of 2, on c')
    await expect(start(b, 'force')).rejects.toThrow('the disks of vm on b lack writes that the copy on c has')
    await expect(call(b, 'stop')).rejects.toThrow(/The copy on c has all its writes, and a start boots that$/)
    expect(await call(b, 'losses', { step: 'blank-disks' })).toEqual({
      notice: expect.stringContaining('all its writes are on a (silent), c, and an old copy is on b'),
    })
    expect(await start(b)).toMatchObject({ owner: 'c' })
    expect([await whole(c), await firstByte(c)]).toEqual([['b'], 2])

    // The disks of the former owner are an old copy now, so they neither start nor keep the machine out.
    await a.restart()
    await expect.poll(() => existsSync(join(a.directory, 'mark.json')), SOON).toBe(true)
    await call(c, 'stop', { timeoutMs: 0 })
    await expect.poll(() => copiesOn(c), SOON).toEqual({ keepers: ['c', 'b'], wanted: 2 })
    await qemuImg('snapshot', '-c', 'mine', b.disk)
    await expect.poll(() => problemsOn(c), SOON).toContain('it has 1 of 2, on c')
  })

  test('has each of its copies verified, and starts from none that is bad', async () => {
    const { named, sites } = await openTrio({ disks: [{ size: '4MiB' }] }, { verifyBytesPerSecond: 0 })
    const [a] = sites
    await a.node.run({ machine: 'vm' }, { durable: true })
    const keeper = named((await whole(a))[0])
    const k = keeper.node.id
    await a.onDisk('write -P 90 0 1M')
    const stop = async (owner: Site): Promise<void> => {
      await call(owner, 'stop', { timeoutMs: 0 })
      await expect.poll(() => copiesOn(a)?.keepers, SOON).toHaveLength(2)
    }
    /** Damages a disk. @returns what puts it back */
    const damage = async ({ disk }: Site, fault: keyof typeof FILE_FAULTS, keepsTime: boolean): Promise<() => void> => {
      const saved = join(a.definitions, 'saved')
      execFileSync('cp', ['-p', disk, saved])
      await FILE_FAULTS[fault](disk, (await readFile(disk)).indexOf(Buffer.alloc(4096, 90)) + 70_000)
      if (keepsTime) execFileSync('touch', ['-r', saved, disk])
      return () => void execFileSync('cp', ['-p', saved, disk])
    }
    await stop(a)
    expect(await findings(a.node, 'vm')).toEqual([])
    const right = { state: 'healthy', ageMs: 0, verifiedMs: expect.any(Number) }
    expect((await listCopies(a.node)).copies).toMatchObject([
      { node: 'a', role: 'off', ...right },
      { node: k, role: 'equal', ...right },
    ])
    for (const site of [a, keeper])
      for (const [fault, keepsTime] of [
        ['changed', true],
        ['changed', false],
        ['cut', false],
        ['deleted', false],
      ] as const) {
        const putBack = await damage(site, fault, keepsTime)
        expect(await findings(a.node, 'vm'), fault).toEqual([`vm on ${site.node.id}: bad`])
        await expect.poll(() => copiesOn(a)?.keepers, SOON).toEqual([site === a ? k : 'a'])
        expect(await problemsOn(a)).toContain(site.disk)
        if (fault === 'cut' && site === a) {
          await expect.poll(() => copiesOn(keeper)?.keepers, SOON).toEqual([k])
          expect((await keeper.node.drain()).copies).toEqual(['vm'])
          await keeper.node.operations.call('undrain')
        }
        putBack()
        expect(await findings(a.node, 'vm'), fault).toEqual([])
      }
    await qemuImg('snapshot', '-c', 'mine', a.disk)
    await qemuImg('resize', a.disk, '8M')
    expect(await findings(a.node, 'vm')).toEqual([])
    await qemuImg('snapshot', '-d', 'mine', a.disk)
    await qemuImg('resize', '--shrink', a.disk, '4M')

    // A file that somebody keeps touching cannot be checked.
    let seconds = 0
    let touching = setImmediate(function touch() {
      utimesSync(a.disk, 0, ++seconds)
      touching = setImmediate(touch)
    })
    await expect(start(a).finally(() => clearImmediate(touching))).rejects.toThrow(/could not be checked.*--force-disks/)

    // No check has run since this change, and the start finds it.
    await damage(a, 'changed', true)
    await expect(start(a)).rejects.toThrow(`are on ${k}`)
    await expect(a.node.migrate('vm', k)).rejects.toThrow('are bad')
    expect(await start(a)).toMatchObject({ owner: k })
    const next = named((await whole(keeper))[0])
    await keeper.onDisk('write -P 1 2M 64k')
    await stop(keeper)

    // The run has outdated the checksums, so only the comparison finds this.
    await damage(next, 'changed', true)
    expect(await findings(a.node, 'vm')).toEqual([k, next.node.id].sort().map((id) => `vm on ${id}: differs`))
    await expect.poll(() => copyProblems(a.node), SOON).toEqual([expect.stringContaining('nothing says which is right')])
    await expect(start(a)).rejects.toThrow(/differ.*--force-disks/)
    await expect(keeper.node.migrate('vm', next.node.id)).rejects.toThrow(/differ.*--force-disks/)
    await keeper.node.close()
    await isGone(next, k)
    expect((await listCopies(next.node)).copies.slice(0, 2)).toMatchObject([{ node: k, role: 'off', state: 'unknown' }, { role: 'equal' }])
    expect(await findings(next.node, 'vm')).toContain(`vm on ${k}: not verified`)
  })

  test('leaves no copy if its disks are deleted right after its stop', async () => {
    const [a] = (await openTrio()).sites
    await a.node.run({ machine: 'vm' }, { durable: { replicas: 2 } })
    await whole(a)
    await call(a, 'stop', { timeoutMs: 0 })
    expect(await call(a, 'delete-disks')).toMatchObject({ deleted: [{ node: 'b' }, { node: 'c' }, { node: 'a' }], kept: [] })
  })

  test('loses its last copy on no path but the order that names it', async () => {
    const { named, sites } = await openTrio({ disks: [{ size: '4MiB' }] })
    const [a] = sites
    await a.node.run({ machine: 'vm' }, { durable: { takeOverMs: 600_000 } })
    const keeper = named((await whole(a))[0])
    const third = sites.find((site) => site !== a && site !== keeper) as Site
    await a.onDisk('write -P 7 0 64k')
    await answer(a)
    await killHost(a)
    await isGone(third, 'a')
    await expect(start(third, 'blank')).rejects.toThrow('it may still run on a; start that node')
    await expect(third.node.fleet.end('vm')).rejects.toThrow('it was on a, which is gone')
    await keeper.node.close()
    await rm(a.directory, { recursive: true })
    await a.restart()
    await expect.poll(() => third.node.operations.call('group.bury', { node: keeper.node.id, force: true }), SOON).toBeNull()
    // The owner has no copy that it could load, and any member passes the order on to it.
    await expect.poll(() => call(third, 'end'), SOON).toBeNull()

    const refused = (order: Promise<unknown>, why: RegExp) => expect(order).rejects.toThrow(why)
    const onlyCopies = new RegExp(`an old copy is on ${keeper.node.id}; no backup is known`)
    const paths: Record<string, () => Promise<unknown>> = {
      'its node hears of the end': async () => {
        await keeper.restart()
        await expect.poll(() => keeps(keeper), SOON).toBe(false)
        await expect.poll(() => problemsOn(third), SOON).toMatch(onlyCopies)
      },
      'a start on its node': () => refused(start(keeper), onlyCopies),
      'a start elsewhere': () => refused(start(third), onlyCopies),
      'blank disks on its node': () => refused(start(keeper, 'blank'), /has disks of vm/),
      'a dry run of the deletion': () => call(third, 'delete-disks', { dryRun: true }),
      'a machine with blank disks that looks for keepers': async () => {
        await third.node.run({ machine: 'vm', useDisks: 'blank' }, { durable: { replicas: 2 } })
        await expect.poll(() => third.node.ownership.known('vm')?.keepers, SOON).toContain('a')
      },
      'that machine moves to its node': () => refused(third.node.migrate('vm', keeper.node.id), /may be the last/),
      'that machine moves there while it is off': async () => {
        await call(third, 'stop', { timeoutMs: 0 })
        await refused(third.node.migrate('vm', keeper.node.id), /may be the last/)
      },
      'the deletion of the disks on another node': () => call(third, 'delete-disks', { on: third.node.id }),
    }
    for (const [path, take] of Object.entries(paths)) {
      await take()
      expect(await firstByte(keeper), path).toBe(7)
    }
    await call(third, 'delete-disks', { on: keeper.node.id })
    expect(existsSync(keeper.disk)).toBe(false)
  })
})
